// SPDX-License-Identifier: Apache-2.0

/// A matching of added tasks to the removed tasks whose records they continue, by exact keys only.
///
/// A match is unique, or there is none; the position of a line never matters.
struct LinePairing {
    struct Line {
        /// The ID of a stored task, or the name of an added one.
        let key: String
        /// The current name, followed by the previous names.
        let names: [String]
        let source: TaskSource?
        /// The schedule without its time zone.
        let schedule: Schedule

        init(_ task: ScheduledTask) {
            key = task.name
            names = [task.name]
            source = task.source
            schedule = task.definition.schedule.inZone("")
        }

        init(_ id: String, _ record: TaskRecord) {
            key = id
            names = [record.name] + record.formerNames.reversed()
            source = record.source
            schedule = record.definition.schedule.inZone("")
        }

        var isNamed: Bool { source == nil || !Crontab.hasDerivedName(of: names[0]) }

        /// Returns whether this line may be an edit of another.
        ///
        /// Two explicitly named lines with different commands are always different jobs.
        func mayContinue(_ other: Line) -> Bool {
            guard let own = source, let others = other.source, own.host == others.host else { return false }
            return !isNamed || !other.isNamed || own.commandHash == others.commandHash
        }

        fileprivate var commandKey: [String]? { source?.commandHash.map { ["\($0)", source?.host ?? ""] } }
    }

    /// The ID of the stored task that each added task continues, by the added task's name.
    private(set) var continuedIDs: [String: String] = [:]
    /// The added lines that continue no active task.
    private(set) var unmatchedAddedLines: [Line] = []
    /// The removed tasks that no added line continues.
    private(set) var unmatchedRemovedLines: [Line] = []
    private var paired: Set<String> = []

    /// - Parameters:
    ///   - arrivals: The added tasks, which have no active record.
    ///   - leavers: The removed tasks, which the added ones may replace.
    ///   - retired: All retired tasks, most recently retired first.
    ///   - hidden: The IDs of removed tasks that may still be in a rejected file, and so are not paired by schedule.
    init(_ arrivals: [Line], leavers: [Line], retired: [Line], hidden: Set<String> = []) {
        pairByName(arrivals.filter(\.isNamed), retired) { $0.names[0] == $1.key }
        pairExactly(arrivals, leavers)
        pairExactly(arrivals, retired)
        // A derived name identifies no line while another added line has the same command.
        let rivals: [[String]?: [Line]] = Dictionary(
            grouping: arrivals.filter { continuedIDs[$0.key] == nil },
            by: \.commandKey
        )
        pairByName(arrivals.filter { $0.isNamed || rivals[$0.commandKey]?.count == 1 }, leavers + retired) {
            $0.commandKey == $1.commandKey
        }
        // A command that both arrives and leaves belongs to those lines, even if they have no unique match.
        let kept: Set<[String]?> = Set(arrivals.map(\.commandKey)).intersection(leavers.map(\.commandKey))
        pair(arrivals, leavers.filter { !hidden.contains($0.key) }) { line in
            guard !kept.contains(line.commandKey) else { return nil }
            return line.source.map { [String($0.fileName ?? ""), $0.user ?? "", $0.host ?? "", "\(line.schedule)"] }
        }
        let leaving: Set<String> = Set(leavers.map(\.key)).subtracting(retired.map(\.key))
        unmatchedAddedLines = arrivals.filter { continuedIDs[$0.key].map(leaving.contains) != true }
        unmatchedRemovedLines = leavers.filter { !paired.contains($0.key) }
    }

    private mutating func pairExactly(_ new: [Line], _ old: [Line]) {
        pair(new, old) { line in line.commandKey.map { $0 + ["\(line.schedule)", line.source?.digest ?? ""] } }
        pair(new, old) { line in line.commandKey.map { $0 + ["\(line.schedule)"] } }
        pair(new, old, by: \.commandKey)
    }

    private mutating func pairByName(_ new: [Line], _ old: [Line], where isMatch: (_ old: Line, _ new: Line) -> Bool) {
        var owners: [String: [Line]] = [:]
        for line in old { for name in line.names { owners[name, default: []].append(line) } }
        for line in new where continuedIDs[line.key] == nil {
            guard let id = owners[line.key]?.first(where: { !paired.contains($0.key) && isMatch($0, line) })?.key else {
                continue
            }
            continuedIDs[line.key] = id
            paired.insert(id)
        }
    }

    /// Pairs an added and a removed line if they alone have a key.
    private mutating func pair(_ new: [Line], _ old: [Line], by key: (Line) -> [String]?) {
        let candidates: [[String]?: [Line]] = Dictionary(grouping: old.filter { !paired.contains($0.key) }, by: key)
        for (key, group) in Dictionary(grouping: new.filter { continuedIDs[$0.key] == nil }, by: key) {
            guard key != nil, let others = candidates[key], others.count == 1, group.count == 1,
                group[0].mayContinue(others[0])
            else { continue }
            continuedIDs[group[0].key] = others[0].key
            paired.insert(others[0].key)
        }
    }
}
