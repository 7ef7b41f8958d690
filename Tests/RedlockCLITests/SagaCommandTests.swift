// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import FencedStorage
    import Foundation
    import LocalRedis
    import MicroservicesCoordination
    import Redlock
    import TestSupport
    import Testing

    /// `redlock saga`.
    @Suite(.timeLimit(.minutes(2)))
    struct SagaCommandTests {
        /// A log with three sagas, whose coordinator has ended.
        private struct Site {
            let path: String
            let completed = SagaID()
            let stuckRefund = SagaID()
            let stuckPayment = SagaID()

            init(in folder: URL) async throws {
                path = folder.appending(path: "log.db").path
                let down = SagaError(.unanswered, "down\u{1B}[2J")
                let pay = SagaAction<String>.call("bank") { saga in
                    if saga.input == "refused" { throw SagaFailure.abort(reason: "no money") }
                    if saga.input == "lost" { throw down }
                }
                let order = try SagaDefinition<String>(
                    "order",
                    version: 1,
                    shards: 1,
                    retryPolicy: SagaRetryPolicy(firstPause: .milliseconds(1), attempts: 3),
                    stages: [
                        .step("hold", .call("stock") { _ in }, compensation: .call("stock") { _ -> Int in throw down }),
                        .pivot("pay", pay, whenUnanswered: .askOperator),
                    ]
                )
                let log = try await SagaLog(SQLiteDatabase(path: path))
                let sagas = [(completed, "personal"), (stuckRefund, "refused"), (stuckPayment, "lost")]
                try await withLocalRedis(nodes: 1) { redis in
                    try await RedlockClient.enrolNewSet(nodes: redis.urls)
                    let redlock = try RedlockClient(nodes: redis.urls)
                    let coordinator = try await SagaCoordinator(log, redlock: redlock, definitions: [order])
                    async let coordinating: Void = coordinator.run()
                    for (id, input) in sagas {
                        try await log.start(order, id: id, input)
                        _ = try await log.result(of: id)
                    }
                    coordinator.drain()
                    try await coordinating
                    await redlock.shutdown()
                }
            }

            func run(_ words: String) async throws -> Executable.Result {
                try await Executable.run(
                    ["saga"] + words.split(separator: " ").map(String.init),
                    environment: ["REDLOCK_SAGAS": "sqlite:\(path)"]
                )
            }

            func list(_ field: String, of words: String) async throws -> [[String: Any]] {
                let object = try JSONSerialization.jsonObject(with: Data(await run(words + " --json").output.utf8))
                return try #require((object as? [String: Any])?[field] as? [[String: Any]])
            }
        }

        @Test
        func sagasAreSignalledAndCancelled() async throws {
            try await withFolder { folder in
                let (site, id) = (try await Site(in: folder), SagaID())
                let log = try await SagaLog(SQLiteDatabase(path: site.path))
                try await log.start(
                    SagaDefinition("review", version: 1, stages: [.event("approved", timeout: .seconds(60))]),
                    id: id,
                    1
                )
                #expect(try await site.run("signal \(id) approved --payload {").exitCode == 64)
                #expect(try await site.run("signal \(id) aproved").exitCode == 64)
                #expect(try await site.run("signal \(id) approved --payload 5").output.hasPrefix("signalled"))
                #expect(try await site.run("cancel \(site.stuckPayment)").exitCode == 1)
                #expect(try await site.run("cancel \(id) --note duplicate").output.hasPrefix("cancelled"))
                #expect(try await log.timeline(of: id).map(\.event.detail) == [nil, "cancelled: duplicate"])
            }
        }

        @Test
        func aJobIsFoundAndCancelledByItsKey() async throws {
            try await withFolder { folder in
                let site = try await Site(in: folder)
                let log = try await SagaLog(SQLiteDatabase(path: site.path))
                let mail = try DelayedJob("mail") { (job: JobContext<Int>) in job.payload }
                let id = try await log.enqueue(mail, key: "ann/42", 1, at: Date() + 3_600)
                #expect(try await site.run("show mail/ann/42").output.contains("\(id)"))
                #expect(try await site.run("list --state running").output.contains(/ann\/42 +waiting at/))
                #expect(try await site.list("sagas", of: "list").compactMap { $0["key"] as? String } == ["ann/42"])
                #expect(try await site.run("show mail/bob").errors.contains("no saga or job has the key"))
                #expect(try await site.run("cancel mail/ann/42 --note paid").exitCode == 0)
                #expect(try await log.state(of: mail, key: "ann/42") == .cancelled(reason: "paid"))
            }
        }

        @Test
        func sagasAreListedShownAndCounted() async throws {
            try await withFolder { folder in
                let site = try await Site(in: folder)
                #expect(
                    try await site.list("sagas", of: "list").map { $0["state"] as? String } == [
                        "stuck", "stuck", "completed",
                    ]
                )
                #expect(try await site.run("list --state running").output == "no saga is running\n")
                #expect(
                    try await site.run("list --limit 2").output.hasSuffix("there are more: see --limit and --state\n")
                )
                let story = try await site.run("show \(site.stuckRefund)").output
                for words in [
                    "pay was refused: no money", "compensation at stock", "failed 3 times", "--step hold --as undone",
                ] {
                    #expect(story.contains(words) && !story.contains("\u{1B}"), "\(story)")
                }
                #expect(try await !site.run("show \(site.completed) --json").output.contains("personal"))
                #expect(try await site.run("show \(site.completed) --input").output.contains("personal"))
                #expect(try await site.run("stats").output.contains("order@1 is orphaned"))
                #expect(try await site.list("participants", of: "stats").map { $0["failed"] as? Int } == [1, 3])
            }
        }

        @Test
        func decisionsOfOperatorsAreRecorded() async throws {
            try await withFolder { folder in
                let site = try await Site(in: folder)
                let retries = try await site.run("retry --all").output
                #expect(
                    retries.hasPrefix("retried: \(site.stuckRefund) is compensating")
                        && retries.contains("skipped: pay of \(site.stuckPayment)")
                )
                let resolve = "resolve \(site.stuckPayment) --step pay --as done --note seen --by ann"
                #expect(try await site.run(resolve + " --answer receipt").exitCode == 64)
                #expect(try await site.run(resolve + " --has-marks").exitCode == 64)
                #expect(
                    try await site.run(resolve + " --answer 42").output
                        == "resolved: \(site.stuckPayment) is completed\n"
                )
                let entry = try await site.list("timeline", of: "show \(site.stuckPayment)").last
                #expect(["event", "by", "detail"].map { entry?[$0] as? String } == ["resolvedAsDone", "ann", "seen"])

                let other = folder.appending(path: "other.db").path
                let database = try await SQLiteDatabase(path: other)
                let refusals: [(String, Int32)] = [
                    (resolve, 1), ("show \(SagaID())", 1), ("list --store sqlite:\(other)", 1), ("show 42", 64),
                    ("retry", 64),
                    ("list --store redis://localhost", 64),
                ]
                for (words, exitCode) in refusals {
                    #expect(try await site.run(words).exitCode == exitCode, "\(words)")
                }
                #expect(try await !database.hasTables(of: SagaLog.schema))
            }
        }
    }

#endif
