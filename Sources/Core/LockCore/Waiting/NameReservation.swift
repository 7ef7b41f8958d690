// SPDX-License-Identifier: Apache-2.0

/// Decides when a request for several names keeps some of them from later requests, and for how long.
///
/// Without a reservation, busy names are never free together. But a reservation also stops any holder that needs a reserved
/// name in order to finish. It therefore covers only the names on which the request has been overtaken, and it expires.
/// The next one lasts at least twice as long, so that it soon outlasts the holders, and comes after a pause for other work.
///
/// The nodes report one held name at a time, so collecting many busy names would take as many hold times. A request that
/// has been overtaken on several therefore reserves the others too, but never twice in a row.
struct NameReservation: Hashable, Sendable {
    /// A set of indices into the names of a lock, which has at most 64.
    typealias NameBits = UInt64

    private static let initialNanoseconds: Int64 = 2_000_000_000
    /// The number of overtaken names from which the others are presumed busy.
    private static let manyNames: Int = 3

    /// The names of the latest reservation.
    private(set) var names: NameBits = 0
    /// The names that became free while the request waited for them, since the latest reservation ended.
    private var freedNames: NameBits = 0
    private var overtakenNames: NameBits = 0
    private var period: Period?
    private var nextNanoseconds: Int64 = Self.initialNanoseconds

    private struct Period: Hashable, Sendable {
        let end: Instant
        let nanoseconds: Int64
        let mayCoverAllNames: Bool
        var coversAllNames: Bool = false
    }

    /// Whether a reservation has begun, so that the nodes may still have it.
    var wasMade: Bool { period != nil }

    /// Records that the awaited name is free, and reserves the held name if the request has waited for that before.
    mutating func nameBecameFree(_ name: Int, whileHeld held: Int, nameCount: Int, at now: Instant) {
        let isRunning: Bool = remainingNanoseconds(at: now) != nil
        if let period, !isRunning {
            if exchange(&names, with: 0) != 0 {
                freedNames = 0
                // The awaited holder has outlasted the reservation, which shows how long the next one must be.
                let needed: Int64 = period.nanoseconds + period.end.nanoseconds(until: now)
                nextNanoseconds = min(max(2 * period.nanoseconds, needed), 8 * period.nanoseconds, .max / 16)
            }
            guard now >= period.end.advanced(byNanoseconds: period.nanoseconds) else { return }
        }
        freedNames |= 1 << name
        guard freedNames & (1 << held) != 0 else { return }
        names |= 1 << held
        overtakenNames |= 1 << held
        if !isRunning {
            period = Period(
                end: now.advanced(byNanoseconds: nextNanoseconds),
                nanoseconds: nextNanoseconds,
                mayCoverAllNames: period?.coversAllNames != true
            )
        }
        let count: Int = overtakenNames.nonzeroBitCount
        guard count >= Self.manyNames, count < nameCount, period?.mayCoverAllNames == true else { return }
        names = .max >> (NameBits.bitWidth - nameCount)
        period?.coversAllNames = true
    }

    /// Returns nil if no reservation is running.
    func remainingNanoseconds(at now: Instant) -> Int64? {
        period.flatMap { now < $0.end ? now.nanoseconds(until: $0.end) : nil }
    }
}

extension WaitStateMachine {
    /// Stores a running reservation on the nodes, for no longer than they keep the queue entry of a dead client.
    mutating func renewReservation(at now: Instant) {
        guard let remaining = reservation.remainingNanoseconds(at: now) else { return }
        let indices: [Int] = (0..<NameReservation.NameBits.bitWidth).filter { reservation.names & (1 << $0) != 0 }
        actions.append(.reserveNames(indices, ttlNanoseconds: min(remaining, Self.queueEntryTTLNanoseconds)))
    }

    mutating func cancelReservation() {
        if reservation.wasMade { actions.append(.cancelReservation) }
        reservation = NameReservation()
    }
}
