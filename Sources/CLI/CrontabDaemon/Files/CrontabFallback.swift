// SPDX-License-Identifier: Apache-2.0

import TaskScheduling

/// A task line that a worker uses.
package struct CrontabLine: Sendable {
    let entry: Crontab.Entry
    let text: Substring
    /// The path of the valid file from which it was read.
    let origin: String
    /// The path that has the line now; a directory if it may be in any of its rejected files.
    package var path: String
    /// Its latest text in a rejected file.
    var editedText: Substring?
    /// Whether a valid file has gained a copy of it while its own file was rejected.
    var isCopied: Bool = false
}

/// Decides which lines of the previous load continue because their file is rejected.
struct CrontabFallback {
    private let files: [CrontabFile]
    private let byPath: [String: [CrontabFile]]
    /// The rejected files that can keep lines, by their path and by that of their directory.
    private let rejected: [String: RejectedText]
    private let variables: [String: FileVariables]

    init(_ files: [CrontabFile]) {
        self.files = files
        byPath = Dictionary(grouping: files, by: \.path)
        let keeping: [CrontabFile] = files.filter { ![nil, .untrusted].contains($0.rejection?.kind) }
        rejected = Dictionary(grouping: keeping, by: \.path)
            .merging(Dictionary(grouping: keeping) { Self.parent(of: $0.path) }) { file, _ in file }
            .mapValues(RejectedText.init)
        variables = rejected.isEmpty ? [:] : byPath.mapValues { FileVariables($0[0].text) }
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
        let new: [CrontabLine] = ordered.flatMap(\.lines)
        let tracking: LineTracking = track(lines, in: new, rejectedBefore: rejectedBefore)
        typealias Jobs = [String: [Crontab.Entry]]
        func validJobs(_ indices: some Sequence<Int>) -> Jobs {
            Dictionary(
                grouping: indices.filter { rejected[new[$0].path] == nil }.map { new[$0].entry },
                by: \.commandAndSchedule
            )
        }
        let (valid, added): (Jobs, Jobs) = (validJobs(new.indices), validJobs(tracking.unmatchedNew))
        return lines.indices.compactMap { index in
            var line: CrontabLine = lines[index]
            let copies: [Crontab.Entry] = (line.isCopied ? valid : added)[line.entry.commandAndSchedule] ?? []
            line.isCopied = copies.prefix(LineTracking.reach).contains { variablesAllowMove(of: line, to: $0) }
            if let successor = tracking.successors[index] {
                (line.path, line.editedText) = (new[successor].path, new[successor].text)
            } else if line.isCopied, !mayRemain(line) {
                return nil
            }
            return rejected[line.path]?.disables(line) == false ? line : nil
        }
    }

    private func track(_ lines: [CrontabLine], in new: [CrontabLine], rejectedBefore: [CrontabFile]) -> LineTracking {
        // A copy that was already rejected must not keep a deleted line running.
        let copies: Set<[String]> = Set(rejectedBefore.flatMap { file in file.entries.map { [file.path, $0.name] } })
        func canArrive(_ index: Int) -> Bool {
            rejected[new[index].path] == nil || !copies.contains([new[index].path, new[index].entry.name])
        }
        // A valid file may have its own edit of the line, which the previous version must not duplicate.
        func becomesRejected(_ from: Int, _ to: Int) -> Bool {
            byPath[lines[from].path] != nil && rejected[lines[from].path] == nil && rejected[new[to].path] != nil
        }
        func canMove(_ from: Int, _ to: Int) -> Bool {
            guard canArrive(to), variablesAllowMove(of: lines[from], to: new[to].entry) else { return false }
            return lines[from].entry.commandAndSchedule == new[to].entry.commandAndSchedule
                || !mayRemain(lines[from]) && !becomesRejected(from, to)
        }
        var tracking: LineTracking = LineTracking(
            from: lines.map { ($0.entry, $0.origin) },
            to: new.map { ($0.entry, $0.path) }
        )
        tracking.matchNames(canArrive: canArrive)
        tracking.matchEdits { lines[$0].path == lines[$0].origin && !becomesRejected($0, $1) && canMove($0, $1) }
        // Rollbacks and edits in a valid file take precedence over moves into a rejected one.
        tracking.old = lines.map { ($0.entry, $0.path) }
        tracking.matchNames(canArrive: canArrive)
        tracking.matchEdits(canMove: canMove)
        return tracking
    }

    private func variablesAllowMove(of line: CrontabLine, to entry: Crontab.Entry) -> Bool {
        (variables[line.path] ?? FileVariables()).allowsMove(of: line.entry, to: entry)
    }

    private func mayRemain(_ line: CrontabLine) -> Bool { rejected[line.path]?.mayContain(line) == true }
}
