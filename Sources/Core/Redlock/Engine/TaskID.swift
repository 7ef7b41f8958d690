// SPDX-License-Identifier: Apache-2.0

/// The identity of a task.
///
/// It is the runtime's serial number of the task, because the address of a finished task is soon reused.
struct TaskID: Hashable, Sendable {
    private let number: UInt64

    /// The identity of the current task; nil outside a task.
    static var current: TaskID? {
        withUnsafeCurrentTask { task in
            task.map { TaskID(number: serialNumber(of: unsafeBitCast($0, to: UnownedJob.self))) }
        }
    }
}

/// The entry point of the stable runtime ABI behind `UnownedJob.description`; a task is a job.
@_silgen_name("swift_task_getJobTaskId")
private func serialNumber(of job: UnownedJob) -> UInt64
