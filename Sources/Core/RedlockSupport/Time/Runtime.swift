// SPDX-License-Identifier: Apache-2.0

/// What a use case needs besides its client and its store: a clock, waiting, chance, and a place for tasks of its own.
///
/// A use case takes it from its client, and has no other way to these, so that it runs unchanged in a simulation.
package struct Runtime: Sendable {
    /// The continuous clock, by which leases end.
    package let now: @Sendable () -> ContinuousClock.Instant
    /// The wall clock since 1970, which may be wrong and may jump: for people, and as a hint.
    package let wallTime: @Sendable () -> Duration
    /// 64 bits of chance.
    package let randomBits: @Sendable () -> UInt64
    /// Where tasks of the use case run; wherever Swift puts them if nil.
    package let executor: (any TaskExecutor)?
    private let wait: @Sendable (Duration) async throws -> Void

    package init(
        now: @escaping @Sendable () -> ContinuousClock.Instant,
        wallTime: @escaping @Sendable () -> Duration,
        randomBits: @escaping @Sendable () -> UInt64,
        executor: (any TaskExecutor)?,
        sleep: @escaping @Sendable (Duration) async throws -> Void
    ) {
        self.now = now
        self.wallTime = wallTime
        self.randomBits = randomBits
        self.executor = executor
        wait = sleep
    }

    /// The clocks, the chance and the tasks of this process.
    package static let system = Runtime(
        now: { .now },
        wallTime: { .microseconds(WallClock.microseconds) },
        randomBits: { .random(in: 0...(.max)) },
        executor: nil,
        sleep: { try await Task.sleep(for: $0) }
    )

    /// Waits.
    ///
    /// - Throws: `CancellationError`, at once, if the task is cancelled.
    package func sleep(for duration: Duration) async throws {
        try await wait(duration)
    }

    /// Waits for a timeout on user code, which takes real time even if a test advances the clock; a simulation controls both.
    ///
    /// It sleeps in 50 slices, so that a backlog delays the timeout as much as code that suspends that often.
    package func sleep(forUserCode duration: Duration) async throws {
        guard executor == nil else { return try await wait(duration) }
        for _ in 0..<50 { try await Task.sleep(for: duration / 50) }
    }

    /// A number from 0 to 1, by which those that do the same do not all come at once.
    package func chance() -> Double {
        Double(randomBits() >> 11) / Double((1 << 53) - 1)
    }
}
