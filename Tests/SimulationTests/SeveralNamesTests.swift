// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation
import TestSupport
import Testing

@testable import RedlockSimulator

/// Requests for several names beside busy names.
@Suite(.serialized)
struct SeveralNamesTests {
    /// Starts tasks on new clients of one simulation run, and records their errors.
    private final class Stage: @unchecked Sendable {
        let simulation: Simulation
        var isOver = false
        var errors: [String] = []

        init(_ simulation: Simulation) { self.simulation = simulation }

        func start(_ body: @escaping @Sendable (RedlockClient, SimulatedProcess) async throws -> Void) {
            let client = simulation.makeClient(of: nil, in: simulation.makeProcess())
            simulation.begin(client) { [self] in
                do { try await body(client.redlock, client.process) } catch { errors.append("\(error)") }
                await client.redlock.shutdown()
            }
        }

        func wait(_ nanoseconds: Int64, orUntil isDone: () -> Bool = { false }) {
            simulation.runUntil(simulation.world.now + nanoseconds, orUntil: isDone)
        }
    }

    /// Returns the errors of the tasks that the script has started.
    private func errors(seed: UInt64 = 1, of script: @escaping @Sendable (Stage) -> Void) -> [String] {
        let errors = Shared(["the script has not run"])
        var scenario = Scenario(seed: seed, useCase: .maintenance)
        scenario.clientCount = 0
        scenario.steps = { simulation in
            let stage = Stage(simulation)
            script(stage)
            stage.isOver = true
            stage.wait(600 * .second) { simulation.openTasks == 0 }
            errors.change { $0 = stage.errors + (simulation.openTasks == 0 ? [] : ["a task hangs"]) }
        }
        let violation = Simulation(scenario).run().violation
        return errors.value + (violation.map { ["\($0)"] } ?? [])
    }

    @Test(arguments: [(1, 1), (2, 1), (3, 1), (4, 1), (5, 15), (6, 15), (7, 15), (8, 15)] as [(UInt64, Int64)])
    func overlappingRequestsAreServedBesideBusyNames(seed: UInt64, holdSeconds: Int64) {
        let errors = errors(seed: seed) { stage in
            for (name, milliseconds) in [("a", 1_000), ("b", 1_370), ("c", 1_710)] as [(String, Int64)] {
                let hold = holdSeconds * milliseconds * .millisecond
                for number in Int64(0)..<2 {
                    stage.start { client, process in
                        try await process.sleep(nanoseconds: number * hold / 2)
                        while !stage.isOver {
                            if name == "b", seed.isMultiple(of: 2) {
                                try await client.withLock(name, mode: .shared) { _ in
                                    try await process.sleep(nanoseconds: hold)
                                }
                            } else {
                                try await client.withLock(name) { _ in try await process.sleep(nanoseconds: hold) }
                            }
                        }
                    }
                }
            }
            stage.wait(3 * holdSeconds * .second)
            for names in [["a", "b"], ["b", "c"], ["a", "b", "c"]] {
                stage.start { client, _ in
                    try await client.withLock(names, options: LockOptions(wait: .atMost(.seconds(20 * holdSeconds)))) {
                        _ in
                    }
                }
            }
            stage.wait(21 * holdSeconds * .second) { stage.simulation.openTasks == 6 }
        }
        #expect(errors == [])
    }

    @Test(arguments: [5, 20, 64])
    func aRequestForManyBusyNamesIsServed(count: Int) {
        let errors = errors { stage in
            let names = (0..<count).map { "name-\($0)" }
            for number in 0..<2 * count {
                stage.start { client, process in
                    try await process.sleep(nanoseconds: Int64(number * 137 % 1_000) * .millisecond)
                    while !stage.isOver {
                        try await client.withLock(names[number / 2]) { _ in
                            try await process.sleep(nanoseconds: Int64(1_000 + number) * .millisecond)
                        }
                    }
                }
            }
            stage.wait(2 * .second)
            stage.start { client, _ in
                try await client.withLock(names, options: LockOptions(wait: .atMost(.seconds(20)))) { _ in }
            }
            stage.wait(21 * .second) { stage.simulation.openTasks == 2 * count }
        }
        #expect(errors == [])
    }

    /// Each job takes `db` under its own lock, so a reservation of `db` stops the holders that the waiter needs to end.
    @Test(arguments: [["web", "api", "db"], ["db", "web", "api"], ["web", "db", "api"]], [1, 2] as [Int64])
    func nestedLocksKeepRunningBesideAWaiterForAllNames(names: [String], loopsPerName: Int64) {
        let errors = errors { stage in
            for (number, name) in (0..<loopsPerName).flatMap({ _ in ["web", "api"] }).enumerated() {
                stage.start { client, process in
                    try await process.sleep(nanoseconds: Int64(number) * 450 * .millisecond)
                    while !stage.isOver {
                        try await client.withLock(name) { _ in
                            try await process.sleep(nanoseconds: .second)
                            try await client.withLock("db", options: LockOptions(wait: .atMost(.seconds(3)))) { _ in
                                try await process.sleep(nanoseconds: 100 * .millisecond)
                            }
                        }
                    }
                }
            }
            stage.wait(2 * .second)
            stage.start { client, _ in
                try await client.withLock(names, options: LockOptions(wait: .atMost(.seconds(45)))) { _ in }
            }
            stage.wait(46 * .second) { stage.simulation.openTasks == 2 * Int(loopsPerName) }
        }
        #expect(errors == [])
    }

    /// The waiter for both names waits for `b`, then for `a`, and reserves `b` at 2 s, when it finds that held again.
    private static func reserve(
        on stage: Stage,
        wait: WaitPolicy,
        whileHoldingA body: @escaping @Sendable (RedlockClient, SimulatedProcess) async throws -> Void
    ) {
        stage.start { client, process in
            try await client.withLock("b") { _ in try await process.sleep(nanoseconds: .second) }
            try await process.sleep(nanoseconds: 500 * .millisecond)
            try await client.withLock("b") { _ in try await process.sleep(nanoseconds: 900 * .millisecond) }
        }
        stage.start { client, process in
            try await process.sleep(nanoseconds: 600 * .millisecond)
            try await client.withLock("a") { _ in try await process.sleep(nanoseconds: 1_400 * .millisecond) }
            try await process.sleep(nanoseconds: 200 * .millisecond)
            try await client.withLock("a", options: LockOptions(wait: .never)) { _ in
                try await process.sleep(nanoseconds: 400 * .millisecond)
                guard try await client.tryAcquire("b") == nil else { return stage.errors.append("not reserved") }
                try await body(client, process)
            }
        }
        stage.wait(300 * .millisecond)
        stage.start { client, _ in
            do {
                try await client.withLock(["a", "b"], options: LockOptions(wait: wait)) { _ in }
            } catch let error as RedlockError where error.code == .timedOut && wait != .forever {}
        }
    }

    @Test
    func aLongHolderBlocksTheOtherNameOnlyOnce() {
        let errors = errors { stage in
            Self.reserve(on: stage, wait: .forever) { client, process in
                // The holder of `a` wants `b`, which a permanent reservation would turn into a deadlock.
                try await client.withLock("b", options: LockOptions(wait: .atMost(.seconds(2)))) { _ in }
                for _ in 0..<20 {
                    try await process.sleep(nanoseconds: 3 * .second)
                    try await client.withLock("b", options: LockOptions(wait: .never)) { _ in }
                }
            }
        }
        #expect(errors == [])
    }

    @Test
    func aWaiterThatGivesUpWakesThoseBehindItsReservation() {
        let errors = errors { stage in
            Self.reserve(on: stage, wait: .atMost(.milliseconds(2_700))) { client, _ in
                try await client.withLock("b", options: LockOptions(wait: .atMost(.milliseconds(800)))) { _ in }
            }
        }
        #expect(errors == [])
    }
}
