// SPDX-License-Identifier: Apache-2.0

import ResourceAllocation

/// What the processes that claim units are told by a file.
struct ClaimantPlan: Codable {
    /// What a pool does wrong that a trial must find.
    enum Mistake: String, Codable, CaseIterable {
        /// A unit is clean when a former holder says so, though another one has it now.
        case markWithoutToken
        /// No unit is ever kept for a claim that needs many.
        case noUnitsKept
        /// Claims talk to devices without the gates.
        case noGates
        /// There is no pool: a list in one Redis server has the units that are free.
        case listOfFreeUnits
    }

    /// The nodes that grant locks.
    var nodes: [String]
    /// The PostgreSQL server with the pool.
    var database: String
    var lockTTL: Duration
    /// How many claims each process makes at a time.
    var tasks: Int
    /// How long a claim has its units, at most.
    var longestUse: Duration
    /// The units of each kind, for what needs no pool.
    var devices: [String]
    var mistake: Mistake?

    static let pool = "lab"
    static let kinds = ["board", "meter", "probe"]

    /// What a claim asks for: one to four units, of several kinds in any order.
    func someRequest() -> UnitRequest {
        let kinds = Self.kinds.shuffled().prefix(.random(in: 1...2))
        return UnitRequest(kinds.map { UnitNeed($0, count: .random(in: 1...2)) })
    }
}
