// SPDX-License-Identifier: Apache-2.0

import Foundation
import NIOCore
import NIOPosix
import Redlock
import RedlockTesting
import TestSupport
import Testing

/// A lock excludes the tasks that its body starts, and loses no outcome.
@Suite(.timeLimit(.minutes(1)))
struct TaskExclusionTests {
    private struct Declined: Error {}

    @Test
    func aStartedTaskDoesNotReenter() async throws {
        let client = try await InMemoryLocks().makeClient()
        let count = Shared(0)
        @Sendable func add(starting taskCount: Int) async throws -> [Task<Void, any Error>] {
            try await client.withLock("a", options: LockOptions(isReentrant: true)) { _ in
                let tasks = (0..<taskCount).map { _ in Task<Void, any Error> { _ = try await add(starting: 0) } }
                let old = count.value
                try await Task.sleep(for: .milliseconds(5))
                count.change { $0 = old + 1 }
                return tasks
            }
        }
        for task in try await add(starting: 10) { try await task.value }
        #expect(count.value == 11)
    }

    /// Each task takes its first lock, and its second once all have their first; returns their errors.
    private func errors(of pairs: [(String, String)], sharesFirst: Bool = false, sharesSecond: Bool = false)
        async throws
        -> [RedlockError]
    {
        let client = try await InMemoryLocks().makeClient()
        let holderCount = Shared(0)
        @Sendable func lock(_ name: String, isShared: Bool, _ body: @Sendable () async throws -> Void) async throws {
            if isShared { return try await client.withLock(name, mode: .shared) { _ in try await body() } }
            try await client.withLock(name) { _ in try await body() }
        }
        let tasks = pairs.map { first, second in
            Task<Void, any Error> {
                try await lock(first, isShared: sharesFirst) {
                    holderCount.change { $0 += 1 }
                    try await eventually { holderCount.value == pairs.count }
                    try await lock(second, isShared: sharesSecond) {}
                }
            }
        }
        var errors: [RedlockError] = []
        for task in tasks {
            do { try await task.value } catch let error as RedlockError { errors.append(error) }
        }
        return errors
    }

    @Test(arguments: [2, 3, 5], [false, true])
    func oneTaskOfACycleGetsAnErrorWithAllNames(length: Int, sharesFirst: Bool) async throws {
        let names = (0..<length).map { "n\($0)" }
        let pairs = Array(zip(names, names.dropFirst() + [names[0]]))
        let found = try await errors(of: pairs, sharesFirst: sharesFirst)
        #expect(found.map { $0.code } == [.deadlock])
        for name in names { #expect(found.first?.message.contains("\"\(name)\"") == true) }
    }

    /// Advances the time until the condition holds.
    private func advance(_ locks: InMemoryLocks, until isDone: () -> Bool) async throws {
        try await eventually {
            await locks.advance(by: .seconds(1))
            return isDone()
        }
    }

    @Test(arguments: [false, true], [false, true])
    func crossedLeasesFromAcquireGetOneError(firstHasBody: Bool, waitsInBody: Bool) async throws {
        let locks = try await InMemoryLocks()
        let client = locks.makeClient()
        let (holderCount, outcomes) = (Shared(0), Shared<[RedlockError.Code?]>([]))
        @Sendable func request(_ name: String) async throws {
            holderCount.change { $0 += 1 }
            try await eventually { holderCount.value == 2 }
            guard waitsInBody else { return try await client.acquire(name).release() }
            try await client.withLock("outside \(name)") { _ in try await client.withLock(name) { _ in } }
        }
        let tasks = [("a", "b", firstHasBody), ("b", "a", false)].map { own, other, hasBody in
            Task {
                let lease = hasBody ? nil : try await client.acquire(own)
                do {
                    try await hasBody ? client.withLock(own) { _ in try await request(other) } : request(other)
                    outcomes.change { $0.append(nil) }
                } catch let error as RedlockError {
                    outcomes.change { $0.append(error.code) }
                }
                await lease?.release()
            }
        }
        defer { for task in tasks { task.cancel() } }
        try await advance(locks) { outcomes.value.count == 2 }
        #expect(Set(outcomes.value) == [.deadlock, nil])
    }

    @Test
    func aLeaseThatItsTaskHasPassedOnIsNoDeadlock() async throws {
        let locks = try await InMemoryLocks()
        let client = locks.makeClient()
        // One task has ended, and the other waits for the lease that it has passed on.
        let stored = try await Task { try await client.acquire("a") }.value
        let (passed, holderCount) = (Shared<Lease<Fenced>?>(nil), Shared(0))
        let dispatcher = Task {
            let lease = try await client.acquire("c")
            passed.change { $0 = lease }
            try await client.acquire("c").release()
        }
        let holder = Task {
            try await client.withLock("b") { _ in
                holderCount.change { $0 += 1 }
                try await client.withLock("a") { _ in }
            }
        }
        try await eventually { holderCount.value == 1 && passed.value != nil }
        let waiters = (0..<20).map { _ in Task { try await client.withLock("b") { _ in } } }
        for _ in 0..<40 { await locks.advance(by: .seconds(1)) }
        await stored.release()
        await passed.value?.release()
        for task in [dispatcher, holder] + waiters { try await task.value }
    }

    @Test
    func chainsAndCrossedReadersAreNoDeadlock() async throws {
        let ofChain = try await errors(of: [("a", "b"), ("b", "c"), ("c", "d")])
        let ofReaders = try await errors(of: [("a", "b"), ("b", "a")], sharesFirst: true, sharesSecond: true)
        #expect(ofChain.isEmpty && ofReaders.isEmpty)
    }

    @Test
    func aTaskThatTheBodyDoesNotAwaitGetsTheLockAfterIt() async throws {
        let client = try await InMemoryLocks().makeClient()

        let (task, token) = try await client.withLock("a") { lease in
            let task = Task { try await client.withLock("a") { $0.fencingToken } }
            try await Task.sleep(for: .milliseconds(50))
            return (task, lease.fencingToken)
        }
        #expect(try await task.value > token)
    }

    @Test
    func aChildThatWouldDeadlockGetsAnError() async throws {
        let client = try await InMemoryLocks().makeClient()
        let error = await #expect(throws: RedlockError.self) {
            try await client.withLock("a") { _ in
                async let child: Void = client.withLock("a", wait: .milliseconds(200)) { _ in }
                try await child
            }
        }
        #expect(error?.code == .heldByTask)
    }

    @Test @MainActor
    func aBodyStaysOnTheCallersActor() async throws {
        nonisolated(nonsending) func work(_ client: RedlockClient) async throws {
            try await client.withLock("a") { _ in MainActor.assertIsolated() }
            try await client.withLock("a", mode: .shared) { _ in MainActor.assertIsolated() }
            try await client.withLock(["a", "b"]) { _ in MainActor.assertIsolated() }
            try await client.withSlot(of: "a", limit: 2) { _ in MainActor.assertIsolated() }
            #expect(try await client.withLockIfAvailable("a") { _ in MainActor.assertIsolated() } != nil)
        }
        try await work(InMemoryLocks().makeClient())
    }

    @Test
    func anActorWhoseExecutorForwardsItsJobsCanLock() async throws {
        final class Forwarder: SerialExecutor {
            let target = MultiThreadedEventLoopGroup.singleton.next().executor
            func enqueue(_ job: consuming ExecutorJob) { target.enqueue(job) }
        }
        actor Ledger {
            private let executor = Forwarder()
            private(set) var entries = 0
            nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }
            func post(_ client: RedlockClient) async throws { try await client.withLock("a") { _ in entries += 1 } }
        }
        let ledger = Ledger()
        try await ledger.post(InMemoryLocks().makeClient())
        #expect(await ledger.entries == 1)
    }

    @Test
    func aLossCarriesTheErrorOfTheBody() async throws {
        let locks = try await InMemoryLocks()
        let error = await #expect(throws: RedlockError.self) {
            try await locks.makeClient().withLock("a") { _ in
                await locks.loseLease(on: "a")
                throw Declined()
            }
        }
        #expect(error?.code == .lost && error?.underlyingError is Declined)
        #expect(error?.localizedDescription == error?.description)
    }

    @Test
    func aLeaseLastsAsLongAsItsOwnerUnlessItIsManual() async throws {
        let locks = try await InMemoryLocks()
        let mine = locks.makeClient()
        let theirs = locks.makeClient()
        let kept = try await mine.acquire("kept")
        let manual = try await mine.acquire("manual", renewal: .manual)
        _ = try await mine.acquire("dropped")
        #expect(try await theirs.tryAcquire("dropped") == nil)
        await locks.advance(by: .seconds(15))
        #expect(try await theirs.tryAcquire("kept") == nil)
        for name in ["manual", "dropped"] { #expect(try await theirs.tryAcquire(name) != nil) }
        await kept.release()
        await manual.release()
        #expect(kept.releaseOutcome == .released && manual.releaseOutcome == .expired)
    }

    @Test
    func aCancelledWatcherEndsAndTheOthersStay() async throws {
        let locks = try await InMemoryLocks()
        let lease = try await locks.makeClient().acquire("a", renewal: .automatic)
        let other = Task { await lease.ended() }
        let watcher = Task { await lease.ended() }
        await Task.yield()
        watcher.cancel()
        #expect(await watcher.value == false)
        #expect(lease.isValid)
        await locks.loseLease(on: "a")
        #expect(await other.value)
    }

    @Test
    func aHeldLockGivesNilButATimeoutInTheBodyThrows() async throws {
        let locks = try await InMemoryLocks()
        let (mine, theirs) = (locks.makeClient(), try await locks.makeClient().acquire("a"))
        #expect(try await mine.withLockIfAvailable("a") { _ in 1 } == nil)
        await #expect(throws: RedlockError.self) {
            try await mine.withLockIfAvailable("b") { _ in try await mine.withLock("a", wait: .never) { _ in } }
        }
        await theirs.release()
        #expect(try await mine.withLockIfAvailable("a") { _ in 1 } == 1)
    }
}
