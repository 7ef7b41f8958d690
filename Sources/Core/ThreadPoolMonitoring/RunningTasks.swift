// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import CThreadLocal

    /// Identifies the tasks that the threads of a pool are running.
    ///
    /// An actor runs its whole mailbox as one job of the pool, so only the current task of its thread shows its progress.
    struct RunningTasks {
        /// The thread-local variables for the current task and queue, located by their values on the first pool thread that asks.
        private static let offsets: (task: Int, queue: Int)? = withUnsafeCurrentTask { task in
            var (taskOffset, queueOffset): (Int, Int) = (0, 0)
            guard let task, let queue = JobQueue.current,
                cthreadlocal_find(withUnsafeBytes(of: task) { $0.load(as: UInt.self) }, &taskOffset),
                cthreadlocal_find(queue.address, &queueOffset)
            else { return nil }
            return (taskOffset, queueOffset)
        }

        private let queue: JobQueue
        private let offsets: (task: Int, queue: Int)

        /// Observes the pool of the current task; nil on any other executor, or if the variables cannot be located.
        init?() {
            guard let queue = JobQueue.current, let offsets = Self.offsets else { return nil }
            (self.queue, self.offsets) = (queue, offsets)
        }

        /// The addresses of the tasks, which are never dereferenced; nil if other threads cannot be read.
        var snapshot: Set<UInt>? {
            var tasks: [UInt] = Array(repeating: 0, count: 1_024)
            let count: Int = cthreadlocal_collect(offsets.task, offsets.queue, queue.address, &tasks, tasks.count)
            return count < 0 ? nil : Set(tasks.prefix(count))
        }
    }
#else
    /// Other platforms have only the heartbeat.
    struct RunningTasks {
        let snapshot: Set<UInt>?

        init?() { nil }
    }
#endif
