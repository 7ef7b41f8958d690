// SPDX-License-Identifier: Apache-2.0

/// A failed attempt of a task on this worker, with its error.
public struct TaskFailure: Sendable {
    /// The name of the task.
    public let task: String
    /// The occurrence that failed.
    public let occurrence: Occurrence
    /// The number of the attempt, from 1.
    public let attempt: Int
    /// The error that the body threw, or an error that describes the exceeded time limit.
    public let error: any Error
}
