// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import CDispatch
    import Dispatch
    import SwiftShims
    import Synchronization

    /// A read-only view of the Dispatch queue behind a cooperative pool, which the runtime never frees.
    ///
    /// Neither Swift nor Dispatch reports completed jobs, and thread statistics cannot distinguish them from Dispatch's own activity.
    /// This type therefore reads two words of the queue object, and never follows a pointer.
    struct JobQueue: @unchecked Sendable {
        private static let layout: QueueLayout? = QueueLayout()

        private let queue: dispatch_queue_t

        /// Nil on any other executor.
        static var current: JobQueue? {
            let queue: dispatch_queue_t = dispatch_get_current_queue()
            let label: String = String(cString: dispatch_queue_get_label(queue))
            return label == "Swift global concurrent queue" ? JobQueue(queue: queue) : nil
        }

        var address: UInt { UInt(bitPattern: queue) }

        /// Nil if the layout is not recognised.
        var snapshot: JobQueueSnapshot? {
            guard let layout = Self.layout else { return nil }
            return JobQueueSnapshot(
                head: word(layout.head, of: queue),
                occupancy: word(layout.occupancy, of: queue) / layout.jobUnit
            )
        }
    }

    /// The positions of private fields, found by observing a scratch queue, so that no offset is assumed.
    private struct QueueLayout {
        let head: Int
        let occupancy: Int
        /// What one job adds to the occupancy word, whose lower bits are flags.
        let jobUnit: UInt64

        init?() {
            let scratch: DispatchQueue = DispatchQueue(label: "redlock.queue-layout", attributes: .concurrent)
            let queue: dispatch_queue_t = scratch.sync { dispatch_get_current_queue() }
            let idle: [UInt64] = words(of: queue)
            let occupied: [UInt64] = scratch.sync { words(of: queue) }

            scratch.suspend()
            defer { scratch.resume() }
            scratch.async {}
            let oneJob: [UInt64] = words(of: queue)
            scratch.async {}
            let twoJobs: [UInt64] = words(of: queue)

            // The first job is both head and tail, and the second replaces only the tail.
            let tails: [Int] = idle.indices.filter { idle[$0] == 0 && oneJob[$0] != twoJobs[$0] }
            let heads: [Int] = idle.indices.filter { index in tails.contains { twoJobs[index] == oneJob[$0] } }
            let counters: [Int] = idle.indices.filter { (occupied[$0] &- idle[$0]).nonzeroBitCount == 1 }
            guard heads.count == 1, counters.count == 1 else { return nil }
            (head, occupancy) = (heads[0], counters[0])
            jobUnit = occupied[occupancy] &- idle[occupancy]
        }
    }

    private func word(_ index: Int, of queue: dispatch_queue_t) -> UInt64 {
        UnsafeRawPointer(queue).assumingMemoryBound(to: Atomic<UInt64>.self)[index].load(ordering: .relaxed)
    }

    private func words(of queue: dispatch_queue_t) -> [UInt64] {
        (0..<_swift_stdlib_malloc_size(UnsafeRawPointer(queue)) / 8).map { word($0, of: queue) }
    }
#else
    /// Other platforms have only the heartbeat.
    struct JobQueue {
        static let current: JobQueue? = nil
        let snapshot: JobQueueSnapshot?
    }
#endif
