// SPDX-License-Identifier: Apache-2.0

/// A request for the `INFO` and `TIME` of a peer.
package struct PeerQuery: Hashable, Sendable {
    package let node: Int
    package let address: String
    let disconnectCount: Int
    let subject: PeerSurvey.Subject
}

/// What the peers of one primary have reported.
struct PeerSurvey: Hashable, Sendable {
    /// The reports are valid while this stays: the primary's history, and the connections of its replicas.
    struct Subject: Hashable, Sendable {
        let history: String?
        let syncs: ReplicationStatus.SyncCounts

        init(_ primary: ServerFacts) { (history, syncs) = (primary.replication.history, primary.replication.syncs) }
    }

    private struct Report: Hashable, Sendable {
        /// Nil if the last query failed.
        var facts: ServerFacts?
        var clock: ClockOffset = ClockOffset()
    }

    /// Bounds the connections that a server's list of replicas can cause.
    private static let addressLimit: Int = 16

    private(set) var subject: Subject?
    private var reports: [String: Report] = [:]
    private var pending: Set<String> = []

    /// Starts over if the primary has changed.
    mutating func primaryReported(_ facts: ServerFacts) {
        if subject != Subject(facts) { self = PeerSurvey(subject: Subject(facts)) }
    }

    /// Returns the addresses that are not being queried yet, with those of the peers' own replicas.
    mutating func begin(_ addresses: [String]) -> [String] {
        let chained: [String] = reports.values.flatMap { $0.facts?.replication.onlineAddresses ?? [] }.sorted()
        var seen: Set<String> = []
        let wanted = (addresses + chained).filter { seen.insert($0).inserted }.prefix(Self.addressLimit)
        reports = reports.filter { wanted.contains($0.key) }
        return wanted.filter { pending.insert($0).inserted }
    }

    /// Returns whether the peer lists a replica that is not known yet.
    mutating func end(_ address: String, facts: ServerFacts?, clock: ClockSample?) -> Bool {
        pending.remove(address)
        var report: Report = reports[address].flatMap { $0.facts?.runID == facts?.runID ? $0 : nil } ?? Report()
        report.facts = facts
        if let clock { report.clock.read(clock) }
        let isFirst: Bool = reports.updateValue(report, forKey: address) == nil
        return isFirst && facts?.replication.onlineAddresses.contains { reports[$0] == nil } == true
    }

    /// Whether the first query of one of the addresses, or of any, is still pending.
    func isAwaiting(_ addresses: [String]? = nil) -> Bool {
        pending.contains { reports[$0] == nil && addresses?.contains($0) != false }
    }

    func peers(primaryClock: ClockOffset, at now: Instant) -> [Peer] {
        reports.sorted { $0.key < $1.key }.compactMap { address, report in
            report.facts.map {
                Peer(address: address, facts: $0, clockLead: report.clock.lead(over: primaryClock, at: now))
            }
        }
    }
}

extension PeerSurvey {
    private init(subject: Subject) { self.subject = subject }
}
