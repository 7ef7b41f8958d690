// SPDX-License-Identifier: Apache-2.0

/// The fields of a node record that describe replication.
///
/// Damaged fields are ignored, which costs only the proof of a failover.
extension ReplicaGroup {
    var fields: [(String, String)] {
        [("history", NodeRecord.escaped(history)), ("replicas", "\(replicaCount)")]
            + (address.map { [("address", NodeRecord.escaped($0))] } ?? []) + (witnesses?.fields ?? [])
            + (shortage.map { [("shortage", $0.text)] } ?? [])
    }

    init?(_ fields: RecordFields) {
        guard let history = fields.text("history"), let count = fields.number("replicas"), count < 1 << 16 else {
            return nil
        }
        self.init(
            history: history,
            address: fields.text("address"),
            replicaCount: Int(count),
            witnesses: WitnessList(fields),
            shortage: fields.text("shortage").flatMap(Shortage.init(text:))
        )
    }
}

extension ReplicaGroup.Shortage {
    fileprivate var text: String {
        "\(serverMicroseconds)/\(onlineCount)/\(syncs.full)/\(syncs.partial)"
    }

    fileprivate init?(text: String) {
        let numbers: [Int64] = text.split(separator: "/").map { Int64($0) ?? -1 }
        guard numbers.count == 4, numbers.allSatisfy({ (0...1 << 60).contains($0) }) else { return nil }
        self.init(
            serverMicroseconds: numbers[0],
            onlineCount: Int(numbers[1]),
            syncs: ReplicationStatus.SyncCounts(full: numbers[2], partial: numbers[3])
        )
    }
}

extension WitnessList {
    fileprivate var fields: [(String, String)] {
        let list: [String] = members.map { member in
            let error: String = member.clockErrorMicroseconds.map { "\($0)" } ?? "-"
            return "\(member.runID ?? "-")/\(member.isCounted ? "counted" : "new")/\(error)/\(member.address)"
        }
        return [
            ("witnesses", list.isEmpty ? "none" : NodeRecord.list(list)), ("full-syncs", "\(syncs.full)"),
            ("partial-syncs", "\(syncs.partial)"), ("offset", "\(offset)"),
        ] + (mayEvict ? [("may-evict", "yes")] : [])
    }

    fileprivate init?(_ fields: RecordFields) {
        guard let list = fields.list("witnesses") else { return nil }
        let entries: [[Substring]] = list == ["none"] ? [] : list.map { $0.split(separator: "/", maxSplits: 3) }
        guard entries.allSatisfy({ $0.count == 4 }), entries.isEmpty || entries.contains(where: { $0[1] == "counted" }),
            let full = fields.number("full-syncs"), let partial = fields.number("partial-syncs"),
            let offset = fields.number("offset")
        else { return nil }
        self.init(
            members: entries.map { entry in
                Member(
                    address: String(entry[3]),
                    runID: entry[0] == "-" ? nil : String(entry[0]),
                    clockErrorMicroseconds: Int64(entry[2]).flatMap { (0...1 << 51).contains($0) ? $0 : nil },
                    isCounted: entry[1] == "counted"
                )
            },
            syncs: ReplicationStatus.SyncCounts(full: full, partial: partial),
            offset: offset,
            mayEvict: fields.text("may-evict") != nil
        )
    }
}

extension Predecessor {
    private static let prefix: String = "previous-"

    var fields: [(String, String)] {
        let own: [(String, String)] = [
            ("run", NodeRecord.escaped(runID)), ("evicted", "\(evictedKeys)"), ("fork", "\(quarantine.fork)"),
            ("quarantine", "\(quarantine.total)"),
        ]
        return (own + group.fields).map { (Self.prefix + $0, $1) }
    }

    init?(_ all: RecordFields) {
        let fields: RecordFields = all.below(Self.prefix)
        guard let runID = fields.text("run"), let evictedKeys = fields.number("evicted"),
            let fork = fields.number("fork"), let total = fields.number("quarantine"), fork <= total, total <= 1 << 42,
            let group = ReplicaGroup(fields)
        else { return nil }
        self.init(
            runID: runID,
            evictedKeys: evictedKeys,
            group: group,
            quarantine: QuarantineLength(fork: fork, total: total)
        )
    }
}
