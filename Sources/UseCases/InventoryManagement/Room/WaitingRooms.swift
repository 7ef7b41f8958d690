// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import Synchronization

/// The waiting rooms that contain buyers of this process.
///
/// The queue is in the database. A process reports its arrivals and departures in one transaction, which also returns
/// their positions. It polls again whenever the queue may have changed.
final class WaitingRooms: Sendable {
    private struct Room {
        var buyers = RoomBuyers()
        /// Triggers a poll of the room.
        let watcher: ChangeWatcher = ChangeWatcher()
    }

    private struct State {
        var lastBuyerNumber: Int64 = 0
        var lastReportNumber = 0
        /// The rooms that a task of this process is polling.
        var rooms: [Name: Room] = [:]
    }

    private let database: any SQLDatabase
    private let runtime: Runtime
    /// A random identifier of this process.
    private let processID: String
    /// The time after which a database outage fails the waiting buyers, and a silent process is presumed dead.
    ///
    /// Each process reports four times within this period.
    private let timeout: Duration
    private let state = Mutex(State())

    init(_ database: any SQLDatabase, _ runtime: Runtime, timeout: Duration = .seconds(15)) {
        self.database = database
        self.runtime = runtime
        self.timeout = timeout
        processID = String(runtime.randomBits(), radix: 36)
    }

    /// Waits for the turn of a new buyer.
    ///
    /// - Returns: The buyer's number, which the caller must pass to ``leave(_:_:)``.
    /// - Throws: `CancellationError` or ``StockError``; in both cases the buyer has left the queue.
    func enter(_ room: String, size: Int, _ onPositionChange: (@Sendable (Int) -> Void)?) async throws -> Int64 {
        let buyer = state.withLock { state in
            state.lastBuyerNumber += 1
            return state.lastBuyerNumber
        }
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { turn in
                add(
                    RoomBuyers.Waiter(roomSize: size, continuation: turn, onPositionChange: onPositionChange),
                    as: buyer,
                    to: room
                )
                // The cancellation handler may have run before the buyer was added.
                if Task.isCancelled { cancelWait(room, buyer) }
            }
        } onCancel: {
            cancelWait(room, buyer)
        }
        return buyer
    }

    private func add(_ waiter: RoomBuyers.Waiter, as buyer: Int64, to room: String) {
        let newWatcher: ChangeWatcher? = state.withLock { state in
            let isNew: Bool = state.rooms[Name(room)] == nil
            state.rooms[Name(room), default: Room()].buyers.add(waiter, as: buyer)
            state.rooms[Name(room)]?.watcher.wake()
            return isNew ? state.rooms[Name(room)]?.watcher : nil
        }
        guard let newWatcher else { return }
        // Polling needs an unstructured task, because it must continue after the first buyer leaves.
        Task(executorPreference: runtime.executor) { [self] in try await poll(to: room, newWatcher) }
    }

    /// Removes a waiting buyer from the queue, and resumes it with `CancellationError`.
    private func cancelWait(_ room: String, _ buyer: Int64) {
        removeBuyer(from: room) { $0.removeWaiter(buyer) }?.resume(throwing: CancellationError())
    }

    func leave(_ room: String, _ buyer: Int64) {
        removeBuyer(from: room) { $0.remove(buyer) }
    }

    /// Removes a buyer with `body`, and wakes the polling task to report the change.
    @discardableResult
    private func removeBuyer<Answer: Sendable>(from room: String, _ body: (inout RoomBuyers) -> Answer?) -> Answer? {
        state.withLock { state in
            guard let index = state.rooms.index(forKey: Name(room)) else { return nil }
            state.rooms.values[index].watcher.wake()
            return body(&state.rooms.values[index].buyers)
        }
    }

    // MARK: Polling

    /// Polls a room whenever it may have changed, until this process has no buyers in it.
    private func poll(to room: String, _ watcher: ChangeWatcher) async throws {
        let queue = RoomQueue(room: room, process: processID)
        var detector = DeadProcessDetector(timeout: timeout)
        var dead: Set<String> = []
        var stored: (number: Int, time: ContinuousClock.Instant)?
        try await watcher.run(on: database.changes(of: queue.topic), runtime) {
            let began = runtime.now()
            // A report that fails loses its changes, so the next one is complete.
            let last: (number: Int, time: ContinuousClock.Instant)? = stored.take()
            let report: RoomQueue.Report = makeReport(for: room, after: last?.number)
            if let last, report.changes.isEmpty, began - last.time < timeout / 4 {
                stored = last
                notifyBuyers(
                    try await queue.buyersBefore(amongFirst: report.relevantPlaceCount, in: database),
                    in: room
                )
            } else {
                guard let response = try await queue.store(report, without: dead, in: database) else { return .zero }
                dead = detector.findDeadProcesses(at: response.reports, runtime.now())
                stored = (report.number, began)
                notifyBuyers(response.buyersBefore, in: room)
            }
            if report.isLast, closeIfEmpty(room) { return nil }
            // Throttle polling, so that all processes together use only a small share of the database's time.
            try? await runtime.sleep(for: min(max(.milliseconds(20), (runtime.now() - began) * 10), .milliseconds(500)))
            return timeout / 4
        } onFailure: { error, outage in
            detector.reset()
            dead = []
            guard outage > timeout || (error as? StorageError)?.rejectionMessage != nil else { return }
            fail(error, in: room)
            if closeIfEmpty(room) { throw error }
        }
    }

    private func makeReport(for room: String, after base: Int?) -> RoomQueue.Report {
        state.withLock { state in
            state.lastReportNumber += 1
            return RoomQueue.Report(
                number: state.lastReportNumber,
                base: base,
                changes: state.rooms[Name(room)]?.buyers.takeChanges(isComplete: base == nil) ?? RoomBuyers.Changes(),
                isLast: state.rooms[Name(room)]?.buyers.isEmpty != false,
                relevantPlaceCount: state.rooms[Name(room)]?.buyers.relevantPlaceCount ?? 0
            )
        }
    }

    /// Admits the buyers whose turn has come, and reports new positions to the others.
    private func notifyBuyers(_ buyersBefore: [Int64: Int], in room: String) {
        let updates = state.withLock { $0.rooms[Name(room)]?.buyers.admit(buyersBefore) }
        for notice in updates?.positionUpdates ?? [] { notice.notify(notice.ahead) }
        for turn in updates?.turns ?? [] { turn.resume() }
    }

    private func fail(_ error: any Error, in room: String) {
        let turns = state.withLock { $0.rooms[Name(room)]?.buyers.removeAllWaiters() } ?? []
        let error = (error as? StorageError).map(StockError.init) ?? error
        for turn in turns { turn.resume(throwing: error) }
    }

    /// Closes the room if this process has no buyers in it.
    ///
    /// - Returns: Whether the room is closed, so that polling can stop.
    private func closeIfEmpty(_ room: String) -> Bool {
        state.withLock { state in
            guard state.rooms[Name(room)]?.buyers.isEmpty != false else { return false }
            state.rooms[Name(room)] = nil
            return true
        }
    }
}
