// SPDX-License-Identifier: Apache-2.0

/// Finds the lines of one load of a worker's crontabs in the next load, before their names are made unique.
package struct LineTracking {
    package typealias Line = (entry: Crontab.Entry, file: String)

    private let old: [Line]
    private let new: [Line]
    /// The index of the new line, by the index of the old one.
    package private(set) var successors: [Int: Int] = [:]

    package init(from old: [Line], to new: [Line]) { (self.old, self.new) = (old, new) }

    /// Pairs lines with the same name or command; prefers the same schedule and variables, then the same file.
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

    /// The remaining lines that a rollout would treat as edits of one job, as indices of new lines by those of old ones.
    ///
    /// - Parameter mayRemain: whether an old line may still be in its file, so that only its exact command can match.
    package func edits(mayRemain: (_ old: Int) -> Bool) -> [Int: Int] {
        let (olds, news): ([Int], [Int]) = (unmatchedOld, unmatchedNew)
        var entries: [Crontab.Entry] = olds.map { old[$0].entry } + news.map { new[$0].entry }
        Crontab.assignNames(&entries, host: "")
        let lines: [LineMatching.Line] = zip(entries, olds.map { old[$0].file } + news.map { new[$0].file }).map {
            LineMatching.Line($0.name, $0.schedule, TaskSource($0, in: $1))
        }
        let (before, after): ([LineMatching.Line], [LineMatching.Line]) = (
            Array(lines[..<olds.count]), Array(lines[olds.count...])
        )
        let oldIndices: [String: Int] = Dictionary(zip(before.map(\.name), olds), uniquingKeysWith: min)
        let newIndices: [String: Int] = Dictionary(zip(after.map(\.name), news), uniquingKeysWith: min)
        func indices(_ pair: LineMatching.Pair) -> (Int, Int)? {
            guard (pair.new.program ?? pair.old.program) != nil, pair.new.isSameJob(as: pair.old),
                let from = oldIndices[pair.old.name], let to = newIndices[pair.new.name],
                old[from].entry.command == new[to].entry.command || !mayRemain(from)
            else { return nil }
            return (from, to)
        }
        let pairs: [LineMatching.Pair] = LineMatching.pairs(after, before) { indices($0) != nil }
        return Dictionary(pairs.compactMap(indices), uniquingKeysWith: min)
    }

    private var unmatchedOld: [Int] { old.indices.filter { successors[$0] == nil } }
    private var unmatchedNew: [Int] { Set(new.indices).subtracting(successors.values).sorted() }

    private static func key(of line: Line) -> [String] {
        [line.entry.name] + (line.entry.options.name == nil ? Crontab.distinctions.map { $0(line.entry) } : [])
    }
}
