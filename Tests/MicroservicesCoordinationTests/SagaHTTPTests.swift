// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL && Hummingbird && AsyncHTTPClient

    import FencedStorage
    import HTTPTypes
    import Hummingbird
    import MicroservicesCoordination
    import SagaHTTP
    import ServiceSupport
    import TestSupport
    import Testing

    /// A coordinator and a participant with HTTP between them.
    @Suite(.timeLimit(.minutes(3)))
    struct SagaHTTPTests {
        private static func routes(_ account: Account) -> Router<BasicRequestContext> {
            @Sendable func forged(_ body: String) throws -> Response {
                Response(
                    status: .ok,
                    headers: [try #require(HTTPField.Name("Saga-Result")): "performed"],
                    body: .init(byteBuffer: .init(string: body))
                )
            }
            let router = Router()
            router.add(middleware: SagaMiddleware())
            router.post("book") { request, _ in try await account.run(request.sagaCall) }
            router.post("refuse") { _, _ -> String in throw SagaFailure.abort(reason: "sold out") }
            router.delete("later") { request, _ -> String in
                throw SagaFailure.retry(after: .milliseconds(1_500), reason: request.headers[.authorization] ?? "")
            }
            router.post("unguarded") { _, _ in
                "\(try await account.barrier.database.write { try Account.add(1, in: $0) })"
            }
            router.post("lost") { _, _ -> String in throw SagaError(.markLost, "taken") }
            router.post("unreadable") { _, _ -> String in throw SagaError(.undecodable, "no", event: "approved") }
            router.post("garbled") { _, _ in try forged("<html>") }
            router.post("large") { _, _ in try forged("\"" + String(repeating: "x", count: 300_000) + "\"") }
            router.post("proxy") { _, _ -> String in throw HTTPError(.unprocessableContent, message: "hunter2") }
            return router
        }

        @Test
        func eachDecisionOfTheBarrierArrivesAsItself() async throws {
            try await Store.sqlite.withAccount { account in
                try await withService(Self.routes(account)) { url in
                    let bank = try HTTPParticipant(name: "bank", url: url) { ["Authorization": "a key"] }
                    let (first, second) = (SagaID(), SagaID())
                    #expect(try await bank.send(first.call(), "/book") == BarrierOutcome(.performed, SagaAnswer(1)))
                    #expect(
                        try await bank.send(first.call(token: 2), "book") == BarrierOutcome(.duplicate, SagaAnswer(1))
                    )
                    #expect(
                        try await bank.send(second.call(.compensation, token: 2), "book").kind == .emptyCompensation
                    )
                    try await account.barrier.purge(olderThan: .seconds(600))
                    let errors: [(SagaCall, String, SagaError.Code)] = [
                        (second.call(token: 2), "book", .blockedByCompensation),
                        (second.call(), "book", .staleCoordinator),
                        (SagaID(age: .seconds(900)).call(token: 2), "book", .tooOld),
                        (first.call(token: -1), "book", .invalidArgument),
                        (first.call(), "garbled", .undecodable), (first.call(), "large", .tooLarge),
                        (first.call(), "nowhere", .unanswered), (first.call(), "lost", .markLost),
                    ]
                    for (call, path, code) in errors {
                        #expect(try await errorCode { try await bank.send(call, path) } == code)
                    }
                    let unreadable = await #expect(throws: SagaError.self) {
                        try await bank.send(first.call(), "unreadable")
                    }
                    #expect(unreadable?.event == "approved")
                    await #expect(throws: SagaFailure.abort(reason: "sold out")) {
                        try await bank.send(first.call(), "refuse")
                    }
                    await #expect(throws: SagaFailure.retry(after: .milliseconds(1_500), reason: "a key")) {
                        try await bank.send(first.call(), method: "DELETE", "later")
                    }
                    await #expect(throws: SagaError(.unanswered, "bank has answered with the status 422")) {
                        try await bank.send(first.call(), "proxy")
                    }
                }
            }
        }

        @Test
        func aParticipantWithoutABarrierIsNotCalledAgain() async throws {
            try await Store.sqlite.withSite { site in
                try await withService(Self.routes(site.account)) { url in
                    let definition = try quickSaga([
                        .retriable("a", .post("unguarded", to: HTTPParticipant(name: "bank", url: url)))
                    ])
                    try await site.coordinate(definition) { $0.lockTTL = .seconds(20) }
                    #expect("\(try await site.log.result(of: site.start(definition)))".contains("barrierMissing"))
                    #expect(try await site.account.cents == 1)
                }
            }
        }

        @Test
        func aRequestWithoutTheHeadersDoesNotReachItsRoute() async throws {
            try await Store.sqlite.withAccount { account in
                let answer = try await ServiceRoutes(Self.routes(account)).ask(.post, "/unguarded")
                #expect(answer.status == .badRequest && answer.body.contains("Saga-Id"))
                #expect(try await account.cents == 0)
                #expect(try await errorCode { try HTTPParticipant(name: "bank", url: "bank:8080") } == .invalidArgument)
            }
        }
    }

#endif
