// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import LocalRedis
import Logging
import MicroservicesCoordination
import MutationSwitch
import Redlock
import TestSupport
import Testing

/// The code of the error that the body throws; nil if it throws none.
func errorCode(_ body: () async throws -> Any) async throws -> SagaError.Code? {
    do { _ = try await body() } catch let error as SagaError { return error.code }
    return nil
}

/// Runs a control.
///
/// The tests of this target run one after the other.
func withMistake<Value>(_ mistake: PlantedBug?, _ body: () async throws -> Value) async rethrows -> Value {
    plantedBug = mistake
    defer { plantedBug = nil }
    return try await body()
}

extension PlantedBug {
    /// The arguments of a test: no mutant, and this mutant as the control where it exists.
    var withControl: [PlantedBug?] { isMutatedCopy ? [nil, self] : [nil] }
}

extension SagaID {
    init(age: Duration) { self.init(at: UnixTime(Date()) - age) }

    func call(
        _ operation: SagaCall.Operation = .action,
        step: String = "step",
        shard: String = "shard",
        token: Int64 = 1
    ) -> SagaCall {
        SagaCall(
            saga: self,
            step: step,
            operation: operation,
            shard: shard,
            fencingToken: FencingToken(rawValue: token),
            deadline: Date() + 60
        )
    }
}

/// Keeps tasks waiting until a test opens it, whether they are cancelled or not.
struct Gate: Sendable {
    private let state = Shared((isOpen: false, arrivals: 0))

    var arrivals: Int { state.value.arrivals }

    func pass() async {
        state.change { $0.arrivals += 1 }
        while !state.value.isOpen { await sleepEvenIfCancelled() }
    }

    func open() { state.change { $0.isOpen = true } }

    func awaitArrivals(_ count: Int = 1) async throws {
        try await eventually("tasks come to the gate") { arrivals >= count }
    }
}

extension SagaAction {
    static var nothing: SagaAction { .call("nothing") { _ in } }
    static var refusing: SagaAction { .call("refusing") { _ -> Int in throw SagaFailure.abort(reason: "no") } }
    static func waiting(at gate: Gate) -> SagaAction { .call("gate") { _ in await gate.pass() } }
}

/// A definition with few shards and short pauses.
func quickSaga(
    named name: String = "test",
    version: Int = 1,
    shards: Int = 2,
    attempts: Int = 3,
    _ stages: [SagaStage<Int>]
) throws -> SagaDefinition<Int> {
    let policy = SagaRetryPolicy(firstPause: .milliseconds(5), longestPause: .milliseconds(100), attempts: attempts)
    return try SagaDefinition(name, version: version, shards: shards, retryPolicy: policy, stages: stages)
}

/// A participant with one number in its database.
struct Account: Sendable {
    let barrier: SagaBarrier

    @Sendable static func prepare(_ transaction: any SQLTransaction) throws {
        try transaction.run("CREATE TABLE account AS SELECT 0 AS cents")
    }

    /// - Returns: the new balance.
    @discardableResult
    static func add(_ cents: Int, in transaction: any SQLTransaction) throws -> Int {
        try transaction.rows("UPDATE account SET cents = cents + \(cents) RETURNING cents")[0].get("cents")
    }

    var cents: Int {
        get async throws {
            try await barrier.database.read { try $0.rows("SELECT cents FROM account")[0].get("cents") }
        }
    }

    func adding(_ factor: Int) -> SagaAction<Int> {
        .transaction(in: barrier) { try Self.add(factor * $0.input, in: $1) }
    }

    func step(_ name: String, _ factor: Int = 1) -> SagaStage<Int> {
        .step(name, adding(factor), compensation: adding(-factor))
    }

    /// An action adds one, and a compensation takes it away.
    @discardableResult
    func run(_ call: SagaCall) async throws -> BarrierOutcome {
        if call.operation == .compensation { return try await barrier.compensate(call) { try Self.add(-1, in: $0) } }
        return try await barrier.run(call) { try Self.add(1, in: $0) }
    }
}

#if SQLite && PostgreSQL

    enum Store: CaseIterable {
        case sqlite, postgreSQL

        func withAccount(_ body: (Account) async throws -> Void) async throws {
            func run(_ database: any SQLDatabase) async throws {
                try await database.write(Account.prepare)
                try await body(Account(barrier: SagaBarrier(database)))
            }
            if self == .sqlite { return try await run(SQLiteDatabase.inMemory()) }
            try await withPostgreSQL { server in
                var configuration = PostgreSQLDatabase.Configuration()
                configuration.maximumConnections = 12
                try await run(PostgreSQLDatabase(server.url, configuration: configuration))
            }
        }

        func withSite(_ body: (SagaSite) async throws -> Void) async throws {
            try await withAccount { account in
                try await withLocalRedis(nodes: 1) { redis in
                    try await RedlockClient.enrolNewSet(nodes: redis.urls)
                    let site = SagaSite(
                        log: try await SagaLog(account.barrier.database),
                        account: account,
                        redis: redis
                    )
                    let outcome: Result<Void, any Error>
                    do { outcome = .success(try await body(site)) } catch { outcome = .failure(error) }
                    for process in site.processes.value { await process.stop() }
                    try outcome.get()
                }
            }
        }
    }

    /// A log, a participant and a lock server.
    struct SagaSite: Sendable {
        struct Process: Sendable {
            let coordinator: SagaCoordinator
            let redlock: RedlockClient
            let task: Task<Void, any Error>

            /// Ends it without waiting for its calls.
            func stop() async {
                task.cancel()
                _ = await task.result
                await redlock.shutdown()
            }
        }

        let log: SagaLog
        let account: Account
        let redis: LocalRedisSet
        fileprivate let processes = Shared<[Process]>([])

        var database: any SQLDatabase { account.barrier.database }

        /// Starts a coordinator, with a client of its own.
        @discardableResult
        func coordinate(
            _ definitions: any SagaDefining...,
            as name: String = "first",
            nodes: [String]? = nil,
            log: SagaLog? = nil,
            adjust: (inout SagaCoordinator.Configuration) -> Void = { _ in }
        ) async throws -> Process {
            var locks = RedlockConfiguration()
            // Other tests keep the machine busy.
            (locks.label, locks.nodeTimeout) = (name, .milliseconds(200))
            let redlock = try RedlockClient(nodes: nodes ?? redis.urls, configuration: locks)
            var configuration = SagaCoordinator.Configuration()
            configuration.lockTTL = .seconds(2)
            adjust(&configuration)
            let coordinator = try await SagaCoordinator(
                log ?? self.log,
                redlock: redlock,
                definitions: definitions,
                configuration: configuration
            )
            let process = Process(
                coordinator: coordinator,
                redlock: redlock,
                task: Task { try await coordinator.run() }
            )
            processes.change { $0.append(process) }
            return process
        }

        func start(
            _ definition: SagaDefinition<Int>,
            _ input: Int = 1,
            deadline: Duration = .seconds(600)
        ) async throws -> SagaID {
            let id = SagaID()
            try await log.start(definition, id: id, input, deadline: deadline)
            return id
        }

        /// Waits for the result of a saga.
        func end(of id: SagaID) async throws -> SagaState {
            switch try await log.result(of: id) {
            case .completed: .completed
            case .compensated: .compensated
            case .stuck: .stuck
            }
        }

        func events(of id: SagaID) async throws -> [SagaEvent.Kind] { try await log.timeline(of: id).map(\.event.kind) }
    }

#endif
