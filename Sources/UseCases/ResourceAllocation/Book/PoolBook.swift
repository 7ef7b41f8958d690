// SPDX-License-Identifier: Apache-2.0

import Redlock

/// All that a pool remembers, and its decisions about it.
///
/// One transaction at a time changes it.
///
/// The locks are the truth about who uses a unit; the book is the truth about who may ask for its lock. A unit is used only between
/// ``begin(_:_:under:)`` and ``end(_:_:under:trouble:rest:)``, both of which compare the token of the lock.
struct PoolBook: Sendable {
    var units = TrackedRecords<UnitRecord>()
    /// Whether it has only some units of a large pool; it always has all claims.
    var isPartial: Bool = false
    var claims = TrackedRecords<ClaimRecord>()
    /// When each process was heard of last that has claims in the line.
    var clients = TrackedRecords<UnixTime>()
    /// The time of this decision, by the clock of the database.
    var now = UnixTime(milliseconds: 0)
    /// What ended by this decision, for the history.
    var uses: [UnitUse] = []

    /// For so long units are kept for a claim whose process has still to take their locks.
    static let timeToBegin = Duration.seconds(3)

    // MARK: Processes

    /// After this time without a sign, a process that waits is passed over.
    static let longestSilence = Duration.seconds(15)
    /// After this time, its claims are forgotten.
    private static let lifeOfSilentClaims = Duration.seconds(600)
    /// How often a process tells that it is there: two signs may be lost before others pass it over.
    static let signInterval = longestSilence / 3

    /// Whether a process that waits is alive, as far as is known.
    func isThere(_ client: String) -> Bool {
        clients[client].map { now - $0 <= Self.longestSilence } ?? false
    }

    /// Notes that a process is there.
    mutating func noteSign(of client: String) {
        guard clients[client].map({ now - $0 >= Self.signInterval / 2 }) ?? true else { return }
        clients[client] = now
    }

    /// Forgets the processes that have not been heard of for long, and what they waited for.
    mutating func forgetSilentClients() {
        let silent = clients.byName.filter { now - $0.value > Self.lifeOfSilentClaims }.keys
        for client in silent {
            for claim in claims.all where claim.client == client && claim.token == nil && !isPartial {
                remove(claim.name)
            }
            if !claims.all.contains(where: { $0.client == client }) { clients[client] = nil }
        }
    }
}
