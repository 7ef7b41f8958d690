// SPDX-License-Identifier: Apache-2.0

#if SQLite && Hummingbird && AsyncHTTPClient

    import AsyncHTTPClient
    import FencedStorage
    import Hummingbird
    import InMemoryTracing
    import LocalRedis
    import MetricsTestKit
    import MicroservicesCoordination
    import Redlock
    import SagaHTTP
    import ServiceSupport
    import TestSupport
    import Testing
    import Tracing

    /// What operators see of sagas.
    extension ObservabilityTests {
        /// A client that traces by itself, and a client that was made before there was a tracer.
        private static let httpClients = ([tracer, NoOpTracer()] as [any Tracer]).map { tracer in
            var configuration = HTTPClient.Configuration()
            configuration.tracing.tracer = tracer
            return HTTPClient(configuration: configuration)
        }

        @Test("Each saga has one trace, from its start to its participants; calls, results and orphans are counted")
        func tracesAndCountsSagas() async throws {
            let (metrics, tracer) = (Self.metrics, Self.tracer)
            let (log, barrier) = try await (SagaLog(SQLiteDatabase.inMemory()), SagaBarrier(SQLiteDatabase.inMemory()))
            let router = Router()
            router.add(middleware: SagaMiddleware())
            router.post("step") { request, _ in try await barrier.run(request.sagaCall) { _ in } }
            let ids = [SagaID(), SagaID()]
            try await withService(router) { url in
                try await withLocalRedis(nodes: 1) { redis in
                    try await RedlockClient.enrolNewSet(nodes: redis.urls)
                    let redlock = try RedlockClient(nodes: redis.urls)
                    let stages: [SagaStage<Int>] = try zip(["a", "b"], Self.httpClients).map {
                        .retriable($0, .post("step", to: try HTTPParticipant(name: "traced", url: url, client: $1)))
                    }
                    let definition = try SagaDefinition("traced", version: 2, shards: 1, stages: stages)
                    try await log.start(SagaDefinition("traced", version: 1, stages: stages), id: SagaID(), 1)
                    for id in ids { try await log.start(definition, id: id, 1) }
                    let coordinator = try await SagaCoordinator(log, redlock: redlock, definitions: [definition])
                    async let coordinating: Void = coordinator.run()
                    for id in ids { _ = try await log.result(of: id) }
                    try await eventually {
                        (try? metrics.expectGauge("redlock_saga_orphaned", [("definition", "traced@1")]))?.lastValue
                            == 1
                    }
                    coordinator.drain()
                    try await coordinating
                    await redlock.shutdown()
                }
            }
            let traces = ids.map { id in
                tracer.finishedSpans.filter { $0.attributes.get("redlock.saga.id") == .string("\(id)") }.map(\.traceID)
            }
            #expect(traces.map(\.count) == [5, 5] && traces.map { Set($0).count } == [1, 1] && traces[0] != traces[1])
            let call = [("participant", "traced"), ("operation", "retriableAction"), ("outcome", "performed")]
            #expect(try metrics.expectTimer("redlock_saga_call_seconds", call).values.count == 4)
            #expect(
                try metrics.expectCounter(
                    "redlock_saga_results",
                    [("definition", "traced@2"), ("outcome", "completed")]
                ).totalValue == 2
            )
        }
    }

#endif
