// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation
import ResourceAllocation

/// Judges what becomes of the units of a pool, by what their holders do with them.
///
/// Each unit is a device that compares tokens, and stays as its last holder left it.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class PoolJudge: @unchecked Sendable {
    private struct Use {
        let claim: UnitClaim
        let process: SimulatedProcess
    }

    private struct Device {
        var highestToken = FencingToken(rawValue: 0)
        var isClean = true
        var user: Use?
    }

    /// A claim that waits.
    private struct Wish {
        let asked: Int
        let claimsAhead: Int
        var passes = 0
    }

    static let units = ["b0", "b1", "b2", "b3"]

    private let judge: Judge
    /// Whether nothing goes wrong that could keep a claim from its turn.
    private let judgesOrder: Bool
    private var devices: [String: Device] = [:]
    private var wishes: [Int: Wish] = [:]
    private var lastWish = 0
    private(set) var useCount = 0

    init(_ judge: Judge, judgesOrder: Bool) {
        (self.judge, self.judgesOrder) = (judge, judgesOrder)
    }

    func violated(_ text: String) { judge.violated(.wrongUnit, text) }

    // MARK: The line

    /// - Returns: the number of the claim.
    func asks() -> Int {
        lastWish += 1
        wishes[lastWish] = Wish(asked: lastWish, claimsAhead: wishes.count)
        return lastWish
    }

    /// The claim does not wait any more.
    ///
    /// - Parameter isServed: whether it has its units.
    func stopsWaiting(_ number: Int, isServed: Bool) {
        guard wishes.removeValue(forKey: number) != nil, isServed, judgesOrder else { return }
        for other in wishes.keys where other < number {
            wishes[other]?.passes += 1
            // Each claim that comes before it may be passed so often; and some were on their way to their units.
            guard let wish = wishes[other], wish.passes > (wish.claimsAhead + 1) * 16 + 40 else { continue }
            violated("claim \(other) was passed by \(wish.passes) later ones")
        }
    }

    // MARK: Units

    /// A holder, or a cleaner, begins to use the units of its claim.
    func begins(_ claim: UnitClaim, in process: SimulatedProcess, count: Int, isCleaning: Bool = false) {
        useCount += 1
        if claim.units.count != count { violated("a claim of \(count) units has \(claim.units.count)") }
        if claim.lease.releaseOutcome != nil {
            violated("\(claim.units[0].name) is used after the release of its lock")
        }
        for unit in claim.units {
            var device = devices[unit.name] ?? Device()
            // A holder that stood still may come late: the device refuses it.
            guard claim.fencingToken > device.highestToken else { continue }
            let isChecked: Bool = judge.checksGrant(
                of: claim.lease.resources.filter { $0.hasSuffix("/\(unit.name)") },
                to: process,
                beside: device.user.map { [$0.process] } ?? []
            )
            if isChecked, let user = device.user, !user.process.isDead, user.claim.lease.isValid {
                violated("\(unit.name) is used under \(claim.fencingToken) and under \(user.claim.fencingToken)")
            }
            if !device.isClean, !isCleaning { violated("\(unit.name) was handed out, though it is not clean") }
            device = Device(highestToken: claim.fencingToken, isClean: false, user: Use(claim: claim, process: process))
            devices[unit.name] = device
        }
    }

    /// It has left its units clean.
    func leavesClean(_ claim: UnitClaim) {
        for unit in claim.units where devices[unit.name]?.highestToken == claim.fencingToken {
            devices[unit.name]?.isClean = true
            devices[unit.name]?.user = nil
        }
    }

    /// It uses its units no more, and has not cleaned them.
    func leaves(_ claim: UnitClaim) {
        for unit in claim.units where devices[unit.name]?.highestToken == claim.fencingToken {
            devices[unit.name]?.user = nil
        }
    }
}
