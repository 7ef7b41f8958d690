// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import Logging
import NIOCore
import NIOPosix
import Redlock
import ServiceLifecycle
import TestSupport
import Testing
import UnixSignals

/// The examples of "Hold, extend and release a lock".
@Suite(.serialized)
struct UsingLocksExamples {
    @Test
    func runsAPieceOfCode() async throws {
        try await LockExamples.withClient { redlock in
            let options = LockOptions(ttl: .seconds(20), wait: .atMost(.seconds(5)), maximumHold: .seconds(600))
            try await redlock.withLock("invoices/42", options: options) { lease in
                try await sendInvoice()  // renewed meanwhile
                try lease.requireValid(for: .seconds(2))  // throws unless more than two seconds are left
                try await markAsSent(under: lease.fencingToken)
            }
            try await redlock.withLock("invoices/42") { lease in try await finishInvoice(under: lease) }
        }
    }

    func finishInvoice(under lease: Lease<Fenced>) async throws {
        try lease.requireValid(for: .seconds(2))
        try await markAsSent(under: lease.fencingToken)
    }

    @Test
    func stopsItsOwnWorkAtALoss() async throws {
        try await LockExamples.withClient { redlock in
            @Sendable func sendInvoice() async throws {
                _ = try await redlock.releaseByForce(redlock.inspect("invoices/42"), immediately: true)
                try await Task.sleep(for: .seconds(120))
            }
            await #expect(throws: CancellationError.self) {
                let lease = try await redlock.acquire("invoices/42", renewal: .automatic)
                let work = Task { try await sendInvoice() }
                Task { if await lease.ended() { work.cancel() } }
                let result = await work.result
                await lease.release()
                try result.get()
            }
        }
    }

    @Test
    func extendsWithEachChunk() async throws {
        try await LockExamples.withClient { redlock in
            let chunks = Chunks()
            func nextChunk() async throws -> String? { await chunks.next() }
            let lease = try await redlock.acquire("invoices/42", options: LockOptions(ttl: .seconds(30)))
            do {
                while let chunk = try await nextChunk() {
                    try await lease.extend()  // throws `lost`, or `quorumUnavailable`: then valid as long as it was
                    try await store(chunk)
                }
            } catch {
                await lease.release()
                throw error
            }
            await lease.release()
        }
    }

    @Test
    func looksAtTheOutcomeOfTheRelease() async throws {
        try await LockExamples.withClient { redlock in
            let lease = try await redlock.withLock("invoices/42") { lease in
                try await sendInvoice()
                return lease
            }
            if case .unconfirmed(let release) = lease.releaseOutcome { print(release) }
            #expect(lease.releaseOutcome != nil)
        }
    }

    @Test
    func runsUnderTheOuterLease() async throws {
        try await LockExamples.withClient { redlock in
            try await redlock.withLock("invoices/42") { outer in
                try await redlock.withLock("invoices/42", options: LockOptions(isReentrant: true)) { inner in
                    print(inner.fencingToken == outer.fencingToken)  // true
                    // hide
                    #expect(inner.fencingToken == outer.fencingToken)
                    // show
                }
            }
        }
    }

    @Test
    func keepsTheLockForAMinimumHold() async throws {
        try await LockExamples.withClient { redlock in
            let once = LockOptions(wait: .never, minimumHold: .seconds(30))
            do {
                try await redlock.withLock("invoices/42", options: once) { _ in try await sendInvoice() }
            } catch let error as RedlockError where error.code == .timedOut {
                print("another host does it, or did it just now")
            }
            #expect(try await redlock.tryAcquire("invoices/42") == nil)
        }
    }

    @Test
    func givesALeaseToAnotherProcess() async throws {
        try await LockExamples.withClient { redlock in
            let lease = try await redlock.acquire("invoices/42", options: LockOptions(ttl: .seconds(30)))
            let secret = lease.ownerToken.secretText
            await lease.detach()  // this client neither renews nor releases it any more

            // In the process that was given the secret:
            guard let token = OwnerToken(secretText: secret) else { return }
            let validity = try await redlock.extend("invoices/42", ownerToken: token, ttl: .seconds(30))
            print("valid for another \(validity)")
            let wasHeld = try await redlock.release("invoices/42", ownerToken: token)
            print(wasHeld ? "released" : "it had ended already")
            #expect(wasHeld)
        }
    }

    @Test
    func runsOnTheEventLoop() async throws {
        try await withLocalRedis(nodes: 1) { servers in
            try await RedlockClient.enrolNewSet(nodes: servers.urls)
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            let redlock = try RedlockClient(nodes: servers.urls, eventLoopGroup: loop)
            let wasOnLoop = Shared(false)
            @Sendable func print(_ token: FencingToken) { wasOnLoop.change { $0 = loop.inEventLoop } }
            try await withTaskExecutorPreference(redlock.taskExecutor) {
                try await redlock.withLock("invoices/42") { lease in print(lease.fencingToken) }
            }
            #expect(wasOnLoop.value)
            try await redlock.withLock("invoices/42") { lease in print(lease.fencingToken) }
            #expect(!wasOnLoop.value)
            await redlock.shutdown()
        }
    }

    @Test
    func takesALockAway() async throws {
        try await LockExamples.withClient { redlock in
            let lease = try await redlock.acquire(
                "invoices/42",
                options: LockOptions(ttl: .seconds(2), label: "worker-7")
            )
            let status = try await redlock.inspect("invoices/42")
            print(status)
            if status.holder?.label == "worker-7" {
                let wasHeld = try await redlock.releaseByForce(status)
                print(wasHeld ? "taken away" : "it had ended already")
            }
            #expect(try await redlock.inspect("invoices/42").isHeld == false)
            await lease.release()
        }
    }

    /// Compiled, not run: it needs a signal to end.
    private func runsAsAService(nodes: [String]) async throws {
        let logger = Logger(label: "invoices")
        let redlock = try RedlockClient(nodes: nodes, logger: logger)
        let group = ServiceGroup(services: [redlock], gracefulShutdownSignals: [.sigterm], logger: logger)
        try await group.run()
    }
}

/// What `nextChunk` takes from.
private actor Chunks {
    private var rest = ["first", "second"]

    func next() -> String? { rest.popLast() }
}

private func sendInvoice() async throws {
    try await Task.sleep(for: .milliseconds(5))
}

private func markAsSent(under token: FencingToken) async throws {
    #expect(token.rawValue > 0)
}

private func store(_ chunk: String) async throws {
    #expect(!chunk.isEmpty)
}
