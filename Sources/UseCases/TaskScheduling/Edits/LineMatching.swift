// SPDX-License-Identifier: Apache-2.0

/// Pairs the lines that have appeared with those of which they are edits.
enum LineMatching {
    /// The first candidate that is similar; after 64 others, one is assumed to be, so that the cost stays linear.
    static func first<Candidate>(of candidates: [Candidate], where isSimilar: (Candidate) -> Bool) -> Candidate? {
        candidates.prefix(64).first(where: isSimilar) ?? candidates.dropFirst(64).first
    }

    struct Line {
        let name: String
        let source: TaskSource?
        /// Without its time zone.
        let schedule: String
        private let words: [UInt8]

        init(_ name: String, _ definition: TaskDefinition, _ source: TaskSource?) {
            (self.name, self.source, schedule) = (name, source, definition.schedule.inZone("").description)
            words = Array((source?.signature ?? "").utf8)
        }

        var program: String? { Crontab.isDerived(name) ? String(name.dropLast(9)) : nil }
        /// The same under a name of 0.3.0 that began with a quoted value.
        var digest: String? { program.map { _ in String(name.suffix(8)) } }
        /// Without its directory, which may change with each deploy.
        var fileName: String? { source?.file.split(separator: "/").last.map(String.init) }
        var command: String? { source.map { $0.signature + $0.command } }

        /// The length of the longest common subsequence.
        private func commonWordCount(with other: Line) -> Int {
            // Most edits are local, and only what lies between the common ends has quadratic cost.
            let head: Int = commonPrefixCount(with: other)
            let tail: Int = zip(words[head...].reversed(), other.words[head...].reversed()).prefix { $0 == $1 }.count
            let others: [UInt8] = Array(other.words[head...].dropLast(tail))
            var lengths: [Int] = Array(repeating: 0, count: others.count + 1)
            for word in words[head...].dropLast(tail) {
                var diagonal: Int = 0
                for index in others.indices {
                    let length: Int = word == others[index] ? diagonal + 1 : max(lengths[index], lengths[index + 1])
                    diagonal = exchange(&lengths[index + 1], with: length)
                }
            }
            return head + lengths[others.count] + tail
        }

        fileprivate func commonPrefixCount(with other: Line) -> Int {
            zip(words, other.words).prefix { $0 == $1 }.count
        }

        /// Whether words seem to be only added or only removed.
        fileprivate func isNested(with other: Line) -> Bool {
            commonWordCount(with: other) == max(1, min(words.count, other.words.count))
        }

        /// The signature of one or two words matches by chance too often, so it needs more evidence.
        func isCertainlyNested(with other: Line) -> Bool {
            guard words.count <= other.words.count else { return other.isCertainlyNested(with: self) }
            guard isNested(with: other) else { return false }
            return words.count > 2 || shownWords.allSatisfy(other.shownWords.contains)
                || other.shownWords.count <= other.words.count - words.count
                    && (schedule == other.schedule || source?.line == other.source?.line)
        }

        /// Whether two lines of the same files seem to do the same work, as `backup` and `backup --full` do.
        func isVariant(of other: Line) -> Bool {
            source?.context == other.source?.context && words.count != other.words.count
                && isCertainlyNested(with: other)
        }

        private func hasSameProgram(as other: Line) -> Bool {
            guard let hash = source?.programHash, let others = other.source?.programHash else {
                return program != nil && program == other.program
            }
            return hash == others && program ?? other.program == other.program ?? program
        }

        private var shownWords: [Substring] {
            (source?.command ?? "").split(separator: " ").prefix(words.count).filter { $0 != "…" }
        }

        /// Whether an edit may have added or removed `name=`, and changed the command too.
        fileprivate func differsInNaming(from other: Line) -> Bool {
            (program == nil) != (other.program == nil) && (isNested(with: other) || hasSameProgram(as: other))
        }

        /// Whether a pause and the history carry over; a common schedule alone may be a coincidence.
        func isSameJob(as other: Line) -> Bool {
            digest != nil && digest == other.digest || isCertainlyNested(with: other)
                || hasSameProgram(as: other)
                    && (schedule == other.schedule
                        || source?.file == other.source?.file && source?.line == other.source?.line
                            && words.prefix(2) == other.words.prefix(2))
        }

        /// Whether a merge or a split may have moved work from one line to the other.
        func mayShareWork(with other: Line) -> Bool {
            schedule == other.schedule || hasSameProgram(as: other) || isNested(with: other)
        }

        /// Lower for a more likely edit: early words name a job, and later ones are its settings.
        fileprivate func rank(with other: Line, by evidence: Evidence) -> Int {
            let prefix: Int = commonPrefixCount(with: other)
            let surroundings: Int =
                (source?.context == other.source?.context ? 2 : 0) + (source?.file == other.source?.file ? 1 : 0)
            let user: Int = source?.user == other.source?.user ? 4 : 0
            let strength: Int = evidence == .program ? 0 : 8
            return
                -((commonWordCount(with: other) * 2 * CrontabCommand.signatureLength + prefix) * 16 + strength + user
                + surroundings)
        }
    }

    typealias Pair = (new: Line, old: Line)

    /// What two lines must share.
    fileprivate enum Evidence {
        case digest, commandAndSchedule, command, programAndSchedule, program
        case fileAndSchedule, fileAndProgram, file, schedule

        /// From the strongest to the weakest.
        ///
        /// Among the jobs of one program, the closer command decides, because a job can move into another's time slot.
        static let levels: [[Evidence]] = [
            [.digest], [.commandAndSchedule], [.command], [.programAndSchedule, .program], [.fileAndSchedule],
            [.fileAndProgram], [.file], [.schedule],
        ]

        func key(of line: Line) -> [String?] {
            switch self {
            case .digest: [line.digest]
            case .commandAndSchedule: [line.command, line.schedule]
            case .command: [line.command]
            case .programAndSchedule: [line.program, line.schedule]
            case .program: [line.program]
            case .fileAndSchedule: [line.fileName, line.schedule]
            case .fileAndProgram: [line.fileName, line.program]
            case .file: [line.fileName]
            case .schedule: [line.schedule]
            }
        }

        func accepts(_ pair: Pair) -> Bool {
            let (new, old): Pair = pair
            switch self {
            case .digest, .commandAndSchedule, .command, .programAndSchedule, .fileAndProgram: return true
            case .program:
                return new.fileName == old.fileName && new.source?.user == old.source?.user && new.isSameJob(as: old)
            case .file where new.differsInNaming(from: old), .fileAndSchedule where new.differsInNaming(from: old):
                return true
            case .file: return old.program != nil && (new.isNested(with: old) || new.source?.line == old.source?.line)
            // An explicit name survives other edits, unless an older worker has stored no command to compare.
            case .fileAndSchedule, .schedule: return old.program != nil || old.source == nil && new.program != nil
            }
        }
    }

    /// A line is compared with this many neighbours on each side, so that the cost stays linear.
    private static let reach: Int = 32

    static func pairs(_ new: [Line], _ old: [Line], where isPossible: (Pair) -> Bool = { _ in true }) -> [Pair] {
        guard !new.isEmpty, !old.isEmpty else { return [] }
        var (pairs, paired): ([Pair], Set<String>) = ([], [])
        let (new, old): ([Line], [Line]) = (new.sorted(by: isEarlier), old.sorted(by: isEarlier))
        for level in Evidence.levels {
            let all: [Candidate] = level.flatMap { candidates(new, old, sharing: $0, except: paired) }
            for candidate in withoutUnlikelyMoves(all, new, old).sorted(by: { $0.order < $1.order }) {
                let pair: Pair = (new[candidate.order.new], old[candidate.order.old])
                guard !paired.contains(pair.new.name), !paired.contains(pair.old.name),
                    candidate.evidence.accepts(pair),
                    isPossible(pair)
                else { continue }
                paired.formUnion([pair.new.name, pair.old.name])
                pairs.append(pair)
            }
        }
        return pairs.sorted { $0.new.name < $1.new.name }
    }

    /// The new lines that may do the work of each old one; unlike in `pairs`, a line can occur more than once.
    static func merges(_ new: [Line], _ old: [Line]) -> [Pair] {
        let byCommand: [String?: [Line]] = Dictionary(grouping: new, by: \.command)
        let byFile: [String?: [Line]] = Dictionary(grouping: new, by: \.fileName)
        return old.sorted(by: isEarlier).flatMap { old in
            (byCommand[old.command] ?? byFile[old.fileName] ?? []).prefix(2 * reach).filter {
                ($0.program ?? old.program) != nil && $0.source?.user == old.source?.user
                    && $0.isCertainlyNested(with: old)
            }.map { (new: $0, old: old) }
        }
    }

    private static func isEarlier(_ one: Line, _ other: Line) -> Bool {
        (one.source?.file ?? "", one.source?.line ?? 0, one.name) < (
            other.source?.file ?? "", other.source?.line ?? 0, other.name
        )
    }

    private struct Candidate {
        let evidence: Evidence
        /// The most similar first, and otherwise in the order of the files.
        let order: (rank: Int, distance: Int, new: Int, old: Int)
    }

    /// Unrelated jobs share their flags, so a line stays in its time slot if the line there is nested or has a longer common prefix.
    private static func withoutUnlikelyMoves(_ candidates: [Candidate], _ new: [Line], _ old: [Line]) -> [Candidate] {
        var required: [String: Int] = [:]
        for candidate in candidates where candidate.evidence == .programAndSchedule {
            let (new, old): Pair = (new[candidate.order.new], old[candidate.order.old])
            let prefix: Int = new.isCertainlyNested(with: old) ? .max : new.commonPrefixCount(with: old)
            for name in [new.name, old.name] { required[name] = max(required[name] ?? 0, prefix) }
        }
        return candidates.filter { candidate in
            guard candidate.evidence == .program else { return true }
            let (new, old): Pair = (new[candidate.order.new], old[candidate.order.old])
            return new.commonPrefixCount(with: old) >= max(required[new.name] ?? 0, required[old.name] ?? 0)
        }
    }

    private static func candidates(_ new: [Line], _ old: [Line], sharing evidence: Evidence, except paired: Set<String>)
        -> [Candidate]
    {
        func groups(_ lines: [Line]) -> [[String?]: [Int]] {
            Dictionary(grouping: lines.indices.filter { !paired.contains(lines[$0].name) }) {
                evidence.key(of: lines[$0])
            }
        }
        let oldGroups: [[String?]: [Int]] = groups(old)
        var candidates: [Candidate] = []
        for (key, group) in groups(new) where !key.contains(nil) {
            let others: [Int] = oldGroups[key] ?? []
            for (position, index) in group.enumerated() {
                for near in (position - reach..<position + reach).clamped(to: others.indices) {
                    let rank: Int = new[index].rank(with: old[others[near]], by: evidence)
                    candidates.append(
                        Candidate(evidence: evidence, order: (rank, abs(near - position), index, others[near]))
                    )
                }
            }
        }
        return candidates
    }
}
