// SPDX-License-Identifier: Apache-2.0

import Dispatch

/// Runs on a thread that may wait for a database or a file, so that no thread of Swift concurrency does.
func onThread<Value: Sendable, Failure: Error>(
    of queue: DispatchQueue,
    _ body: @escaping @Sendable () throws(Failure) -> Value
) async throws(Failure) -> Value {
    let outcome: Result<Value, Failure> = await withCheckedContinuation { continuation in
        queue.async {
            let outcome: Result<Value, Failure>
            do throws(Failure) { outcome = .success(try body()) } catch { outcome = .failure(error) }
            continuation.resume(returning: outcome)
        }
    }
    return try outcome.get()
}
