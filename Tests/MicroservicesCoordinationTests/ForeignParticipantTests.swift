// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL && Hummingbird && AsyncHTTPClient
    import FencedStorage
    import Foundation
    import HTTPTypes
    import Hummingbird
    import MicroservicesCoordination
    import RedlockTesting
    import SagaHTTP
    import ServiceSupport
    import TestSupport
    import Testing

    @Suite(.timeLimit(.minutes(3)))
    struct ForeignParticipantTests {
        @Test
        func thePythonBarrierDecidesAsOursDoes() async throws {
            _ = try await withFolder { folder in
                let path = folder.appending(path: "hotel.db").path
                let (theirs, ours) = try await (
                    SagaBarrier(SQLiteDatabase(path: path)), SagaBarrier(SQLiteDatabase.inMemory())
                )
                for barrier in [theirs, ours] { try await barrier.purge(olderThan: .seconds(600)) }
                let (process, output) = (Process(), Pipe())
                process.executableURL =
                    URL(filePath: #filePath).appending(path: "../../../Examples/PythonParticipant/participant.py")
                    .standardized
                (process.arguments, process.standardOutput, process.standardError) = (
                    [path], output, FileHandle.nullDevice
                )
                try process.run()
                defer { kill(process.processIdentifier, SIGKILL) }
                let url = String(decoding: output.fileHandleForReading.availableData, as: UTF8.self).filter {
                    !$0.isWhitespace
                }
                let hotel = try HTTPParticipant(name: "hotel", url: url)

                func verdict(_ call: () async throws -> BarrierOutcome) async throws -> String {
                    do { return try await call().kind.rawValue } catch is SagaFailure { return "refused" } catch let
                        error as SagaError
                    { return error.code.rawValue }
                }
                var (random, seen, bookings) = (SeededRandom(seed: 1), Set<String>(), 0)
                for round in 1...40 {
                    let id = SagaID(age: .seconds(round == 1 ? 900 : 0))
                    for _ in 1...5 {
                        let operation = try #require(
                            [SagaCall.Operation.action, .action, .retriableAction, .compensation, .inquiry]
                                .randomElement(using: &random)
                        )
                        let (call, nights) = (
                            id.call(operation, token: Int64(round + min(1, .random(in: 0...7, using: &random)))),
                            Int.random(in: 0...2, using: &random)
                        )
                        let expected = try await verdict {
                            if operation == .compensation { return try await ours.compensate(call) { _ in } }
                            return try await ours.run(call) { _ in
                                if nights == 0 { throw SagaFailure.abort(reason: "no") }
                            }
                        }
                        let actual = try await verdict {
                            try await hotel.send(call, operation == .compensation ? "cancel" : "book", body: nights)
                        }
                        #expect(actual == expected)
                        seen.insert(actual)
                        if actual == "performed" { bookings += operation == .compensation ? -1 : 1 }
                    }
                }
                #expect(seen.count == 7)
                #expect(try await theirs.database.run("SELECT * FROM bookings").count == bookings)
            }
        }

        @Test
        func theDocumentedStatementsShareOurBarrierInPostgreSQL() async throws {
            let page = try String(
                contentsOf: URL(filePath: #filePath).appending(path: "../../../docs/participants.md").standardized,
                encoding: .utf8
            )
            let statements = page.components(separatedBy: "```sql\n")[1].components(separatedBy: "```")[0].split(
                separator: ";\n"
            )
            try await Store.postgreSQL.withAccount { account in
                let id = SagaID()
                func enter(token: Int) async throws -> (token: Int, phase: String?) {
                    let values = [":shard": "'shard'", ":token": "\(token)", ":saga": "'\(id)'", ":step": "'step'"]
                    let rows = try await account.barrier.database.write { transaction in
                        try statements.map {
                            try transaction.rows(
                                SQL(stringLiteral: values.reduce(String($0)) { $0.replacing($1.key, with: $1.value) })
                            )
                        }
                    }
                    return try (rows[1][0].get("token"), rows[3].first?.get("phase"))
                }
                #expect(try await enter(token: 4) == (4, nil))
                try await account.run(id.call(token: 5))
                #expect(try await enter(token: 4) == (5, "done"))
                #expect(try await enter(token: 6) == (6, "done"))
                #expect(
                    try await errorCode { try await account.run(id.call(.compensation, token: 5)) } == .staleCoordinator
                )
            }
        }

        @Test
        func marksBehindHTTPLastAsLongAsTheirSaga() async throws {
            try await Store.postgreSQL.withSite { site in
                let (router, barrier) = (Router(), site.account.barrier)
                router.post("mark") { request, _ in
                    let call = try request.sagaCall
                    return try await barrier.run(call) { _ = try $0.mark("flat", for: call, ifMarked: .refuse) }
                }
                try await withService(router) { url in
                    let flats = try HTTPParticipant(name: "flats", url: url)
                    let definition = try quickSaga([
                        .pivot("a", .post("mark", to: flats)), .event("e", timeout: .seconds(600)),
                    ])
                    try await site.coordinate(definition)
                    let id = try await site.start(definition)
                    func marks() async throws -> [SagaMark] {
                        try await barrier.database.read { try $0.marks(on: "flat") }
                    }
                    try await eventually { try await marks().contains { $0.expiry > .distantFuture } }
                    try await site.log.signal(id, event: "e")
                    #expect(try await site.end(of: id) == .completed)
                    #expect(try await marks() == [])
                }
            }
        }

        @Test
        func emptyResponsesAndRetryAfterAreUnderstood() async throws {
            let router = Router()
            router.post("status/:code") { _, context in
                HTTPResponse.Status(code: try context.parameters.require("code", as: Int.self))
            }
            router.get("status/:code") { _, _ in HTTPResponse.Status.noContent }
            router.post("moved/:code") { _, context in
                Response(
                    status: .init(code: try context.parameters.require("code", as: Int.self)),
                    headers: [.location: "/status/204"]
                )
            }
            router.post("declared") { _, _ in
                Response(status: .ok, headers: [try #require(.init("Saga-Result")): "performed"])
            }
            router.post("seconds") { _, _ in Response(status: .tooManyRequests, headers: [.retryAfter: "600"]) }
            router.post("date") { _, _ in
                Response(status: .serviceUnavailable, headers: [.retryAfter: "Fri, 01 Jan 2100 00:00:00 GMT"])
            }
            try await withService(router) { url in
                let service = try HTTPParticipant(name: "service", url: url)
                for path in ["status/204", "declared", "moved/307"] {
                    #expect(try await service.send(SagaID().call(), path) == BarrierOutcome(.performed))
                }
                for path in ["status/200", "status/201", "status/202"] {
                    #expect(try await errorCode { try await service.send(SagaID().call(), path) } == .barrierMissing)
                }
                let lenient = try HTTPParticipant(name: "service", url: url, acceptsEmptyReplies: true)
                #expect(try await lenient.send(SagaID().call(), "status/200").kind == .performed)
                for path in ["moved/301", "moved/302", "moved/303"] {
                    #expect(try await errorCode { try await lenient.send(SagaID().call(), path) } == .unanswered)
                }
                try await Store.sqlite.withSite { site in
                    let definition = try quickSaga([
                        .parallel(["date", "seconds"].map { .retriable($0, .post($0, to: service)) })
                    ])
                    try await site.coordinate(definition)
                    let id = try await site.start(definition)
                    try await eventually { try await site.events(of: id) == [.failed, .failed] }
                    let delays = try await site.log.status(of: id).steps.map {
                        (($0.nextAttempt?.timeIntervalSinceNow ?? 0) / 600).rounded()
                    }
                    #expect(delays == [144, 1])
                }
            }
        }
    }
#endif
