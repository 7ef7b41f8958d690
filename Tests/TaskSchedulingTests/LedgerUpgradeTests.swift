// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL
    import FencedStorage
    import Foundation
    import LocalRedis
    import Redlock
    import TestSupport
    import Testing

    @testable import TaskScheduling

    /// The states of the first format that the fixtures lack.
    @Suite(.timeLimit(.minutes(2)))
    struct LedgerUpgradeTests {
        private static let retired = #""pause":{"note":"no longer in the crontab","since":2000}"#

        private static func text(_ fields: String...) throws -> String {
            let definition = try StoredJSON.text(of: TaskDefinition(.every(.seconds(10))))
            return
                #"{"version":1,"definition":\#(definition),"cursor":{"isRepeated":false,"time":10000},"open":[],"tokens":{},"#
                + (fields + [#""backfills":[],"failuresInARow":0}"#]).joined(separator: ",")
        }

        private static func renamed(to name: String, at time: Int, isPending: Bool = false) -> String {
            #""retirement":{"time":\#(time),"successor":{"name":"\#(name)","isSameJob":true}\#(isPending ? #","pendingRuns":[]"# : "")}"#
        }

        private static var chain: [String: String] {
            get throws {
                [
                    "a": try text(retired, renamed(to: "b", at: 2_000)),
                    "b": try text(retired, renamed(to: "c", at: 3_000)),
                    "c": try text(#""renameTimes":{"b":3000}"#, #""pause":{"note":"audit","since":1}"#),
                    "gone": try text(retired),
                ]
            }
        }

        private func upgrade(_ texts: [String: String]) throws -> [String: TaskRecord] {
            try LedgerUpgrade(LedgerTasks(now: .second(100), outdatedRecords: texts), [], TimetableCache()).records
        }

        @Test func aRenameChainCollapsesIntoItsLastTask() throws {
            let records = try upgrade(Self.chain)
            #expect(records.filter { !$1.isRetired }.mapValues { Set($0.formerNames) } == ["c": ["a", "b"]])
            #expect(records.compactMapValues(\.pause?.note) == ["c": "audit"])
            #expect(records["gone"]?.retirement?.isForgotten == false)
        }

        @Test(arguments: [nil, "", #""renameTimes":{"a":2000},"pause":{"note":"audit","since":1}"#])
        func anUnfinishedRenameIsCompleted(successor: String?) throws {
            var texts = [
                "a": try Self.text(
                    Self.renamed(to: "b", at: 2_000, isPending: true),
                    #""pause":{"note":"audit","since":1}"#
                )
            ]
            texts["b"] = try successor.map { try $0.isEmpty ? Self.text() : Self.text($0) }
            let active = try upgrade(texts).values.filter { !$0.isRetired }
            #expect(
                active.map(\.name) == ["b"] && active.map(\.formerNames) == [["a"]] && active[0].pause?.note == "audit"
            )
        }

        @Test(arguments: [false, true]) func aReplacedLineStaysPausedOnlyWithItsTask(isPaused: Bool) throws {
            var record = TaskRecord(
                TaskDefinition(.manual),
                revision: nil,
                at: .second(0),
                by: try Timetable(.manual, task: "a")
            )
            (record.version, record.name) = (2, "b")
            if isPaused { record.pause(note: "audit", at: .second(1)) }
            let departure = #"{"name":"a","cursor":0,"pause":{"note":"audit","since":1},"version":1}"#
            let records = try upgrade(["a": #"{"departures":[\#(departure)],"# + record.ledgerText.dropFirst()])
            #expect(records.mapValues(\.name) == (isPaused ? ["a": "b", "a#2": "a"] : ["a": "b"]))
            #expect(
                records.values.allSatisfy { $0.version == TaskRecord.currentVersion && ($0.pause != nil) == isPaused }
            )
            #expect(records["a#2"]?.isRetired != false)
        }

        @Test func anEndedPauseIsApplied() throws {
            let record = try #require(try upgrade(["a": Self.text(#""endedPauses":[[25000,45000]]"#)])["a"])
            #expect(record.news.map(\.text) == ["30-40 paused"] && record.open.map(\.text) == ["20"])
        }

        @Test(arguments: SQLLedgerTests.Kind.allCases)
        func theHistoryOfAChainIsWholeInSQL(_ kind: SQLLedgerTests.Kind) async throws {
            try await kind.withDatabase { open in
                let database = try await open()
                try await checkHistory(in: SQLLedger(database)) { name, text in
                    try await database.run("UPDATE schedule_tasks SET record = \(text) WHERE task = \(name)")
                }
            }
        }

        @Test func theHistoryOfAChainIsWholeInRedis() async throws {
            try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { redis in
                let ledger = try await RedisLedger(redis[0].url)
                try await checkHistory(in: ledger) {
                    _ = try await ledger.server.sendCommand(["HSET", "schedule-ledger/s/tasks", $0, $1])
                }
            }
        }

        private func checkHistory(in storage: any LedgerStorage, write: (String, String) async throws -> Void)
            async throws
        {
            let timetable = try Timetable(.manual, task: "")
            for (name, text) in try Self.chain {
                try await storage.decide(about: TaskKey(scheduler: "s", task: name), lookingUp: nil) { record, _ in
                    var run = RunRecord(Occurrence("trigger/\(name)", .trigger, .second(1)), due: .second(1))
                    (run.state, run.endTime) = (.failed, .second(1))
                    let time = Occurrence("time of \(name)", .schedule, .second(1))
                    record = TaskRecord(TaskDefinition(.manual), revision: nil, at: .second(0), by: timetable)
                    record?.news = [.run(run), .omission(Omission(first: time, last: time, count: 1, reason: .missed))]
                }
                try await write(name, text)
            }
            let ledger = ScheduleLedger(storage)
            #expect(try await ledger.account(of: "a", in: "s").count == 6)
            #expect(try await ledger.triggeredRun(of: "c", in: "s", key: "a")?.state == .failed)
            let failures = try await ledger.failures(of: "s", since: .distantPast)
            #expect(failures.map(\.task).sorted() == ["c", "c", "c", "gone"])
        }
    }
#endif
