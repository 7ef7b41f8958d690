// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation

/// New clients that want the same lock at the same moment, while machines stand still for moments.
///
/// What nodes tell a client on two connections comes in any order then. Whatever the order is, no waiter sleeps while the lock is free.
extension Simulation {
    /// What the tasks of a burst ask for.
    private enum BurstKind: CaseIterable {
        case lock, lockInTurn
        /// Some want it alone, and some share it.
        case sharedLock
        case oneOfTwoSlots
        case twoLocks
        /// The first holder leaves the lock for half a second.
        case lockKeptForAWhile
    }

    private static let tasksPerBurst = 8

    func makeBursts() {
        for number in 0..<20 where judge.violation == nil {
            let clients = (0..<2).map { _ in makeClient(of: nil, in: makeProcess()) }
            let kind = world.pick(BurstKind.allCases)
            let (began, doneCount) = (world.now, Counter())
            for task in 0..<Self.tasksPerBurst {
                ask(clients[task % 2], for: kind, of: "burst \(number)", task, doneCount)
            }
            for _ in 0..<3 { standStill(one: clients) }
            runUntil(world.now + 60 * .second) { doneCount.value == Self.tasksPerBurst }
            // A waiter that counts on being woken looks for itself after four seconds.
            if world.now - began > 3 * .second {
                judge.violated(.slept, "short tasks with \(kind) took \((world.now - began).inSeconds) s")
            }
            for client in clients { end(client) }
            world.run(until: world.now + 60 * .second) { [unowned self] in openTasks == 0 }
        }
    }

    private func ask(
        _ client: SimulatedClient,
        for kind: BurstKind,
        of name: String,
        _ task: Int,
        _ doneCount: Counter
    ) {
        let (redlock, process) = (client.redlock, client.process)
        let work = { @Sendable () async throws in try await process.sleep(nanoseconds: .millisecond) }
        begin(client) { [judge] in
            do {
                switch kind {
                case .lock: try await redlock.withLock(name) { _ in try await work() }
                case .lockInTurn:
                    try await redlock.withLock(name, options: LockOptions(isFair: true)) { _ in try await work() }
                case .sharedLock where task % 3 > 0:
                    try await redlock.withLock(name, mode: .shared) { _ in try await work() }
                case .sharedLock: try await redlock.withLock(name, mode: .exclusive) { _ in try await work() }
                case .oneOfTwoSlots: try await redlock.withSlot(of: name, limit: 2) { _ in try await work() }
                case .lockKeptForAWhile:
                    let options = LockOptions(minimumHold: task == 0 ? .milliseconds(500) : nil)
                    try await redlock.withLock(name, options: options) { _ in try await work() }
                case .twoLocks: try await redlock.withLock([name, "\(name) too"]) { _ in try await work() }
                }
                doneCount.value += 1
            } catch {
                judge.violated(.starved, "\(name) was not obtained: \(error)")
            }
        }
    }

    /// Stops a client or a node for a moment.
    private func standStill(one clients: [SimulatedClient]) {
        let (client, node) = (world.pick(clients), world.pick(nodes))
        let (start, length) = (
            world.number(in: 0...60 * .millisecond), world.number(in: .millisecond...100 * .millisecond)
        )
        let isClient = world.happens(perMille: 700)
        world.schedule(after: start) { [world] in
            if isClient { client.process.pause(.process) } else { node.stop() }
            world.schedule(after: length) { if isClient { client.process.resume() } else { node.goOn() } }
        }
    }
}
