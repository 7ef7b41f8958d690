// SPDX-License-Identifier: Apache-2.0

/// Finds the lines of one load of a worker's crontabs in the next load, before their names are made unique.
package struct LineTracking {
    package typealias Line = (entry: Crontab.Entry, file: String)

    /// How similar two commands are, in ascending order.
    package enum Similarity: Comparable {
        case unrelated, sameProgram, wordsAddedOrRemoved, equal
    }

    private let old: [Line]
    private let new: [Line]
    /// The index of the new line, by the index of the old one.
    package private(set) var successors: [Int: Int] = [:]

    package init(from old: [Line], to new: [Line]) { (self.old, self.new) = (old, new) }

    package var unmatchedNew: [Int] { Set(new.indices).subtracting(successors.values).sorted() }
    private var unmatchedOld: [Int] { old.indices.filter { successors[$0] == nil } }

    /// Pairs lines with the same name or command; prefers the same schedule and variables, the same file, then the first line.
    package mutating func matchNames(canArrive: (_ new: Int) -> Bool) {
        let (oldKeys, newKeys): ([[String]], [[String]]) = (old.map(Self.key), new.map(Self.key))
        for length in [3, 2, 1] {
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

    /// Pairs the remaining lines that a rollout would treat as one job; prefers the most similar, then the same file.
    package mutating func matchEdits(canMove: (_ old: Int, _ new: Int, Similarity) -> Bool) {
        var entries: [Crontab.Entry] = unmatchedOld.map { old[$0].entry } + unmatchedNew.map { new[$0].entry }
        Crontab.assignNames(&entries, host: "")
        var before: Candidates = Self.candidates(unmatchedOld, of: old, named: entries[...])
        var after: Candidates = Self.candidates(unmatchedNew, of: new, named: entries.dropFirst(unmatchedOld.count))
        for minimum in [Similarity.equal, .wordsAddedOrRemoved, .sameProgram] {
            for isMove in [false, true] {
                let pairs: [LineMatching.Pair] = LineMatching.pairs(after.values.map(\.line), before.values.map(\.line))
                { pair in
                    // Two explicit names are independent tasks.
                    guard (pair.new.program ?? pair.old.program) != nil,
                        let from = before[pair.old.name]?.index, let to = after[pair.new.name]?.index,
                        isMove ? canMove(from, to, minimum) : old[from].file == new[to].file
                    else { return false }
                    switch minimum {
                    case .equal: return old[from].entry.command == new[to].entry.command
                    case .wordsAddedOrRemoved: return pair.new.isCertainlyNested(with: pair.old)
                    default: return pair.new.isSameJob(as: pair.old)
                    }
                }
                for pair in pairs {
                    guard let from = before.removeValue(forKey: pair.old.name) else { continue }
                    successors[from.index] = after.removeValue(forKey: pair.new.name)?.index
                }
            }
        }
    }

    /// Lines by their unique names.
    private typealias Candidates = [String: (index: Int, line: LineMatching.Line)]

    private static func candidates(_ indices: [Int], of lines: [Line], named entries: ArraySlice<Crontab.Entry>)
        -> Candidates
    {
        var result: Candidates = [:]
        for (index, entry) in zip(indices, entries) where result[entry.name] == nil {
            result[entry.name] = (index, .init(entry.name, entry.schedule, TaskSource(entry, in: lines[index].file)))
        }
        return result
    }

    private static func key(of line: Line) -> [String] {
        [line.entry.name] + (line.entry.options.name == nil ? Crontab.distinctions.map { $0(line.entry) } : [])
    }
}
