// SPDX-License-Identifier: Apache-2.0

import TaskScheduling

/// A task line that a worker uses.
struct CrontabLine: Sendable {
    let entry: Crontab.Entry
    let text: Substring
    /// The path of the valid file from which it was read.
    let origin: String
    /// The path that has the line now; a directory if it may be in any of its rejected files.
    var path: String
    /// Whether a valid file has gained a copy of it while its own file was rejected.
    var isCopied: Bool = false
}

/// Decides which lines of the previous load continue because their file is rejected.
struct CrontabFallback {
    private let files: [CrontabFile]
    private let byPath: [String: [CrontabFile]]
    /// The rejected files that can keep lines, by their path and by that of their directory.
    private let rejected: [String: RejectedText]

    init(_ files: [CrontabFile]) {
        self.files = files
        byPath = Dictionary(grouping: files, by: \.path)
        let keeping: [CrontabFile] = files.filter { ![nil, .untrusted].contains($0.rejection?.kind) }
        rejected = Dictionary(grouping: keeping, by: \.path)
            .merging(Dictionary(grouping: keeping) { Self.parent(of: $0.path) }) { file, _ in file }
            .mapValues(RejectedText.init)
    }

    static func parent(of path: String) -> String { String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]) }

    /// Omits the lines whose file has become untrusted, and passes those of a directory to the file that has replaced it.
    func trusted(_ lines: [CrontabLine]) -> [CrontabLine] {
        lines.compactMap { line in
            var line: CrontabLine = line
            let parent: String = Self.parent(of: line.path)
            if byPath[line.path] == nil, byPath[parent] != nil { line.path = parent }
            return byPath[line.path]?.first?.rejection?.kind == .untrusted ? nil : line
        }
    }

    /// The lines that are neither commented out nor replaced by a line of a valid file.
    func retained(_ lines: [CrontabLine], rejectedBefore: [CrontabFile]) -> [CrontabLine] {
        guard !rejected.isEmpty, !lines.isEmpty else { return [] }
        let ordered: [CrontabFile] = files.filter { $0.rejection == nil } + files.filter { $0.rejection != nil }
        let new: [LineTracking.Line] = ordered.flatMap { file in file.entries.map { ($0, file.path) } }
        let tracking: LineTracking = track(lines, in: new, rejectedBefore: rejectedBefore)
        func validJobs(_ indices: some Sequence<Int>) -> Set<String> {
            Set(indices.filter { rejected[new[$0].file] == nil }.map { new[$0].entry.commandAndSchedule })
        }
        let (valid, added): (Set<String>, Set<String>) = (validJobs(new.indices), validJobs(tracking.unmatchedNew))
        return lines.indices.compactMap { index in
            var line: CrontabLine = lines[index]
            line.isCopied = (line.isCopied ? valid : added).contains(line.entry.commandAndSchedule)
            if let successor = tracking.successors[index] {
                line.path = new[successor].file
            } else if line.isCopied, trace(of: line) < .equal {
                return nil
            }
            return rejected[line.path]?.disables(line) == false ? line : nil
        }
    }

    private func track(_ lines: [CrontabLine], in new: [LineTracking.Line], rejectedBefore: [CrontabFile])
        -> LineTracking
    {
        // A copy that was already rejected, and is not in use, must not keep a deleted line running.
        let unused: Set<[String]> = Set(rejectedBefore.flatMap { file in file.entries.map { [file.path, $0.name] } })
            .subtracting(lines.map { [$0.path, $0.entry.name] })
        func isValid(_ index: Int) -> Bool { rejected[new[index].file] == nil }
        func canArrive(_ index: Int) -> Bool {
            isValid(index) || !unused.contains([new[index].file, new[index].entry.name])
        }
        let traces: [LineTracking.Similarity] = lines.map(trace)
        var tracking: LineTracking = LineTracking(from: lines.map { ($0.entry, $0.origin) }, to: new)
        tracking.matchNames(canArrive: canArrive)
        tracking.matchEdits { from, to, similarity in
            if lines[from].path == new[to].file { return true }
            guard similarity == .equal || similarity > traces[from] else { return false }
            return isValid(to) || similarity > .sameProgram && canArrive(to)
        }
        return tracking
    }

    private func trace(of line: CrontabLine) -> LineTracking.Similarity {
        rejected[line.path]?.trace(of: line) ?? .unrelated
    }
}
