// SPDX-License-Identifier: Apache-2.0

/// Finds the lines of one load of a worker's crontabs in the next load, before their names are made unique.
package struct LineTracking {
    package typealias Line = (entry: Crontab.Entry, file: String)

    /// A command is compared with this many others, so that the cost stays linear.
    package static let reach: Int = 64

    /// Their files may change between passes; their order may not.
    package var old: [Line]
    private let new: [Line]
    /// The index of the new line, by the index of the old one.
    package private(set) var successors: [Int: Int] = [:]

    package init(from old: [Line], to new: [Line]) { (self.old, self.new) = (old, new) }

    package var unmatchedNew: [Int] { Set(new.indices).subtracting(successors.values).sorted() }
    private var unmatchedOld: [Int] { old.indices.filter { successors[$0] == nil } }

    /// Pairs lines with the same explicit name, or the same command, schedule and variables; prefers the same file.
    package mutating func matchNames(canArrive: (_ new: Int) -> Bool) {
        for isMove in [false, true] {
            func key(_ line: Line) -> [String] { Self.key(of: line) + (isMove ? [] : [line.file]) }
            let candidates: [Int] = unmatchedNew.reversed().filter { !isMove || canArrive($0) }
            var open: [[String]: [Int]] = Dictionary(grouping: candidates) { key(new[$0]) }
            for index in unmatchedOld { successors[index] = open[key(old[index])]?.popLast() }
        }
    }

    /// Pairs the remaining lines of a user whose commands are equal, or differ only by added or only by removed words.
    ///
    /// A line in another file must keep its command or its schedule.
    package mutating func matchEdits(canMove: (_ old: Int, _ new: Int) -> Bool) {
        let before: [Command] = unmatchedOld.map { ($0, old[$0].entry.command.line.split(whereSeparator: \.isBlank)) }
        let after: [Command] = unmatchedNew.map { ($0, new[$0].entry.command.line.split(whereSeparator: \.isBlank)) }
        let pairs: [(Command, Command)] =
            Self.subsequences(before, of: after) + Self.subsequences(after, of: before).map { ($1, $0) }
        let ranked: [(rank: Int, difference: Int, old: Int, new: Int)] = pairs.compactMap { from, to in
            let (one, other): (Line, Line) = (old[from.index], new[to.index])
            let (isEqual, isInPlace): (Bool, Bool) = (from.words == to.words, one.file == other.file)
            let keepsSchedule: Bool = one.entry.expression == other.entry.expression
            // Two explicit names are independent tasks.
            guard one.entry.options.name == nil || other.entry.options.name == nil, one.entry.user == other.entry.user,
                isInPlace || (isEqual || keepsSchedule) && canMove(from.index, to.index)
            else { return nil }
            let preferences: [Bool] = [
                isEqual && keepsSchedule, isInPlace, isEqual, keepsSchedule,
                one.entry.command.input == other.entry.command.input,
            ]
            let rank: Int = preferences.reduce(0) { $0 * 2 + ($1 ? 0 : 1) }
            let changes: Int = FileVariables.differences(one.entry, other.entry).count
            return (rank, changes + abs(from.words.count - to.words.count), from.index, to.index)
        }
        var taken: Set<Int> = []
        for pair in ranked.sorted(by: { $0 < $1 }) where successors[pair.old] == nil {
            if taken.insert(pair.new).inserted { successors[pair.old] = pair.new }
        }
    }

    private typealias Command = (index: Int, words: [Substring])

    /// Pairs each part with the commands that have its words in order, which it finds by its rarest word.
    private static func subsequences(_ parts: [Command], of commands: [Command]) -> [(Command, Command)] {
        var byWord: [Substring: [Command]] = [:]
        for command in commands {
            for word in Set(command.words) { byWord[word, default: []].append(command) }
        }
        return parts.flatMap { part -> [(Command, Command)] in
            let candidates: [Command] = part.words.map { byWord[$0] ?? [] }.min { $0.count < $1.count } ?? []
            return candidates.prefix(reach).compactMap { command in
                var missing: ArraySlice<Substring> = part.words[...]
                for word in command.words where word == missing.first { missing.removeFirst() }
                return missing.isEmpty ? (part, command) : nil
            }
        }
    }

    private static func key(of line: Line) -> [String] {
        [line.entry.name] + (line.entry.options.name == nil ? Crontab.distinctions.map { $0(line.entry) } : [])
    }
}
