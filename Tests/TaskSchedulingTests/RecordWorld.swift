// SPDX-License-Identifier: Apache-2.0

import Redlock

@testable import TaskScheduling

/// A task, a few workers and an operator, with a judge who keeps books of his own.
///
/// Time passes in seconds. The task is due every 2 s, and after the deploy every 3 s.
struct RecordWorld: Hashable {
    /// A worker: without a grant it is idle, with a run it works.
    struct Worker: Hashable {
        var grant: RunRecord.Holder?
        /// The revision of the code that it had when it got the lock.
        var revision = 0
        var run: RunRecord?
        /// Whether it has told the end already, and waits for the answer.
        var hasToldEnd = false
    }

    /// What an operator or a deploy does, once each.
    enum Wish: Int, Hashable {
        case pause, resume, resumeAndCatchUp, trigger, triggerAgain, deploy, backfill
    }

    /// What the judge knows of an occurrence.
    struct Story: Hashable {
        var startCount = 0
        var omissionCount = 0
        var lastToken: Int64 = 0
        var hasSucceeded = false
    }

    static let end = 6

    let rules: RecordRules
    private(set) var record: TaskRecord
    private(set) var time = 0
    private(set) var workers: [Worker]
    /// The grants under which locks are held, by their slots.
    private(set) var locks: [Int?: FencingToken] = [:]
    private(set) var lastTokens: [Int?: Int64] = [nil: 0, 0: 200, 1: 100]
    /// How many crashes, lost answers and lost locks are still to come.
    private(set) var faultCount: Int
    private(set) var wishes: [Wish]
    private(set) var deployTime: Int?
    private(set) var stories: [Int: Story] = [:]
    private var formerTrigger: RunRecord?
    private var formerBackfill: RunRecord?

    init(_ rules: RecordRules, faultCount: Int, wishes: [Wish]) {
        self.rules = rules
        record = TaskRecord(rules.definition, revision: 1, at: .second(0), by: rules.timetable)
        workers = Array(repeating: Worker(), count: 2)
        self.faultCount = faultCount
        self.wishes = wishes
    }
}

/// What is the same in all states of a world, which share it.
final class RecordRules: Hashable, Sendable {
    let definition: TaskDefinition
    let timetable: Timetable
    let newDefinition: TaskDefinition
    let newTimetable: Timetable
    let mistake: RecordMistake?

    init(
        delivery: Delivery,
        whileRunning: WhileRunning,
        newWhileRunning: WhileRunning? = nil,
        catchUp: CatchUp,
        mistake: RecordMistake? = nil
    ) throws {
        func definition(_ interval: Duration, _ whileRunning: WhileRunning) -> TaskDefinition {
            TaskDefinition(.every(interval), delivery: delivery, whileRunning: whileRunning, catchUp: catchUp)
        }
        self.definition = definition(.seconds(2), whileRunning)
        newDefinition = definition(.seconds(3), newWhileRunning ?? whileRunning)
        timetable = try self.definition.validated(as: "task")
        newTimetable = try newDefinition.validated(as: "task")
        self.mistake = mistake
    }

    static func == (one: RecordRules, other: RecordRules) -> Bool { one === other }

    func hash(into hasher: inout Hasher) {}
}

/// Mistakes in the decisions, which the judge must notice.
enum RecordMistake: CaseIterable {
    /// The cursor stays where it is when an occurrence begins.
    case cursorLeftBehind
    /// A deploy leaves the cursor where it is.
    case deployWithThePast
    /// A worker whose revision is outdated can claim.
    case outdatedCodeRuns
    /// A worker can claim that had the lock earlier than another one.
    case olderGrantClaims
    /// The end that a former worker tells ends the attempt of its successor.
    case lateEndTaken
    /// A lock of one slot is taken as a sign that the workers of all slots are gone.
    case otherSlotsTakenOver
    /// Another attempt may run in any slot.
    case attemptsChangeSlots
}

/// What went wrong.
struct RecordViolation: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

// MARK: - What can happen

extension RecordWorld {
    enum Step: Hashable {
        case secondPasses
        case lockGranted(slot: Int?)
        /// A lock ends whose holder is gone, or could not renew it.
        case lockEnds(slot: Int?)
        case claim(Int, isAnswered: Bool)
        case finish(Int, RunEnding, isAnswered: Bool)
        case crash(Int)
        case wish(Wish)
    }

    /// All that can happen next.
    var steps: [Step] {
        var steps = time < Self.end ? [Step.secondPasses] : []
        if workers.contains(where: { $0.grant == nil }) {
            steps += wantedSlots.filter { locks[$0] == nil }.map { .lockGranted(slot: $0) }
        }
        steps += locks.keys.filter { faultCount > 0 || !hasHolder($0) }.map { .lockEnds(slot: $0) }
        for (number, worker) in workers.enumerated() where worker.grant != nil {
            steps += self.steps(of: worker, number)
        }
        return steps + wishes.filter(isPossible).map { .wish($0) }
    }

    private func steps(of worker: Worker, _ number: Int) -> [Step] {
        var steps: [Step] = []
        if worker.run == nil {
            steps.append(.claim(number, isAnswered: true))
            if faultCount > 0 { steps.append(.claim(number, isAnswered: false)) }
        } else {
            steps.append(.finish(number, .succeeded, isAnswered: true))
            if !worker.hasToldEnd { steps.append(.finish(number, .failed(reason: ""), isAnswered: true)) }
            if !worker.hasToldEnd, faultCount > 0 { steps.append(.finish(number, .succeeded, isAnswered: false)) }
        }
        if faultCount > 0 { steps.append(.crash(number)) }
        return steps
    }

    /// The locks that workers want: to start what is due, and to find out whether the worker of a run is gone.
    private var wantedSlots: Set<Int?> {
        var slots = Set(record.open.filter { $0.state == .running }.map(\.slot))
        if let start = record.nextStart(by: currentTimetable), start <= .second(Double(time)) {
            slots.insert(record.earliestStart(by: currentTimetable)?.slot)
        }
        return slots
    }

    private func isPossible(_ wish: Wish) -> Bool {
        switch wish {
        case .pause: record.pause == nil
        case .resume, .resumeAndCatchUp: record.pause != nil
        case .triggerAgain: !wishes.contains(.trigger)
        case .trigger, .deploy: true
        case .backfill: time >= 2
        }
    }

    private var currentTimetable: Timetable { deployTime == nil ? rules.timetable : rules.newTimetable }

    /// The world after one more step.
    func after(_ step: Step) throws(RecordViolation) -> RecordWorld {
        var next = self
        try next.take(step)
        next.forgetWhatDecidesNothing()
        try next.judge()
        return next
    }

    private mutating func take(_ step: Step) throws(RecordViolation) {
        switch step {
        case .secondPasses: time += 1
        case .lockGranted(let slot): grant(slot)
        case .lockEnds(let slot):
            if hasHolder(slot) { faultCount -= 1 }
            locks[slot] = nil
        case .claim(let number, let isAnswered):
            if !isAnswered { faultCount -= 1 }
            try claim(number, isAnswered: isAnswered)
        case .finish(let number, let ending, let isAnswered):
            if !isAnswered { faultCount -= 1 }
            try finish(number, as: ending, isAnswered: isAnswered)
        case .crash(let number):
            faultCount -= 1
            workers[number] = Worker()
        case .wish(let wish):
            wishes.removeAll { $0 == wish }
            try fulfil(wish)
        }
    }

    private mutating func grant(_ slot: Int?) {
        guard let number = workers.firstIndex(where: { $0.grant == nil }) else { return }
        let token = lastTokens[slot, default: 0] + 1
        lastTokens[slot] = token
        locks[slot] = FencingToken(rawValue: token)
        workers[number].grant = RunRecord.Holder(
            attemptIdentifier: "\(token)",
            worker: "",
            token: FencingToken(rawValue: token),
            slot: slot
        )
        workers[number].revision = record.revision ?? 0
    }

    /// A worker has nothing more to do with its grant.
    private mutating func release(_ number: Int) {
        if let grant = workers[number].grant, hasLock(workers[number]) { locks[grant.slot] = nil }
        workers[number] = Worker()
    }

    private mutating func fulfil(_ wish: Wish) throws(RecordViolation) {
        let now = UnixTime.second(Double(time))
        switch wish {
        case .pause: record.pause(note: nil, at: now)
        case .resume, .resumeAndCatchUp:
            record.resume(isCatchingUp: wish == .resumeAndCatchUp, at: now, by: currentTimetable)
        case .trigger, .triggerAgain: _ = record.trigger(key: "a", note: nil, former: formerTrigger, at: now)
        case .backfill:
            record.backfill(
                key: "a",
                from: .second(1),
                through: .second(2),
                pace: .zero,
                former: formerBackfill,
                at: now,
                by: currentTimetable
            )
        case .deploy:
            let cursor = record.cursor
            let registration = record.register(
                rules.newDefinition,
                revision: 2,
                support: .some,
                at: now,
                by: rules.timetable,
                replacedBy: rules.newTimetable
            )
            guard registration == .adopted else { throw RecordViolation("a higher revision was not taken") }
            if rules.mistake == .deployWithThePast { record.cursor = cursor }
            deployTime = time
        }
        try readNews()
    }

    /// Has states that differ only in what people read count as the same.
    private mutating func forgetWhatDecidesNothing() {
        record.previousSuccess = nil
        record.failuresInARow = 0
        for index in record.open.indices { record.open[index].startTime = nil }
        workers.sort { ($0.grant?.attemptIdentifier ?? "") < ($1.grant?.attemptIdentifier ?? "") }
    }
}

// MARK: - Locks

extension RecordWorld {
    /// Whether the lock is still held under the grant of the worker.
    private func hasLock(_ worker: Worker) -> Bool { worker.grant.map { locks[$0.slot] == $0.token } ?? false }

    /// Whether a lock has a holder that is alive.
    private func hasHolder(_ slot: Int?) -> Bool { workers.contains { $0.grant?.slot == slot && hasLock($0) } }
}

// MARK: - Claims and ends, and what the judge says of them

extension RecordWorld {
    private mutating func claim(_ number: Int, isAnswered: Bool) throws(RecordViolation) {
        guard let grant = workers[number].grant else { return }
        let cursor = record.cursor
        if rules.mistake == .olderGrantClaims { record.tokens = [:] }
        if rules.mistake == .otherSlotsTakenOver || rules.mistake == .attemptsChangeSlots {
            for index in record.open.indices {
                if record.open[index].attempt > 1 { record.open[index].formerSlot = grant.slot }
                if rules.mistake == .otherSlotsTakenOver { record.open[index].holder?.slot = grant.slot }
            }
        }
        let wasRunning = record.open.contains { $0.holder?.attemptIdentifier == grant.attemptIdentifier }
        let answer = record.claim(
            grant,
            revision: rules.mistake == .outdatedCodeRuns ? .max : workers[number].revision,
            at: .second(Double(time)),
            by: currentTimetable
        )
        if rules.mistake == .cursorLeftBehind { record.cursor = cursor }
        try readNews()
        guard case .run(let run) = answer else {
            if isAnswered { release(number) }
            return
        }
        if !wasRunning { try judgeStart(of: run, by: workers[number]) }
        if isAnswered { workers[number].run = run }
    }

    private mutating func judgeStart(of run: RunRecord, by worker: Worker) throws(RecordViolation) {
        func require(_ condition: Bool, _ violation: String) throws(RecordViolation) {
            guard condition else { throw RecordViolation("\(run.text), attempt \(run.attempt): \(violation)") }
        }
        var story = stories[run.occurrence.number, default: Story()]
        let token = run.fencingToken?.rawValue ?? 0
        try require(run.due <= .second(Double(time)), "it started before it was due")
        try require(token > story.lastToken, "its token is not higher than before")
        let others = workers.count { $0.run != nil && !$0.hasToldEnd && hasLock($0) }
        try require(others < record.definition.whileRunning.maximumConcurrentRuns, "it started beside \(others) others")
        try require(!story.hasSucceeded, "it started again after it had succeeded")
        try require(story.startCount == 0 || rules.definition.delivery != .atMostOnce, "it started twice")
        try require(worker.revision == record.revision, "it was started by outdated code")
        if let deployTime, run.attempt == 1, run.occurrence.origin == .schedule {
            try require(run.occurrence.number > deployTime, "it is due by the schedule from before the deploy")
        }
        story.startCount += 1
        story.lastToken = token
        stories[run.occurrence.number] = story
    }

    private mutating func finish(_ number: Int, as ending: RunEnding, isAnswered: Bool) throws(RecordViolation) {
        guard let grant = workers[number].grant, let run = workers[number].run else { return }
        let isTaken = record.finish(
            grant.attemptIdentifier,
            as: ending,
            at: .second(Double(time)),
            by: currentTimetable
        )
        if !isTaken, rules.mistake == .lateEndTaken,
            let successor = record.open.first(where: { $0.state == .running && $0.occurrence == run.occurrence })
        {
            record.end(successor, as: ending, at: .second(Double(time)))
        }
        try readNews()
        let isTold = workers[number].hasToldEnd
        if isTaken, isTold { throw RecordViolation("\(run.text): the same end was taken twice") }
        if !isTaken, !isTold, hasLock(workers[number]) {
            throw RecordViolation("\(run.text): the end was refused that the holder of the lock told")
        }
        if isTaken, ending == .succeeded { stories[run.occurrence.number]?.hasSucceeded = true }
        if isAnswered { release(number) } else { workers[number].hasToldEnd = true }
    }

    /// Puts into the judge's books what was added to the account.
    private mutating func readNews() throws(RecordViolation) {
        for entry in record.news {
            switch entry {
            case .run(let run):
                if run.occurrence.origin == .trigger { formerTrigger = run }
                if run.occurrence.origin == .backfill { formerBackfill = run }
                try judgeEnd(of: run)
            case .omission(let omission):
                let interval = omission.reason == .superseded || deployTime == nil ? 2 : 3
                let times = stride(from: omission.first.number, through: omission.last.number, by: interval)
                guard Array(times).count == omission.count else {
                    throw RecordViolation("\(omission.count) times were left out from \(times)")
                }
                for time in times { stories[time, default: Story()].omissionCount += 1 }
            }
        }
        record.news = []
    }

    private func judgeEnd(of run: RunRecord) throws(RecordViolation) {
        let worker = workers.first { $0.grant?.attemptIdentifier == run.holder?.attemptIdentifier && $0.run != nil }
        if run.state == .lost, let worker, hasLock(worker) {
            throw RecordViolation("\(run.text): its worker was taken for gone and had the lock")
        }
        let isOver = !record.open.contains { $0.occurrence == run.occurrence }
        if run.state != .succeeded, isOver, record.definition.whileRunning.rule != .cancelOther,
            run.failureCount < record.definition.delivery.attempts ?? 0
        {
            throw RecordViolation("\(run.text): it was given up with attempts left")
        }
    }

    // MARK: What holds at all times

    private func judge() throws(RecordViolation) {
        for number in 1...Self.end {
            let story = stories[number, default: Story()]
            let isKnown = story.startCount > 0 || record.open.contains { $0.occurrence.number == number }
            let entryCount = story.omissionCount + (isKnown ? 1 : 0)
            guard entryCount == (isDoneWith(number) ? 1 : 0) else {
                let cursor = record.cursor.time
                throw RecordViolation("\(number) is \(entryCount) times in the account, with the cursor at \(cursor)")
            }
        }
        guard record.open.count <= 5 else { throw RecordViolation("\(record.open.count) occurrences are open") }
        try judgeProgress()
    }

    /// Whether a second is a time of the schedule up to the cursor.
    private func isDoneWith(_ number: Int) -> Bool {
        let cursor = Int(record.cursor.time.second)
        if let deployTime, number > deployTime { return number <= cursor && number.isMultiple(of: 3) }
        return number <= min(cursor, deployTime ?? cursor) && number.isMultiple(of: 2)
    }

    /// Lets one good worker do what there is to do: it must come to an end.
    private func judgeProgress() throws(RecordViolation) {
        var record = self.record
        if record.pause == nil, !record.open.isEmpty, !record.open.contains(where: { $0.state == .running }),
            record.nextStart(by: currentTimetable) == nil
        {
            throw RecordViolation("what waits never starts: \(record.open.map(\.text))")
        }
        guard let start = record.nextStart(by: currentTimetable) else { return }
        let slot = record.earliestStart(by: currentTimetable)?.slot
        let holder = RunRecord.Holder(
            attemptIdentifier: "progress",
            worker: "",
            token: FencingToken(rawValue: 1_000),
            slot: slot
        )
        let answer = record.claim(
            holder,
            revision: record.revision,
            at: max(start, .second(Double(time))),
            by: currentTimetable
        )
        if case .run = answer { return }
        let next = record.nextStart(by: currentTimetable)
        guard next ?? start + .seconds(1) > start || record.earliestStart(by: currentTimetable)?.slot != slot else {
            throw RecordViolation("a worker is told to start something at \(start), and is given nothing")
        }
    }
}

extension Occurrence {
    /// What the judge has it under: its second, if it is a time of the schedule.
    fileprivate var number: Int {
        switch origin {
        case .schedule: Int(time.second)
        case .trigger, .predecessor: 1_000
        case .backfill: 2_000 + Int(time.second)
        }
    }
}
