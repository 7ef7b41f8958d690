// SPDX-License-Identifier: Apache-2.0

/// The exponential backoff and attempt limit for failed calls.
public struct SagaRetryPolicy: Hashable, Sendable {
    /// The backoff delay after the first failure, from 1 ms to ``longestPause``; 100 ms by default.
    ///
    /// It doubles with each further failure, and jitter shortens each delay by up to half.
    public var firstPause: Duration
    /// The maximum backoff delay, from ``firstPause`` to a day; 60 s by default.
    ///
    /// A step can request a longer delay. A lower value resumes sooner after an outage, but uses up attempts faster.
    public var longestPause: Duration
    /// The number of failed calls after which a pivot, a retriable step or a compensation is stuck.
    ///
    /// The default is 100; the minimum is 1. An action with a compensation is instead retried until the deadline,
    /// unless the policy is its own; see ``SagaStage/retrying(_:)``.
    public var attempts: Int

    /// Creates a policy, whose defaults outlast an outage of about an hour.
    public init(firstPause: Duration = .milliseconds(100), longestPause: Duration = .seconds(60), attempts: Int = 100) {
        self.firstPause = firstPause
        self.longestPause = longestPause
        self.attempts = attempts
    }

    /// Returns the backoff delay before the next attempt.
    ///
    /// - Parameters:
    ///   - requestedDelay: The minimum delay that the step requested.
    ///   - jitter: A random number from 0 to 1.
    func backoffDelay(afterFailures count: Int, atLeast requestedDelay: Duration, random jitter: Double) -> Duration {
        let backoff = min(firstPause * (1 << min(count - 1, 30)), longestPause) * (1 - jitter / 2)
        return min(
            max(backoff, requestedDelay, Duration.validDelayRange.lowerBound),
            Duration.validDelayRange.upperBound
        )
    }

    func validate() throws(SagaError) {
        guard attempts >= 1, firstPause <= longestPause,
            [firstPause, longestPause].allSatisfy(Duration.validDelayRange.contains)
        else {
            throw SagaError(
                .invalidArgument,
                "a retry policy needs at least one attempt, and a backoff between 1 ms and a day"
            )
        }
    }
}

extension Duration {
    /// The valid range for backoff delays and timeouts.
    static let validDelayRange = Duration.milliseconds(1)...Duration.seconds(86_400)
}
