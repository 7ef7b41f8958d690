// SPDX-License-Identifier: Apache-2.0

package import Redlock

/// What any client can see of an election.
extension LeaderElector {
    /// How many of the last terms the nodes keep a record of.
    static let termsInHistory = 32

    /// The current leader, as a quorum of nodes shows it; nil if there is none.
    ///
    /// - Throws: ``ElectionError`` with `outOfTouch` if too few nodes answer.
    public func currentLeader() async throws -> Leadership.Leader? {
        let status = try await redlock.inspect(name)
        guard status.isQuorumReachable else {
            throw ElectionError(
                .outOfTouch,
                "\(status.nodes.count == 1 ? "the server did not respond" : "too few nodes responded") to determine the leader of \"\(name)\"",
                nodes: status.reports
            )
        }
        return Leadership(status).leader
    }

    /// Who leads, from the first look on, and whenever it changes; the elector need not campaign.
    public func observe() -> LeadershipChanges {
        LeadershipChanges(
            elector: self,
            interval: min(max(configuration.retryPeriod / 4, .milliseconds(100)), .seconds(1))
        )
    }

    /// The candidates that campaign now, and the leader, by priority and then by time; the first that does not lead is
    /// the successor.
    ///
    /// A candidate that is gone is shown for as long as a lease lasts. The nodes search all their keys for this list:
    /// it is for people, not for a loop.
    ///
    /// - Throws: `RedlockError` with `quorumUnavailable` if too few nodes answered, or let their keys be read.
    public func candidates() async throws -> [LiveCandidate] {
        let statuses = try await redlock.locks(matching: names.candidacies)
        return statuses.flatMap(\.sharers).compactMap(LiveCandidate.init).sorted(by: Self.isBefore)
    }

    /// The candidates of all elections that have some, by the names of the elections, in one search.
    package static func candidates(on redlock: RedlockClient) async throws -> [String: [LiveCandidate]] {
        var candidates: [String: [LiveCandidate]] = [:]
        for status in try await redlock.locks(matching: ElectionNames("*").candidacies) {
            for live in status.sharers.compactMap(LiveCandidate.init) {
                guard let name = ElectionNames.election(ofCandidacy: status.resource, of: live.candidate.identity)
                else { continue }
                candidates[name, default: []].append(live)
            }
        }
        return candidates.mapValues { $0.sorted(by: isBefore) }
    }

    private static func isBefore(_ one: LiveCandidate, _ other: LiveCandidate) -> Bool {
        if one.priority != other.priority { return one.priority > other.priority }
        if one.since != other.since { return one.since ?? .zero < other.since ?? .zero }
        return one.candidate.identity < other.candidate.identity
    }

    /// The last 32 terms in the order of their numbers, as far as their leaders had them written down.
    ///
    /// For people, after something went wrong: a leader that was cut off from all nodes left no trace of its end.
    ///
    /// - Throws: `RedlockError` with `quorumUnavailable` if too few nodes answered.
    public func history() async throws -> [PastTerm] {
        try await redlock.recordedGrants(of: name).map(PastTerm.init)
    }
}
