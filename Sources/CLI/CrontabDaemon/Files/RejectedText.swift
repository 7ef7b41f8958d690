// SPDX-License-Identifier: Apache-2.0

import TaskScheduling

/// What the text of rejected crontabs says about the lines of their previous versions.
struct RejectedText {
    private var commented: Set<[Substring]> = []
    private var active: Set<[Substring]> = []
    /// The ends of the active lines that are not valid tasks.
    private var unparsed: Set<[Substring]> = []
    private let isUnreadable: Bool

    init(_ files: [CrontabFile]) {
        isUnreadable = files.contains { $0.text.isEmpty }
        for file in files {
            let parsed: Set<Int> = Set(file.entries.map(\.line))
            for (number, line) in zip(1..., Crontab.lines(of: file.text)) {
                if line.first(where: { !$0.isWhitespace }) == "#" {
                    // Remarks may precede and follow the task.
                    commented.formUnion(line.split(separator: "#").flatMap(Self.suffixes))
                } else {
                    active.insert(Self.words(line))
                    if !parsed.contains(number) { unparsed.formUnion(Self.suffixes(Self.beforeEscapes(line))) }
                }
            }
        }
    }

    /// Whether the line is commented out.
    func disables(_ line: CrontabLine) -> Bool {
        [line.text, line.editedText].compactMap(\.self).contains { text in
            commented.contains(Self.words(text.prefix { $0 != "#" })) && !active.contains(Self.words(text))
        }
    }

    /// Whether its command may be in a part that could not be read or parsed.
    func mayContain(_ line: CrontabLine) -> Bool {
        isUnreadable || unparsed.contains(Self.words(Self.beforeEscapes(line.entry.command.line[...])))
    }

    /// A parsed command differs from its text from the first `%`.
    private static func beforeEscapes(_ text: Substring) -> Substring { text.prefix { $0 != "%" && $0 != "\\" } }

    private static func words(_ text: Substring) -> [Substring] { text.split(whereSeparator: \.isWhitespace) }

    private static func suffixes(_ text: Substring) -> [[Substring]] {
        let all: [Substring] = words(text)
        return all.indices.prefix(12).map { Array(all[$0...]) }
    }
}
