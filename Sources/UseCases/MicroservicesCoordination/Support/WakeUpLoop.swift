// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Looks at the log whenever there is a reason to: a change, a wake-up, or the end of a pause.
///
/// A wake-up that comes during a look is kept, and leads to one more. The loop runs once.
struct WakeUpLoop: Sendable {
    private let wakeUps = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    /// After this time the log is looked at in any case, as the hint of a change may be lost.
    static let longestPause = Duration.seconds(1)

    func wake() { wakeUps.continuation.yield() }

    /// Looks until the task is cancelled.
    ///
    /// - Parameter look: answers the pause until the next look, or nil to end.
    func run(on changes: AsyncStream<Void>, _ runtime: Runtime, look: () async -> Duration?) async {
        let listener = Task(executorPreference: runtime.executor) { for await _ in changes { wake() } }
        var timer: Task<Void, any Error>?
        wake()
        for await _ in wakeUps.stream {
            timer?.cancel()
            guard !Task.isCancelled, let pause = await look() else { break }
            timer = Task(executorPreference: runtime.executor) {
                try await runtime.sleep(for: min(pause, Self.longestPause))
                wake()
            }
        }
        timer?.cancel()
        listener.cancel()
    }
}
