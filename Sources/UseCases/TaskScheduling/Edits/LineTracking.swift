// SPDX-License-Identifier: Apache-2.0

/// Finds the lines of one load of a worker's crontabs in the next load, before their names are made unique.
package struct LineTracking {
    package typealias Line = (entry: Crontab.Entry, file: String)

    /// A command is compared with this many others, so that the cost stays linear.
    private static let reach: Int = 64

    /// Their files may change between passes; their order may not.
    package var old: [Line]
    private let new: [Line]
    /// The index of the new line, by the index of the old one.
    package private(set) var successors: [Int: Int] = [:]
    /// The old lines that later passes must not pair.
    package var pinned: Set<Int> = []

    package init(from old: [Line], to new: [Line]) { (self.old, self.new) = (old, new) }

    package var unmatchedNew: [Int] { Set(new.indices).subtracting(successors.values).sorted() }
    package var unmatchedOld: [Int] { old.indices.filter { successors[$0] == nil && !pinned.contains($0) } }

    /// Pairs lines with the same name or command; prefers the same schedule and variables, the same file, then the first line.
    package mutating func matchNames(onlyUnchanged: Bool = false, canArrive: (_ new: Int) -> Bool) {
        let (oldKeys, newKeys): ([[String]], [[String]]) = (old.map(Self.key), new.map(Self.key))
        for length in onlyUnchanged ? [3] : [3, 2, 1] {
            for isMove in [false, true] {
                var open: [[String]: [Int]] = Dictionary(
                    grouping: unmatchedNew.reversed().filter { !isMove || canArrive($0) }
                ) { Array(newKeys[$0].prefix(length)) + (isMove ? [] : [new[$0].file]) }
                for index in unmatchedOld {
                    let key: [String] = Array(oldKeys[index].prefix(length)) + (isMove ? [] : [old[index].file])
                    successors[index] = open[key]?.popLast()
                }
            }
        }
    }

    /// Pairs the remaining lines of a user whose commands are equal, or differ only by added or only by removed words.
    ///
    /// A changed command in another file must also keep its schedule.
    package mutating func matchEdits(canMove: (_ old: Int, _ new: Int, _ isEqual: Bool) -> Bool) {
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
                isInPlace || (isEqual || keepsSchedule) && canMove(from.index, to.index, isEqual)
            else { return nil }
            let rank: Int = (isEqual ? 0 : 4) + (keepsSchedule ? 0 : 2) + (isInPlace ? 0 : 1)
            return (rank, abs(from.words.count - to.words.count), from.index, to.index)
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
