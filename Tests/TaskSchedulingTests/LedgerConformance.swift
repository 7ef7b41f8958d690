// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import TestSupport

@testable import TaskScheduling

/// Tries whether a ledger keeps what `LedgerStorage` promises.
///
/// Its schedulers have names that no other check has, so that a ledger can be checked again, by several tests at a time.
struct LedgerConformance: Sendable {
    /// Two ways to one ledger, as two processes have them.
    private let ledger: any LedgerStorage
    private let secondLedger: any LedgerStorage
    /// With all that a name may have in it.
    private let scheduler = "it's \"größe\" 🔒 $1 :a {b} % \(UInt64.random(in: 0 ... .max))"
    private let patience: Duration

    /// Tries everything.
    ///
    /// - Parameters:
    ///   - patience: how long to wait for the news of a change.
    ///   - open: opens the ledger as a process does, and is called twice; a ledger in memory is the same both times.
    /// - Throws: ``LedgerViolation`` for the first promise that is broken; what the ledger throws otherwise.
    static func check(
        patience: Duration = .seconds(10),
        _ open: () async throws -> any LedgerStorage
    ) async throws {
        let (ledger, secondLedger) = (try await open(), try await open())
        let conformance = LedgerConformance(ledger: ledger, secondLedger: secondLedger, patience: patience)
        try await conformance.checkDecisionsOneByOne()
        try await conformance.checkUndoing()
        try await conformance.checkRepetition()
        try await conformance.checkClock()
        try await conformance.checkTasks()
        try await conformance.checkAccount()
        try await conformance.checkLookup()
        try await conformance.checkForgetting()
        try await conformance.checkPurging()
        try await conformance.checkWorkers()
        try await conformance.checkDeploys()
        try await conformance.checkReservations()
        try await conformance.checkSeparation()
        try await conformance.checkChanges()
    }

    private init(ledger: any LedgerStorage, secondLedger: any LedgerStorage, patience: Duration) {
        self.ledger = ledger
        self.secondLedger = secondLedger
        self.patience = patience
    }

    // MARK: Decisions

    /// Many decisions at a time about a few tasks: none is lost, and none sees what another sees.
    private func checkDecisionsOneByOne() async throws {
        let (taskCount, decisionCount) = (4, 40)
        for number in 0..<taskCount { try await change(key("count \(number)"), in: ledger) { _, _ in } }
        let numbers = try await withThrowingTaskGroup(of: (Int, Int).self) { group in
            for decision in 0..<taskCount * decisionCount {
                let ledger = decision.isMultiple(of: 2) ? ledger : secondLedger
                let number = decision / 2 % taskCount
                group.addTask {
                    let count = try await change(key("count \(number)"), in: ledger) { record, _ in
                        record.failuresInARow += 1
                        return record.failuresInARow
                    }
                    return (number, count)
                }
            }
            return try await group.reduce(into: [Int: [Int]]()) { $0[$1.0, default: []].append($1.1) }
        }
        for (number, counts) in numbers {
            try expect(
                counts.sorted() == Array(1...decisionCount),
                "decisions about task \(number) overlapped: they counted \(counts.sorted())"
            )
        }
    }

    private func checkUndoing() async throws {
        let (known, unknown) = (key("undone"), key("undone, and not known"))
        try await change(known, in: ledger) { record, _ in record.failuresInARow = 1 }
        for task in [known, unknown] {
            do {
                try await change(task, in: ledger) { record, _ in
                    record.failuresInARow = 2
                    record.news = [.run(Self.run("undone", minute: 1))]
                    throw Undo()
                }
                throw LedgerViolation("a decision threw an error, and the ledger did not")
            } catch is Undo {}
            let account = try await ledger.runHistory(of: task, since: nil, through: nil, limit: 10)
            try expect(account.isEmpty, "a decision that threw an error left something in the account: \(account)")
        }
        let (knownRecord, unknownRecord) = (try await record(of: known), try await record(of: unknown))
        try expect(knownRecord?.failuresInARow == 1, "a decision that threw an error changed the record")
        try expect(unknownRecord == nil, "a decision that threw an error left a record")
    }

    /// What is decided again, as an answer was lost, finds itself done; in another process too.
    private func checkRepetition() async throws {
        let task = key("repeated")
        let holder = RunRecord.Holder(attemptIdentifier: "a", worker: "w", token: FencingToken(rawValue: 5), slot: nil)
        let timetable = try Self.definition.validated(as: task.task)
        var claims: [ClaimResult] = []
        var ends: [Bool] = []
        for ledger in [ledger, secondLedger] {
            claims.append(
                try await change(task, in: ledger) { record, _ in
                    record.claim(holder, revision: 1, at: Self.minute(1), by: timetable)
                }
            )
        }
        for ledger in [ledger, secondLedger] {
            ends.append(
                try await change(task, in: ledger) { record, _ in
                    record.finish("a", as: .failed(reason: "it's \"bad\""), at: Self.minute(2), by: timetable)
                }
            )
        }
        guard case .run(let run) = claims[0] else { throw LedgerViolation("nothing was due: \(claims[0])") }
        try expect(claims[1] == .run(run), "a claim was made again, and had another answer: \(claims)")
        try expect(ends == [true, false], "the end of a run was told twice, with the answers \(ends)")
        let runs = try await ledger.runHistory(of: task, since: nil, through: nil, limit: 10).compactMap(\.attempt)
        let last = try await record(of: task)?.last
        try expect(last?.occurrence == run.occurrence, "the end of a run is not in the record")
        try expect(
            runs.map(Self.facts) == [last.map(Self.facts)],
            "an attempt that ended once is not once in the account, as in the record: \(runs)"
        )
    }

    /// What an account must have of an attempt; the rest counts only until the occurrence is over.
    private static func facts(of run: RunRecord) -> RunRecord {
        var facts = RunRecord(run.occurrence, due: run.due, detail: run.detail)
        (facts.attempt, facts.state, facts.holder) = (run.attempt, run.state, run.holder)
        (facts.startTime, facts.endTime) = (run.startTime, run.endTime)
        return facts
    }

    /// The time is not older than the record: a decision that waited for another one sees the time after that.
    private func checkClock() async throws {
        let task = key("clock")
        try await change(task, in: ledger) { _, _ in }
        for _ in 0..<2 {
            let (hasBegun, isAsked) = (AtomicFlag(), AtomicFlag())
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    try await change(task, in: ledger) { record, reading in
                        let beginning = ContinuousClock.now
                        hasBegun.set()
                        // On a busy machine, it takes a while until the other one asks.
                        while !isAsked.isSet, ContinuousClock.now - beginning < .seconds(5) {
                            Thread.sleep(forTimeInterval: 0.001)
                        }
                        Thread.sleep(forTimeInterval: 0.1)
                        record.previousSuccess = reading.now + (ContinuousClock.now - beginning)
                    }
                }
                group.addTask {
                    while !hasBegun.isSet { try await Task.sleep(for: .milliseconds(1)) }
                    isAsked.set()
                    let passed = try await change(task, in: secondLedger) { record, reading in
                        record.previousSuccess.map { reading.now - $0 }
                    }
                    // The two clocks may be a little apart.
                    try expect(
                        passed.map { $0 >= .milliseconds(-20) } ?? true,
                        "a decision waited for another one, and was given the time from before"
                    )
                }
                try await group.waitForAll()
            }
        }
    }

    // MARK: Reading

    private func checkTasks() async throws {
        let names = (1...3).map { key("read \($0)").task }
        var records: [String: TaskRecord] = [:]
        for (number, name) in names.enumerated() {
            records[name] = try await change(TaskKey(scheduler: scheduler, task: name), in: ledger) { record, reading in
                record.open = [Self.run("read", minute: number, state: .running)]
                record.ownPause = TaskRecord.Pause(since: reading.now, note: "it's\n\"paused\" 🔒")
                record.tokens = [0: FencingToken(rawValue: 1 << 53), 7: FencingToken(rawValue: Int64(number))]
                return record
            }
        }
        let all = try await secondLedger.tasks(of: scheduler, .all)
        try expect(all.records.filter { names.contains($0.key) } == records, "records came back changed, or not at all")
        try expect(all.records.count > names.count, "records of other tasks are missing")
        let some = try await secondLedger.tasks(of: scheduler, .only([names[0], names[2], "read"]))
        try expect(some.records == records.filter { $0.key != names[1] }, "other records were read than asked for")
        let none = try await secondLedger.tasks(of: scheduler, .only([]))
        try expect(none.records.isEmpty, "records were read, and none was asked for")
        try expect(none.now >= some.now && some.now >= all.now, "the time goes back")
        try expect(all.now >= records[names[2]]?.pause?.since ?? all.now, "the time is from before the last change")
    }

    /// All that can be in the account, in the order of its times.
    private func checkAccount() async throws {
        let task = key("account")
        var recovery = Self.run("2027-01-15T08:05:00", minute: 5, state: .succeeded)
        recovery.attempt = 2
        let trigger = Occurrence("trigger/it's \"key\"", .trigger, Self.minute(6))
        var failed = RunRecord(trigger, due: Self.minute(6), detail: "it's \"bad\" 🔒\n")
        failed.state = .failed
        failed.startTime = Self.minute(7)
        failed.endTime = Self.minute(8)
        let omission = Omission(
            first: Occurrence("2027-01-15T08:02:00", .schedule, Self.minute(2)),
            last: Occurrence("2027-01-15T08:04:00", .schedule, Self.minute(4)),
            count: 3,
            reason: .overlap
        )
        let news: [AccountEntry] = [
            .run(failed),
            .run(recovery),
            .run(Self.run("2027-01-15T08:05:00", minute: 5, state: .lost)),
            .omission(omission),
            .run(Self.run("2027-01-15T08:01:00", minute: 1, state: .cancelled)),
        ]
        let waiting = RunRecord(Occurrence("2027-01-15T08:09:00", .schedule, Self.minute(9)), due: Self.minute(9))
        // Not in the order of their times, and not all at once.
        for entries in [[news[3], news[0]], [news[4], news[1], news[2]]] {
            try await change(task, in: ledger) { record, _ in
                record.open = [waiting]
                record.news = entries
            }
        }
        func account(since start: UnixTime? = nil, limit: Int = 100) async throws -> [AccountEntry] {
            try await secondLedger.runHistory(of: task, since: start, through: nil, limit: limit)
        }
        let all = [.run(waiting)] + news
        let kept = try await account()
        try expect(kept == all, "the account has other entries than it was told, or in another order: \(kept)")
        for limit in [0, 1, 3, 6] {
            let newest = try await account(limit: limit)
            try expect(newest == Array(all.prefix(limit)), "these are not the newest \(limit) entries: \(newest)")
        }
        // The omission was from minute 2 to minute 4.
        for (minute, count) in [(5, 4), (4, 5), (3, 5), (1, 6), (10, 0)] {
            let since = try await account(since: Self.minute(minute))
            try expect(since == Array(all.prefix(count)), "these are not the entries since minute \(minute): \(since)")
        }
        let newest = try await account(since: Self.minute(5), limit: 2)
        try expect(newest == Array(all.prefix(2)), "these are not the newest two entries since minute 5: \(newest)")
        // Two entries have the same time, so some pages end between them.
        for pageSize in 1...7 {
            var seen: [AccountEntry] = []
            try await ScheduleLedger(secondLedger).scanRunHistory(
                of: task.task,
                in: task.scheduler,
                since: Self.minute(3),
                pageSize: pageSize
            ) { seen.append($0) }
            try expect(seen == Array(all.prefix(5)), "pages of \(pageSize) have other entries: \(seen)")
        }
        let ofUnknown = try await ledger.runHistory(of: key("accoun"), since: nil, through: nil, limit: 10)
        try expect(ofUnknown.isEmpty, "a task that is not known has an account: \(ofUnknown)")
    }

    private func checkLookup() async throws {
        let (task, other) = (key("lookup"), key("lookup 2"))
        var second = Self.run("trigger/k", minute: 2, state: .succeeded)
        second.attempt = 2
        let runs = [Self.run("trigger/k", minute: 2, state: .failed), second]
        try await change(task, in: ledger) { record, _ in record.news = runs.map { .run($0) } }
        func former(_ identifier: String?, of task: TaskKey) async throws -> RunRecord? {
            try await secondLedger.decide(about: task, lookingUp: identifier) { _, reading in reading.previousAttempt }
        }
        let found = try await former("trigger/k", of: task)
        try expect(
            found == second,
            "the newest attempt of an occurrence is not found, but \(String(describing: found))"
        )
        for identifier in ["trigger/", "trigger/K", "trigger/k2", "%", nil] {
            let found = try await former(identifier, of: task)
            try expect(found == nil, "an occurrence was found by another name")
        }
        let foundInOther = try await former("trigger/k", of: other)
        try expect(foundInOther == nil, "an occurrence of another task was found")
        let otherRecord = try await record(of: other)
        try expect(otherRecord == nil, "a decision that made no record left one")
    }

    // MARK: Deleting

    private func checkForgetting() async throws {
        let (task, other) = (key("forgotten"), key("forgotten 2"))
        for key in [task, other] {
            try await change(key, in: ledger) { record, _ in
                record.failuresInARow = 7
                record.news = [.run(Self.run("ended", minute: 1)), .omission(Self.omission(minute: 2))]
            }
        }
        _ = try await secondLedger.purge(task, endedBefore: UnixTime(milliseconds: .max))
        try await ledger.delete(task)
        let (forgotten, kept) = (try await record(of: task), try await record(of: other))
        try expect(forgotten == nil, "a task that was forgotten is still there")
        try expect(kept?.failuresInARow == 7, "another task was forgotten as well")
        let count = try await ledger.runHistory(of: other, since: nil, through: nil, limit: 10).count
        try expect(count == 2, "the account of another task was forgotten as well")
        let isNew = try await change(task, in: ledger) { record, _ in record.failuresInARow == 0 }
        try expect(isNew, "a task that was forgotten comes back with its past")
        let account = try await ledger.runHistory(of: task, since: nil, through: nil, limit: 10)
        try expect(account.isEmpty, "the account of a task that was forgotten is still there: \(account)")
    }

    private func checkPurging() async throws {
        let task = key("purged")
        let (old, new) = (Self.run("old", minute: 1), Self.run("new", minute: 4))
        let waiting = RunRecord(Occurrence("waiting", .schedule, Self.minute(0)), due: Self.minute(0))
        let omissions = [2, 5].map { AccountEntry.omission(Self.omission(minute: $0)) }
        try await change(task, in: ledger) { record, _ in
            record.open = [waiting]
            record.last = old
            record.news = [.run(old), .run(new)] + omissions
        }
        let recordBefore = try await record(of: task)
        func purge(before time: UnixTime) async throws -> Int {
            try await secondLedger.purge(task, endedBefore: time)
        }

        let accountBefore = try await ledger.runHistory(of: task, since: nil, through: nil, limit: 10)
        _ = try await purge(before: Self.minute(0))
        let accountAfter = try await ledger.runHistory(of: task, since: nil, through: nil, limit: 10)
        try expect(accountBefore == accountAfter, "entries were purged that are not old")
        let count = try await purge(before: Self.minute(4))
        try expect(count == 2, "two old entries were purged, and \(count) were told")
        let account = try await ledger.runHistory(of: task, since: nil, through: nil, limit: 10)
        try expect(
            account == [omissions[1], .run(new), .run(waiting)],
            "after a purge, the account does not have what is new, and what has not ended: \(account)"
        )
        let secondCount = try await purge(before: Self.minute(4))
        try expect(secondCount == 0, "entries were purged twice")
        let recordAfter = try await record(of: task)
        try expect(recordAfter != nil && recordAfter == recordBefore, "a purge changed a record")
        let schedulers = try await secondLedger.schedulers()
        try expect(schedulers.contains(scheduler), "a scheduler with tasks is not among \(schedulers)")
    }

    // MARK: Workers

    private func checkWorkers() async throws {
        var first = WorkerHeartbeat("it's \"worker\" 1")
        first.clockOffset = -250
        first.offer = Offer(tasks: [
            "it's": .init(digest: "ab12", revision: 3), "größe 🔒": .init(digest: "cd34", line: "x"),
        ])
        first.offerID = "first"
        let second = WorkerHeartbeat("worker 2")
        func report(_ worker: WorkerHeartbeat, in ledger: any LedgerStorage) async throws -> [String?] {
            try await ledger.storeHeartbeat(worker, of: scheduler, counter: nil).reports.map(\.offerID)
        }
        var heartbeat = first
        heartbeat.offer = nil
        try expect(try await report(heartbeat, in: ledger) == [], "a heartbeat counts without its offer")
        try expect(try await report(first, in: ledger) == ["first"], "a worker does not find its own report alone")
        try expect(
            try await report(second, in: secondLedger) == ["first", second.offerID],
            "a worker does not find the others"
        )
        heartbeat.clockOffset = 7
        _ = try await report(heartbeat, in: ledger)

        let workers = try await secondLedger.workers(of: scheduler, within: .seconds(60))
        try expect(workers.reports.map(\.offer) == [first.offer, second.offer], "a heartbeat has lost its offer")
        try expect(workers.reports.map(\.clockOffset) == [7, 0], "a heartbeat did not replace the one before")
        try expect(
            workers.reports.allSatisfy { $0.seen.map { .zero ... .seconds(60) ~= workers.now - $0 } == true },
            "the ledger does not say by its clock when workers were seen"
        )
    }

    // MARK: Deploys and reservations

    private func checkDeploys() async throws {
        let (scheduler, record) = (scheduler + " deploys", try Self.record())
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0..<20 {
                group.addTask {
                    try await [ledger, secondLedger][number % 2].decide(in: scheduler, about: ["a", "b"]) {
                        deployment in
                        deployment.state.version += 1
                        for id in ["a", "b"] { deployment.records[id, default: record].failuresInARow += 1 }
                    }
                    try await ledger.decide(about: TaskKey(scheduler: scheduler, task: "a"), lookingUp: nil) {
                        record,
                        _ in
                        record?.failuresInARow += 1
                    }
                }
            }
        }
        _ = try? await ledger.decide(in: scheduler, about: ["b"]) { deployment in
            (deployment.state.version, deployment.deletions) = (0, ["b"])
            throw Undo()
        }
        let tasks = try await secondLedger.tasks(of: scheduler, .all)
        try expect(
            tasks.state.version == 20 && tasks.records.mapValues(\.failuresInARow) == ["a": 40, "b": 20],
            "deploys overlapped, or a deploy that threw an error was kept"
        )
        var counters: [Int64] = []
        for floor in [nil, 0, 1, 3] as [Int64?] {
            counters.append(
                try await ledger.storeHeartbeat(WorkerHeartbeat("w"), of: scheduler, counter: floor).counter
            )
        }
        try expect(counters == [0, 1, 2, 2], "the counter rises while it is behind, or not at all: \(counters)")
    }

    private func checkReservations() async throws {
        let (scheduler, template) = (scheduler + " queue", try Self.record())
        let now = try await ledger.decide(in: scheduler, about: []) { deployment in
            for (id, seconds) in ["a": -30, "b": -20, "c": -10, "excluded": -40, "later": 600, "never": nil] {
                deployment.records[id] = template
                deployment.records[id]?.wakeTime = seconds.map { deployment.now + .seconds($0) }
            }
            return deployment.now
        }
        func reserve(_ count: Int, counter: Int64 = 0, latest: Int = 3_600) async throws -> ([String], UnixTime?) {
            let request = ReservationRequest(
                count: count,
                duration: .seconds(900),
                excluded: ["excluded"],
                counter: counter,
                latestTime: now + .seconds(latest)
            )
            let reservations = try await secondLedger.reserve(request, in: scheduler)
            return (reservations.tasks.records.keys.sorted(), reservations.next)
        }
        try expect(try await reserve(9, counter: 1).0 == [], "a ledger that is behind reserves tasks")
        try expect(try await reserve(9, latest: -1).0 == [], "a ledger whose clock is ahead reserves tasks")
        try expect(try await reserve(2) == (["a", "b"], now - .seconds(10)), "the oldest tasks are not reserved first")
        let overdue = try await ledger.tasks(of: scheduler, .overdue(by: .seconds(5), and: ["never"])).records
        try expect(overdue.keys.sorted() == ["c", "excluded", "never"], "other tasks are overdue: \(overdue.keys)")
        for (id, isEnded) in ["a": true, "b": false] {
            try await ledger.decide(about: TaskKey(scheduler: scheduler, task: id), lookingUp: nil) { record, _ in
                record?.endsReservation = isEnded
            }
        }
        try expect(try await reserve(9) == (["a", "c"], now + .seconds(600)), "a reservation ended, or did not")
    }

    private static func record() throws -> TaskRecord {
        TaskRecord(definition, revision: nil, at: minute(0), by: try definition.validated(as: "t"))
    }

    // MARK: Schedulers

    /// Two schedulers whose tasks have the same names.
    private func checkSeparation() async throws {
        let task = key("shared")
        let other = TaskKey(scheduler: scheduler + "2", task: task.task)
        for (number, key) in [task, other].enumerated() {
            try await change(key, in: ledger) { record, _ in
                record.failuresInARow = number
                record.news = [.run(Self.run("ended", minute: number + 1))]
            }
        }
        func expectOther(_ what: String) async throws {
            let records = try await ledger.tasks(of: other.scheduler, .all).records
            try expect(records.mapValues(\.failuresInARow) == [task.task: 1], "\(what) changed the tasks of another")
            let account = try await ledger.runHistory(of: other, since: nil, through: nil, limit: 10)
            try expect(account == [.run(Self.run("ended", minute: 2))], "\(what) changed the account of another")
        }
        try await expectOther("a scheduler")
        _ = try await ledger.purge(task, endedBefore: Self.minute(60))
        try await expectOther("the purge of a scheduler")
        try await ledger.delete(task)
        try await expectOther("a scheduler that forgot a task")
        let report = WorkerHeartbeat("another worker")
        let workers = try await ledger.storeHeartbeat(report, of: other.scheduler, counter: nil).reports
        try expect(workers.map(\.worker) == [report.worker], "a scheduler sees the workers of another")
    }

    // MARK: Changes

    /// What operators and deploys do, which a listener in another process must see soon.
    private static let operatorChanges: [@Sendable (inout TaskRecord, Timetable) -> Void] = [
        { record, _ in record.pause(note: "it's", at: minute(1)) },
        { record, timetable in record.resume(isCatchingUp: true, at: minute(1), by: timetable) },
        { record, _ in _ = record.trigger(key: "k", note: nil, former: nil, at: minute(1)) },

        { record, timetable in
            let (first, last) = (minute(-9), minute(-3))
            record.backfill(
                key: "k",
                from: first,
                through: last,
                pace: .zero,
                former: nil,
                at: minute(1),
                by: timetable
            )
        },
    ]

    private func checkChanges() async throws {
        let task = key("changes")
        let timetable = try Self.definition.validated(as: task.task)
        // How many changes the listener has seen; nil while it sees no task.
        let seen = Shared<Int?>(nil)
        let lookCount = Shared(0)
        try await withThrowingTaskGroup(of: Void.self) { group in
            let changes = secondLedger.changes(of: scheduler)
            group.addTask {
                for await _ in changes {
                    let count = try await record(of: task, in: secondLedger)?.failuresInARow
                    seen.change { $0 = count }
                    lookCount.change { $0 += 1 }
                }
            }
            func wait(for what: String, _ condition: () -> Bool) async throws {
                let end = ContinuousClock.now + patience
                while !condition() {
                    guard ContinuousClock.now < end else { throw LedgerViolation("a listener was not told of \(what)") }
                    try await Task.sleep(for: .milliseconds(1))
                }
            }
            try await wait(for: "the beginning") { lookCount.value > 0 }
            try await change(task, in: ledger) { _, _ in }
            try await wait(for: "a new task") { seen.value == 0 }
            for (number, operatorChange) in Self.operatorChanges.enumerated() {
                try await change(task, in: ledger) { record, _ in
                    operatorChange(&record, timetable)
                    record.failuresInARow = number + 1
                }
                try await wait(for: "change \(number + 1) of an operator") { seen.value == number + 1 }
            }
            try await ledger.delete(task)
            try await wait(for: "a task that was forgotten") { seen.value == nil }
            group.cancelAll()
        }
    }

    // MARK: What is written

    /// A time in January 2027.
    private static func minute(_ number: Int) -> UnixTime {
        UnixTime(milliseconds: 1_800_000_000_000 + Int64(number) * 60_000)
    }

    private static let definition = TaskDefinition(.every(.seconds(60)))

    /// An attempt that ended a second after its time.
    private static func run(_ identifier: String, minute: Int, state: RunRecord.State = .succeeded) -> RunRecord {
        let time = self.minute(minute)
        var run = RunRecord(Occurrence(identifier, .schedule, time), due: time + .milliseconds(5))
        run.state = state
        run.holder = RunRecord.Holder(
            attemptIdentifier: "attempt \(minute)",
            worker: "it's \"worker\" 1",
            token: FencingToken(rawValue: 1 << 53),
            slot: minute.isMultiple(of: 2) ? minute : nil
        )
        run.startTime = time + .milliseconds(10)
        run.endTime = time + .seconds(1)
        return run
    }

    private static func omission(minute: Int) -> Omission {
        let occurrence = Occurrence("omitted \(minute)", .schedule, Self.minute(minute))
        return Omission(first: occurrence, last: occurrence, count: 1, reason: .missed)
    }

    private func key(_ task: String) -> TaskKey {
        TaskKey(scheduler: scheduler, task: "it's \"\(task)\" 🔒 $1 {a}")
    }

    private func record(of task: TaskKey, in ledger: (any LedgerStorage)? = nil) async throws -> TaskRecord? {
        try await (ledger ?? self.ledger).tasks(of: task.scheduler, .only([task.task])).records[task.task]
    }

    /// Changes the record of a task, which is made if there is none.
    @discardableResult
    private func change<Answer: Sendable>(
        _ task: TaskKey,
        in ledger: any LedgerStorage,
        _ change: @escaping @Sendable (inout TaskRecord, DecisionContext) throws -> Answer
    ) async throws -> Answer {
        let timetable = try Self.definition.validated(as: task.task)
        return try await ledger.decide(about: task, lookingUp: nil) { record, reading in
            var changed = record ?? TaskRecord(Self.definition, revision: 1, at: Self.minute(0), by: timetable)
            // Also if it throws, so that the ledger has something to undo.
            defer { record = changed }
            return try change(&changed, reading)
        }
    }
}

/// Throws a ``LedgerViolation`` where a promise is broken.
func expect(_ condition: Bool, _ violation: String) throws(LedgerViolation) {
    guard condition else { throw LedgerViolation(violation) }
}

/// A promise that a ledger broke.
struct LedgerViolation: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) {
        self.description = description
    }
}

private struct Undo: Error {}
