// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import LeaderElection
import Logging
import MicroservicesCoordination
import Redlock
import ResourceAllocation
import TaskScheduling

/// Leads, runs a task, cleans a unit and coordinates sagas; each saga with the input 0 blocks a thread for good.
///
/// With the argument `computing`, it only leads, through a backlog of 5 ms tasks; with `blocking`, through blocked ones; with
/// `elsewhere`, from another executor, after the backlog has begun; with `rejoining`, twice from another executor, around a
/// freeze; with `standby`, after a freeze in the queue. The suffix `OnActors` puts the tasks into the mailboxes of one actor
/// per thread.
@main
struct FrozenService {
    static func main() async throws {
        #if SQLite
            // It ends with the test.
            Thread.detachNewThread {
                _ = readLine()
                _exit(0)
            }
            let (ttl, logger) = (
                Duration.seconds(3), Logger(label: "frozen") { StreamLogHandler.standardOutput(label: $0) }
            )
            let redlock = try RedlockClient(
                nodes: [CommandLine.arguments[1]],
                configuration: .init(nodeTimeout: ttl / 10, label: "frozen")
            )
            let database = try await SQLiteDatabase(path: CommandLine.arguments[2])
            @Sendable func idle() async throws { try await Task.sleep(for: .seconds(3_600)) }
            @Sendable func block() { while true { sleep(60) } }

            let elector = try LeaderElector(
                redlock,
                name: "leader",
                identity: "frozen",
                configuration: .init(leaseDuration: ttl, renewDeadline: ttl * 0.9, retryPeriod: ttl / 10)
            )
            if let kind = CommandLine.arguments.dropFirst(3).first {
                if kind == "rejoining" {
                    try await withTaskExecutorPreference(redlock.taskExecutor) {
                        try? await elector.withLeadership { _ in
                            Task.detached { await work("blocking") }
                            try await idle()
                        }
                        try await elector.withLeadership { term in
                            let start = ContinuousClock.now
                            await Task.detached {}.value
                            if .now - start > ttl / 3 { print("the term \(term.number) began during the freeze") }
                        }
                    }
                    return
                }
                if kind == "standby" {
                    let rival = try RedlockClient(
                        nodes: [CommandLine.arguments[1]],
                        configuration: .init(nodeTimeout: ttl / 10)
                    )
                    let lease = try await rival.acquire("leader", renewal: .automatic)
                    async let term: Void = elector.withLeadership { _ in }
                    try await withTaskExecutorPreference(rival.taskExecutor) {
                        try await Task.sleep(for: .milliseconds(500))
                        Task.detached { await work("blocking") }
                        usleep(2_500_000)
                        await lease.release()
                        usleep(500_000)
                        if try await rival.inspect("leader").holder != nil { print("a frozen standby has won") }
                    }
                    return try await term
                }
                if kind == "elsewhere" {
                    Task.detached { await work("computing") }
                    try await withTaskExecutorPreference(redlock.taskExecutor) {
                        try await Task.sleep(for: .milliseconds(300))
                        try await elector.withLeadership { _ in try await Task.sleep(for: ttl * 1.5) }
                    }
                    return
                }
                do { try await elector.withLeadership { _ in await work(kind) } } catch { print(error) }
                return
            }
            let scheduler = try TaskScheduler(
                redlock,
                name: "jobs",
                ledger: .inMemory(),
                worker: "frozen",
                configuration: .init(lockTTL: ttl, stallTimeout: .seconds(1))
            )
            try scheduler.add(
                ScheduledTask("job", schedule: .every(.seconds(1))) { _ in try await idle() }
            )
            let pool = try await ResourcePool("lab", in: database, redlock: redlock, configuration: .init(lockTTL: ttl))
            _ = try await pool.define([UnitDefinition("board", kind: "board", protectedBy: .isolation)])
            var cleaner = pool.cleaner(for: "board") { _ in await Task { try? await idle() }.value }
            cleaner.stallTimeout = .seconds(1)
            let definition = try SagaDefinition<Int>(
                "test",
                version: 1,
                stages: [.retriable("a", .call("a") { if $0.input == 0 { block() } })]
            )
            let coordinator = try await SagaCoordinator(
                SagaLog(database),
                redlock: redlock,
                definitions: [definition],
                configuration: .init(lockTTL: ttl, concurrency: 4_096),
                logger: logger
            )

            try await withThrowingDiscardingTaskGroup { [cleaner] group in
                group.addTask { try await redlock.withLock("plain", ttl: ttl) { _ in try await idle() } }
                group.addTask { try await elector.run { _ in try await idle() } }
                group.addTask { try await scheduler.run() }
                group.addTask { try await cleaner.run() }
                group.addTask { try? await pool.withClaim(UnitRequest("board")) { _ in throw CancellationError() } }
                group.addTask { try await coordinator.run() }
            }
        #endif
    }

    /// Occupies the whole pool for two leases.
    private static func work(_ kind: String) async {
        // Light activity outside the pool is no progress.
        Task.detached(priority: .background) {
            while (try? await Task.sleep(for: .milliseconds(50))) != nil {
                DispatchQueue.global().async { usleep(100) }
            }
        }
        let end = ContinuousClock.now + .seconds(6)
        @Sendable func item() {
            let until = kind == "blocking" ? end : min(end, .now + .milliseconds(5))
            while .now < until { if kind == "blocking" { usleep(50_000) } }
        }
        await withDiscardingTaskGroup { group in
            if kind.hasSuffix("OnActors") {
                for _ in 0..<sysconf(Int32(_SC_NPROCESSORS_CONF)) {
                    group.addTask { await Mailbox().drain(item, until: end) }
                }
                return
            }
            for _ in 0..<1_200 * sysconf(Int32(_SC_NPROCESSORS_CONF)) { group.addTask { item() } }
        }
    }
}

private actor Mailbox {
    /// Each item submits the next through a short task, so that the items reuse one address.
    func drain(_ item: @escaping @Sendable () -> Void, until end: ContinuousClock.Instant) async {
        await withCheckedContinuation { submit(item, until: end, $0) }
    }

    private func submit(
        _ item: @escaping @Sendable () -> Void,
        until end: ContinuousClock.Instant,
        _ done: CheckedContinuation<Void, Never>
    ) {
        guard .now < end else { return done.resume() }
        Task { [self] in
            assertIsolated()
            item()
            Task { self.submit(item, until: end, done) }
        }
    }
}
