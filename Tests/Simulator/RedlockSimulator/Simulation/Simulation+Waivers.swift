// SPDX-License-Identifier: Apache-2.0

import LockCore
import Redlock
import RedlockSimulation

/// Derives the waivers of the failures that the guarantees list as undetectable.
///
/// A lease never outlasts the keys that voted for it. So a key that is lost affects only its name, until it would have expired.
extension Simulation {
    /// Waivers for the locks on a node, if they expire early.
    ///
    /// - Parameter loss: how much earlier a key with this remaining TTL expires; by default, at once.
    func waivers(forLocksOn node: SimulatedNode, loss: (Int64) -> Int64 = { $0 }) -> [Waiver] {
        node.server.locks.map { lock in
            let ttl: Int64 = min(lock.ttlMilliseconds, 1_000_000) * .millisecond
            let drift: Int64 = Int64(Double(ttl) * scenario.drift.rate) + 2 * .millisecond
            // Only the expiry of the last reader is known.
            let start: Int64 = lock.isShared ? 0 : max(0, ttl - loss(ttl) - drift)
            return Waiver(name: lock.name, period: world.now + start...world.now + ttl + drift, node: node.number)
        }
    }

    // MARK: Clocks of servers

    func stepClock(of node: SimulatedNode, by distance: Int64) {
        defer { node.clock.step(by: distance, at: world.now) }
        guard distance > 0 else { return clockSetBack -= distance }
        let exposed: [Waiver] = waivers(forLocksOn: node) { _ in distance }
        recentSteps.removeAll { world.now - $0.time > 2 * .second }
        recentSteps.append(ClockStep(node: node.number, time: world.now, distance: distance, waivers: exposed))
        let alike: [ClockStep] = recentSteps.filter { abs($0.distance - distance) <= scenario.maximumTTL }
        if scenario.nodeCount > 2, Set(alike.map(\.node)).count > scenario.nodeCount / 2 {
            return judge.waive(alike.flatMap(\.waivers), because: "a majority of clocks was stepped together")
        }
        // Any client detects a clock that ends up far from those of the majority.
        let time: Int64 = node.clock.read(at: world.now) + distance
        let distantCount: Int = nodes.count {
            $0 !== node && abs($0.clock.read(at: world.now) - time) > scenario.maximumTTL
        }
        guard distantCount <= scenario.nodeCount / 2 else { return }
        waiveClockError(of: node, exposed, isMeasurable: distance > clockResolution)
    }

    /// Called when a clock starts to run fast, and after each write while it does.
    func waiveFastClock(of node: SimulatedNode) {
        guard let rate = fastClockRates[node.number] else { return }
        // Clients compare readings that are at least 2 s apart, and each comparison can miss as much as the resolution.
        let isMeasurable: Bool = (Double(rate) / 1e6 - 2 * scenario.drift.rate) * 2e9 > Double(2 * scenario.nodeTimeout)
        waiveClockError(of: node, waivers(forLocksOn: node) { $0 / 1_000_000 * rate }, isMeasurable: isMeasurable)
        waiveClockError(
            of: node,
            waivers(forLocksOn: node) { min($0 / 1_000_000 * rate, 2 * clockResolution) },
            isMeasurable: false
        )
    }

    /// What drift and round trips can hide between a client's baseline, which is up to 4 s old, and the expiry of a key.
    private var clockResolution: Int64 {
        Int64(2 * scenario.drift.rate * Double(6 * .second + scenario.maximumTTL)) + 2 * scenario.nodeTimeout + 2
            * .millisecond
    }

    private func waiveClockError(of node: SimulatedNode, _ exposed: [Waiver], isMeasurable: Bool) {
        let witnesses = Set(node.lastClockReadings.filter { isMeasurable && world.now - $0.value < 2 * .second }.keys)
        judge.waive(
            exposed.map { Waiver(name: $0.name, period: $0.period, node: $0.node, witnesses: witnesses) },
            because: "the clock of node \(node.number) gained time"
        )
    }
}
