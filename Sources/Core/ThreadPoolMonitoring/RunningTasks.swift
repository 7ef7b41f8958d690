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

        /// In the ABI of a job, the ID follows the object header, two words for the scheduler and 32 bits of flags.
        private static let idOffset: Int = 4 * MemoryLayout<UInt>.size + 4

        private let query: cthreadlocal_query

        /// Observes the pool of the current task; nil on any other executor, or if the variables cannot be located.
        init?() {
            guard let queue = JobQueue.current, let offsets = Self.offsets else { return nil }
            query = cthreadlocal_query(
                key_offset: offsets.queue,
                key: queue.address,
                pointer_offset: offsets.task,
                field_offset: Self.idOffset
            )
        }

        /// The IDs of the tasks, because their addresses are reused; nil if other threads cannot be read.
        var snapshot: Set<UInt32>? {
            var tasks: [UInt32] = Array(repeating: 0, count: 1_024)
            let count: Int = cthreadlocal_collect(query, &tasks, tasks.count)
            return count < 0 ? nil : Set(tasks.prefix(count))
        }
    }
#else
    /// Other platforms have only the heartbeat.
    struct RunningTasks {
        let snapshot: Set<UInt32>?

        init?() { nil }
    }
#endif
