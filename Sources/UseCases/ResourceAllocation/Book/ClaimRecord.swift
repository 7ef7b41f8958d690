// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A claim that waits, or has its units.
struct ClaimRecord: Hashable, Sendable, Codable {
    enum State: Hashable, Codable {
        /// For units that are not free.
        case waiting
        /// These units are kept for it until then, while its process takes their locks.
        case assigned([String], until: UnixTime)
        /// Its process uses these units under this token.
        case held([String], token: Int64)
    }

    /// The wish of an operator, or of a more important claim, to have the units back.
    struct Revocation: Hashable, Codable {
        let reason: String
        /// By when the holder is to give them back.
        let until: UnixTime
    }

    let name: String
    var request: UnitRequest
    /// The process that asks; another one may ask again under the same name.
    var client: String
    /// Who asks, for people to read.
    let label: String
    let priority: Int
    /// The claims whose units its task has already.
    let outerClaims: [String]
    /// Whether it is for a cleaner, who takes one unit that is not clean and waits for none.
    let isCleaning: Bool
    /// For how long its locks last after its last renewal: so long its process may go on when they were taken away.
    let lockTTL: Duration
    /// Since when it wants its units.
    var since = UnixTime(milliseconds: 0)
    /// Its place among those that came at the same time.
    var number: Int64 = 0
    var state = State.waiting
    /// When it began to use its units.
    var heldSince: UnixTime?
    /// How often later claims have got units that this one could use.
    var passes = 0
    var revocation: Revocation?

    init(
        name: String,
        request: UnitRequest,
        client: String,
        label: String,
        priority: Int = 0,
        outerClaims: [String] = [],
        isCleaning: Bool = false,
        lockTTL: Duration = .seconds(10)
    ) {
        (self.name, self.request, self.client) = (name, request, client)
        // It becomes the label of the locks, which would refuse another one only after the wait for the units.
        self.label = RedlockConfiguration.label(fitting: label)
        (self.priority, self.outerClaims) = (priority, outerClaims)
        (self.isCleaning, self.lockTTL) = (isCleaning, lockTTL)
    }

    var units: [String] {
        switch state {
        case .waiting: []
        case .assigned(let units, _), .held(let units, _): units
        }
    }

    /// What it uses its units under; nil if it does not use any.
    var token: Int64? { if case .held(_, let token) = state { token } else { nil } }

    /// So much waiting counts as much as one step of priority.
    static let agingStep = Duration.seconds(60)

    /// Who comes first.
    func isBefore(_ other: ClaimRecord) -> Bool {
        let (own, others) = (since - Self.agingStep * priority, other.since - Self.agingStep * other.priority)
        return own == others ? number < other.number : own < others
    }
}
