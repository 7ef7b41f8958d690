// SPDX-License-Identifier: Apache-2.0

/// Pairs the tasks that arrive with those that they continue, by exact keys alone.
struct LinePairing {
    struct Line {
        /// The ID of a stored task, or the name of an arriving one.
        let key: String
        /// The current name first.
        let names: [String]
        let source: TaskSource?
        /// Without its time zone.
        let schedule: Schedule

        init(_ task: ScheduledTask) {
            (key, names, source) = (task.name, [task.name], task.source)
            schedule = task.definition.schedule.inZone("")
        }

        init(_ id: String, _ record: TaskRecord) {
            (key, names, source) = (id, [record.name] + record.formerNames.reversed(), record.source)
            schedule = record.definition.schedule.inZone("")
        }

        var isNamed: Bool { source == nil || !Crontab.showsSource(of: names[0]) }

        /// Whether one may be an edit of the other; explicit names declare different commands to be different jobs.
        func mayContinue(_ other: Line) -> Bool {
            guard let own = source, let others = other.source, own.host == others.host else { return false }
            return !isNamed || !other.isNamed || own.commandHash == others.commandHash
        }

        fileprivate var command: [String]? { source?.commandHash.map { ["\($0)", source?.host ?? ""] } }
    }

    /// The IDs of the tasks that arrivals continue, by the names of the arrivals.
    private(set) var identifiers: [String: String] = [:]
    /// The arrivals that do not have the command of an active task that leaves.
    private(set) var unexplainedArrivals: [Line] = []
    /// The tasks that leave, and whose command no arrival has.
    private(set) var unexplainedLeavers: [Line] = []
    /// The names of the arrivals that are not paired by their explicit name or their command.
    private(set) var newCommands: Set<String> = []
    private var paired: Set<String> = []

    /// - Parameters:
    ///   - arrivals: the tasks that have no active record.
    ///   - leavers: the tasks that the arrivals may replace.
    ///   - retired: all retired tasks, the latest first.
    ///   - hidden: the leavers that may still be in a rejected file, so that their schedule is no evidence.
    init(_ arrivals: [Line], leavers: [Line], retired: [Line], hidden: Set<String> = []) {
        let (arrivals, leavers): ([Line], [Line]) = (Self.inFileOrder(arrivals), Self.inFileOrder(leavers))

        pairByName(arrivals.filter(\.isNamed), retired) { $0.names[0] == $1.key }
        pairExactly(arrivals, leavers)
        let active: Set<String> = Set(leavers.map(\.key)).subtracting(retired.map(\.key))
        unexplainedArrivals = arrivals.filter { identifiers[$0.key].map(active.contains) != true }
        unexplainedLeavers = leavers.filter { !paired.contains($0.key) }
        pairExactly(arrivals, retired)
        newCommands = Set(arrivals.map(\.key)).subtracting(identifiers.keys)
        pairByName(arrivals, leavers + retired) { $0.command == $1.command }
        pair(arrivals, leavers.filter { !hidden.contains($0.key) }) { line in
            line.source.map { [String($0.fileName ?? ""), $0.user ?? "", $0.host ?? "", "\(line.schedule)"] }
        }
    }

    private mutating func pairExactly(_ new: [Line], _ old: [Line]) {
        pair(new, old) { line in line.command.map { $0 + ["\(line.schedule)", line.source?.digest ?? ""] } }

        pair(new, old) { line in line.command.map { $0 + ["\(line.schedule)"] } }
        pair(new, old, by: \.command)
    }

    private mutating func pairByName(_ new: [Line], _ old: [Line], where isMatch: (_ old: Line, _ new: Line) -> Bool) {
        var owners: [String: [Line]] = [:]
        for line in old { for name in line.names { owners[name, default: []].append(line) } }
        for line in new where identifiers[line.key] == nil {
            guard let id = owners[line.key]?.first(where: { !paired.contains($0.key) && isMatch($0, line) })?.key else {
                continue
            }
            identifiers[line.key] = id
            paired.insert(id)
        }
    }

    /// Pairs the lines with one key in order, if equally many leave and arrive.
    private mutating func pair(_ new: [Line], _ old: [Line], by key: (Line) -> [String]?) {
        let candidates: [[String]?: [Line]] = Dictionary(grouping: old.filter { !paired.contains($0.key) }, by: key)
        for (key, group) in Dictionary(grouping: new.filter { identifiers[$0.key] == nil }, by: key) {
            guard key != nil, let others = candidates[key], others.count == group.count else { continue }
            for (new, old) in zip(group, others) where new.mayContinue(old) {
                identifiers[new.key] = old.key
                paired.insert(old.key)
            }
        }
    }

    private static func inFileOrder(_ lines: [Line]) -> [Line] {
        lines.sorted {
            ($0.source?.fileName ?? "", $0.source?.line ?? 0, $0.key) < (
                $1.source?.fileName ?? "", $1.source?.line ?? 0, $1.key
            )
        }
    }
}

/// Finds the lines that another one may continue, without comparing all pairs.
struct LineIndex {
    private var lines: [[String]: [LinePairing.Line]] = [:]

    /// Keeps the first two lines of each kind, because the caller may have to pass over one.
    init(_ all: [LinePairing.Line]) {
        for line in all {
            guard let source = line.source else { continue }
            let host: String = source.host ?? ""
            for key in [[host], line.isNamed ? line.command : [host, "", "unnamed"]].compactMap(\.self)
            where lines[key, default: []].count < 2 {
                lines[key, default: []].append(line)
            }
        }
    }

    /// The first line of each kind for which ``LinePairing/Line/mayContinue(_:)`` holds.
    func relatives(of line: LinePairing.Line, except id: String? = nil) -> [LinePairing.Line] {
        guard let source = line.source else { return [] }
        let host: String = source.host ?? ""
        let keys: [[String]?] = line.isNamed ? [[host, "", "unnamed"], line.command] : [[host]]
        return keys.compactMap { key in key.flatMap { lines[$0] }?.first { $0.key != id } }
    }
}
