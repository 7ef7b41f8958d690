// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import Synchronization

extension LockClient {
    /// An executor that runs tasks on the client's event loop, which avoids thread hops around lock calls.
    ///
    /// A thread hop costs about as much as a round trip to a nearby server.
    ///
    ///     try await withTaskExecutorPreference(client.taskExecutor) {
    ///         try await client.withLock("account/7") { lease in … }
    ///     }
    ///
    /// Use it only for short, I/O-bound work. A task or child task that computes or blocks stalls the event loop,
    /// including lease renewal. Let these tasks finish before the event loop shuts down, or they never resume.
    public var taskExecutor: any TaskExecutor { core.taskExecutor }
}

/// Runs the jobs of tasks on an event loop, between everything else that happens there.
///
/// An event loop does not look at its sockets while there is something to run at once, and jobs that call for each other
/// would keep it from that for as long as they go on: no reply would be read. So every few milliseconds they wait for a
/// moment in which the loop has nothing else to do.
final class EventLoopTaskExecutor: TaskExecutor {
    private struct State {
        /// Until when jobs may follow each other.
        var stretchEnd = NIODeadline.uptimeNanoseconds(0)
        var waiting: [UnownedJob] = []
        /// Jobs that the loop enqueues can follow each other without end; one of them among the waiting jobs allows a pause.
        var hasJobFromLoop = false
    }

    private struct WeakReference {
        weak var executor: EventLoopTaskExecutor?
    }

    private static let inUse = Mutex<[WeakReference]>([])

    /// Longer than what else the loop has to do at once, as a rule; if it is not, the next pause will be.
    private static let pause = TimeAmount.microseconds(50)

    private let eventLoop: any EventLoop
    private let stretch: TimeAmount
    private let state = Mutex(State())

    init(_ eventLoop: any EventLoop, stretch: TimeAmount = .milliseconds(5)) {
        self.eventLoop = eventLoop
        self.stretch = stretch
    }

    /// All clients on an event loop have one executor: with two, the jobs of each would fill the pauses of the other.
    static func shared(on eventLoop: any EventLoop) -> EventLoopTaskExecutor {
        inUse.withLock { inUse in
            inUse.removeAll { $0.executor == nil }
            if let executor = inUse.compactMap(\.executor).first(where: { $0.eventLoop === eventLoop }) {
                return executor
            }
            let executor = EventLoopTaskExecutor(eventLoop)
            inUse.append(WeakReference(executor: executor))
            return executor
        }
    }

    /// While jobs wait, one `runOrPause` or its pause is pending, and takes them all: a call for each job takes longer.
    func enqueue(_ job: consuming ExecutorJob) {
        let (job, isFromLoop) = (UnownedJob(job), eventLoop.inEventLoop)
        let isFirst = state.withLock { state in
            state.waiting.append(job)
            if isFromLoop { state.hasJobFromLoop = true }
            return state.waiting.count == 1
        }
        guard isFirst else { return }
        eventLoop.execute(runOrPause)
    }

    private func runOrPause() {
        let mustPause = state.withLock { $0.hasJobFromLoop && NIODeadline.now() >= $0.stretchEnd }
        guard mustPause else { return runWaitingJobs() }
        eventLoop.scheduleTask(in: Self.pause) { [self] in
            state.withLock { $0.stretchEnd = .now() + stretch }
            runWaitingJobs()
        }
    }

    private func runWaitingJobs() {
        let jobs = state.withLock { state in
            state.hasJobFromLoop = false
            return exchange(&state.waiting, with: [])
        }
        for job in jobs { job.runSynchronously(on: asUnownedTaskExecutor()) }
    }
}
