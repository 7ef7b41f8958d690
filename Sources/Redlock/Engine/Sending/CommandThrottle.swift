// SPDX-License-Identifier: Apache-2.0

import DequeModule
import HeapModule
import LockCore

/// Backpressure: limits the commands in flight to each node, and queues the rounds that do not fit.
///
/// Without a limit, a burst takes a healthy node longer than the node timeout, and all its commands fail together.
/// A queued round has not read the clock yet, so time in the queue counts against neither a timeout nor a validity.
/// Follow-up commands of a round in flight count towards the limit, but are never queued.
final class CommandThrottle {
    /// The classes of work that follow renewals, in this order.
    enum Priority: Int, CaseIterable {
        case release
        /// Acquires, places in queues, and reads.
        case acquire
    }

    private struct Renewal: Comparable {
        let deadline: Instant
        let start: () -> Void

        static func < (left: Self, right: Self) -> Bool { left.deadline < right.deadline }
        static func == (left: Self, right: Self) -> Bool { left.deadline == right.deadline }
    }

    /// One command may be in flight for each 100 µs of the node timeout; a node needs less than 10 µs for one.
    private static let nanosecondsPerCommand: Int64 = 100_000
    private static let windows: ClosedRange<Int> = 32...4_096

    private let surroundings: any Surroundings
    private let fixedWindow: Int?
    private var fullWindow: Int = 0
    /// The limit for renewals; other work stops at half of it, so that renewals always find room.
    @exclusivity(unchecked) private var window: Int = 0
    /// The cost of the commands in flight, by node.
    @exclusivity(unchecked) private var loads: [Int]
    private var renewals: Heap<Renewal> = []
    private var queues: [Deque<() -> Void>] = Priority.allCases.map { _ in [] }
    @exclusivity(unchecked) private var queuedCount: Int = 0
    private var isDispatchScheduled: Bool = false

    init(nodeCount: Int, configuration: RedlockConfiguration, surroundings: any Surroundings) {
        self.surroundings = surroundings
        fixedWindow = configuration.commandWindow
        loads = Array(repeating: 0, count: nodeCount)
        resize(nodeTimeoutNanoseconds: configuration.nodeTimeout.nanoseconds)
    }

    func resize(nodeTimeoutNanoseconds: Int64) {
        let size: Int = Int(nodeTimeoutNanoseconds / Self.nanosecondsPerCommand)
        fullWindow = fixedWindow ?? min(max(size, Self.windows.lowerBound), Self.windows.upperBound)
        window = fullWindow
    }

    // MARK: Starting work

    /// Whether a release or an acquire can start immediately.
    var hasRoom: Bool { queuedCount == 0 && load < window / 2 }

    /// Starts the work now if there is room, and otherwise in its turn.
    func run(_ priority: Priority, _ start: @escaping () -> Void) {
        guard !hasRoom else { return start() }
        queues[priority.rawValue].append(start)
        queuedCount += 1
        scheduleDispatch()
    }

    /// The same for a renewal; queued renewals start in the order of their deadlines.
    func renew(by deadline: Instant, _ start: @escaping () -> Void) {
        if renewals.isEmpty, load < window { return start() }
        renewals.insert(Renewal(deadline: deadline, start: start))
        queuedCount += 1
        scheduleDispatch()
    }

    // MARK: Accounting

    func sent(cost: Int, to nodes: NodeSet) {
        for node in nodes { loads[node] += cost }
    }

    /// Notes a reply or a failure.
    func completed(cost: Int, at node: Int) {
        loads[node] -= cost
        if queuedCount > 0 { scheduleDispatch() }
    }

    /// Halves the window if a node timed out during a burst: it is slower than assumed, or other clients load it too.
    func nodeTimedOut() {
        if queuedCount > 0 { window = max(window / 2, min(fullWindow, Self.windows.lowerBound)) }
    }

    private var load: Int { loads.reduce(0, max) }

    /// Waits until half of the room is free, so that many commands share a write.
    private func scheduleDispatch() {
        guard !isDispatchScheduled, load <= (renewals.isEmpty ? window / 4 : window / 2) else { return }
        isDispatchScheduled = true
        _ = surroundings.schedule(at: surroundings.now) { [self] in dispatch() }
    }

    private func dispatch() {
        window = min(fullWindow, window + window / 64 + 1)
        while let start = takeNext() {
            queuedCount -= 1
            start()
        }
        isDispatchScheduled = false
    }

    private func takeNext() -> (() -> Void)? {
        if !renewals.isEmpty { return load < window ? renewals.popMin()?.start : nil }
        guard load < window / 2, let index = queues.firstIndex(where: { !$0.isEmpty }) else { return nil }
        return queues[index].popFirst()
    }
}

extension NodeCommand {
    /// The approximate work for a node, in units of one command on one lock.
    var cost: Int {
        switch self {
        case .acquire(let command): command.keys.lock.cost
        case .release(let command): command.keys.lock.cost
        case .extend(let command): command.keys.lock.nameCount
        default: 1
        }
    }
}

extension LockKind {
    fileprivate var cost: Int { nameCount + (slotCount ?? 0) / 8 }
}
