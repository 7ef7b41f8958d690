// SPDX-License-Identifier: Apache-2.0

import TaskScheduling

/// A task line that a worker uses.
struct CrontabLine: Sendable {
    let entry: Crontab.Entry
    let text: Substring
    /// The absolute path of the file from which it was read.
    let origin: String
    /// The path that has the line now; a directory if it may be in any of its rejected files.
    var path: String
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
        // A copy that was already rejected must not keep a deleted line running.
        let copies: Set<[String]> = Set(rejectedBefore.flatMap { file in file.entries.map { [file.path, $0.name] } })
        var tracking: LineTracking = LineTracking(from: lines.map { ($0.entry, $0.path) }, to: new)
        tracking.matchNames { rejected[new[$0].file] == nil || !copies.contains([new[$0].file, new[$0].entry.name]) }
        let edits: [Int: Int] = tracking.edits { rejected[lines[$0].path]?.mayContain(lines[$0]) == true }
        return lines.indices.compactMap { index in
            var line: CrontabLine = lines[index]
            if let successor = tracking.successors[index] { line.path = new[successor].file }
            if let edit = edits[index], rejected[new[edit].file] == nil { return nil }
            return rejected[line.path]?.disables(line) == false ? line : nil
        }
    }
}
