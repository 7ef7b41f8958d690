// SPDX-License-Identifier: Apache-2.0

import LeaderElection
import LocalRedis
import Logging
import Redlock
import RedlockTesting
import Synchronization
import TestSupport

extension ElectionConfiguration {
    /// Short, so that a test does not wait for long.
    static var quick: ElectionConfiguration {
        var configuration = ElectionConfiguration()
        configuration.leaseDuration = .seconds(3)
        configuration.renewDeadline = .seconds(2)
        configuration.retryPeriod = .milliseconds(50)
        return configuration
    }
}

/// What differs from one candidate of a test to the other.
struct CandidatePlan {
    var priority = 0
    var isEligible: (@Sendable () async -> Bool)?
}

/// Candidates of one election, each with a client of its own, on five servers.
func withCandidates(
    _ count: Int,
    configuration: ElectionConfiguration = .quick,
    locks: RedlockConfiguration = RedlockConfiguration(),
    logger: Logger? = nil,
    plan: (Int) -> CandidatePlan = { _ in CandidatePlan() },
    _ body: ([LeaderElector], LocalRedisSet) async throws -> Void
) async throws {
    try await withLocalRedis(nodes: 5) { redis in
        try await RedlockClient.enrolNewSet(nodes: redis.urls)
        let clients = try (0..<count).map { _ in try RedlockClient(nodes: redis.urls, configuration: locks) }
        let electors = try clients.enumerated().map { index, client in
            let plan = plan(index)
            return try LeaderElector(
                client,
                name: "scheduler",
                identity: "candidate \(index)",
                metadata: "port \(8_000 + index)",
                priority: plan.priority,
                configuration: configuration,
                logger: logger,
                isEligible: plan.isEligible
            )
        }
        try await body(electors, redis)
        for client in clients { await client.shutdown() }
    }
}

/// Has candidates campaign, and each leader do nothing for a while.
func campaign(
    _ electors: [LeaderElector],
    leadingFor duration: Duration = .seconds(60),
    noting book: TermBook,
    in group: inout ThrowingTaskGroup<Void, any Error>
) {
    for elector in electors {
        group.addTask { try await elector.run { try await book.hold($0, for: duration) } }
    }
}

/// Has a candidate lead for one term, so that it cannot win again before its successor has rejoined the queue.
func leadOnce(_ elector: LeaderElector, noting book: TermBook, in group: inout ThrowingTaskGroup<Void, any Error>) {
    group.addTask { try await elector.withLeadership { try await book.hold($0, for: .seconds(60)) } }
}

extension LeaderElector {
    var isLeading: Bool { if case .leading = status { true } else { false } }
    var isFollowing: Bool { if case .following = status { true } else { false } }
}

/// Who led, and how many at a time.
final class TermBook: Sendable {
    private struct State {
        var terms: [(number: FencingToken, identity: String)] = []
        var leadingCount = 0
        var mostAtATime = 0
    }

    private let state = Mutex(State())

    var terms: [(number: FencingToken, identity: String)] { state.withLock(\.terms) }
    var mostAtATime: Int { state.withLock(\.mostAtATime) }

    func begin(_ term: Term) {
        state.withLock { state in
            state.terms.append((term.number, term.leader.identity))
            state.leadingCount += 1
            state.mostAtATime = max(state.mostAtATime, state.leadingCount)
        }
    }

    func end() {
        state.withLock { $0.leadingCount -= 1 }
    }

    /// Records a term whose leader does nothing for the duration.
    func hold(_ term: Term, for duration: Duration) async throws {
        begin(term)
        defer { end() }
        try await Task.sleep(for: duration)
    }
}

/// What was logged: the level and the message of each line.
final class LogLines: Sendable {
    private let state = Mutex<[String]>([])

    var lines: [String] { state.withLock { $0 } }

    var logger: Logger {
        Logger(label: "election", factory: { _ in Handler(log: self) })
    }

    private struct Handler: LogHandler {
        let log: LogLines
        var metadata: Logger.Metadata = [:]
        var logLevel: Logger.Level = .trace

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) {
            log.state.withLock { $0.append("\(event.level) \(event.message)") }
        }
    }
}

/// Runs the body with one proxy for each server.
func withProxies(of redis: LocalRedisSet, _ body: ([FaultProxy]) async throws -> Void) async throws {
    var proxies: [FaultProxy] = []
    for server in redis.servers { proxies.append(try await FaultProxy.start(target: .init(port: server.port))) }
    let outcome: Result<Void, any Error>
    do { outcome = .success(try await body(proxies)) } catch { outcome = .failure(error) }
    for proxy in proxies { await proxy.stop() }
    try outcome.get()
}
