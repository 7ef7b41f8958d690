// SPDX-License-Identifier: Apache-2.0

import Redlock

/// How often one occurrence may run.
public struct Delivery: Hashable, Sendable, Codable {
    /// How many attempts there are at most; nil if a second one is never made.
    let attempts: Int?
    /// The pause before the second attempt, and the longest one, in milliseconds.
    let firstPause: Int64
    let longestPause: Int64

    /// Once, or not at all: an occurrence whose worker was gone before it told the end is not run again, as it may have done its
    /// work.
    public static let atMostOnce = Delivery(attempts: nil, firstPause: 0, longestPause: 0)

    /// Until it succeeds: again after an error, and again after its worker was gone.
    ///
    /// So the work may be done twice. Every attempt has a higher fencing token than those before, and ``Run/isRecovery`` tells
    /// whether the end of the one before is unknown.
    ///
    /// - Parameters:
    ///   - attempts: how many there are at most, the first one included. An attempt that ends because its worker is shut down, or
    ///     loses the lock, does not count.
    ///   - backoff: how long to wait after an error. After a worker was gone, there is no pause.
    public static func atLeastOnce(attempts: Int = 10, backoff: Backoff = .exponential()) -> Delivery {
        Delivery(attempts: attempts, firstPause: backoff.first.milliseconds, longestPause: backoff.longest.milliseconds)
    }

    /// The pause before the next attempt, which doubles with each failure.
    func pause(afterFailures count: Int) -> Duration {
        var pause = firstPause
        for _ in 1..<max(count, 1) where pause < longestPause { pause += min(pause, longestPause - pause) }
        return .milliseconds(pause)
    }
}

/// How long to wait between the attempts of one occurrence.
public struct Backoff: Hashable, Sendable {
    let first: Duration
    let longest: Duration

    /// The same pause each time.
    public static func constant(_ pause: Duration) -> Backoff { Backoff(first: pause, longest: pause) }

    /// A pause that doubles with each attempt.
    public static func exponential(
        from first: Duration = .seconds(1),
        to longest: Duration = .seconds(300)
    ) -> Backoff {
        Backoff(first: first, longest: longest)
    }
}

/// What becomes of the times at which a task is due while it runs.
///
/// An occurrence that waits for another attempt counts as running.
public struct WhileRunning: Hashable, Sendable, Codable {
    enum Rule: String, Codable {
        case skip, buffer, allow, cancelOther
    }

    let rule: Rule
    /// How many occurrences wait, or run at a time.
    let limit: Int
    /// How long the run that is cancelled may take to end, in milliseconds.
    let grace: Int64

    /// They are left out.
    public static let skip = WhileRunning(rule: .skip, limit: 0, grace: 0)

    /// The first of them runs afterwards; the others are left out.
    public static let bufferOne = buffer(atMost: 1)

    /// The first of them run afterwards, one after the other; the others are left out.
    ///
    /// - Parameter count: how many wait at most, 1 to 100.
    public static func buffer(atMost count: Int) -> WhileRunning {
        WhileRunning(rule: .buffer, limit: count, grace: 0)
    }

    /// So many occurrences run at the same time, each on any worker; what is due while all do is left out.
    ///
    /// - Parameter count: 2 to 100.
    public static func allow(_ count: Int) -> WhileRunning {
        WhileRunning(rule: .allow, limit: count, grace: 0)
    }

    /// What runs is cancelled, and the newest of them runs as soon as it has ended.
    ///
    /// - Parameter grace: how long a run may go on after that, before it is told that it does not end. Nothing ends it by
    ///   force: the next one waits for it.
    public static func cancelOther(grace: Duration = .seconds(10)) -> WhileRunning {
        WhileRunning(rule: .cancelOther, limit: 0, grace: grace.milliseconds)
    }

    /// How many occurrences may run at a time.
    var runsAtATime: Int { rule == .allow ? limit : 1 }

    /// How many occurrences may run and wait so that an operator cannot add another one.
    var placesForTriggers: Int {
        switch rule {
        case .skip, .allow: runsAtATime
        case .buffer: runsAtATime + limit
        // Whatever waits makes room for it.
        case .cancelOther: .max
        }
    }
}

/// What becomes of the times at which a task was due and no worker could start it, in an outage or while all were shut down.
public struct CatchUp: Hashable, Sendable, Codable {
    /// How old an occurrence may be, in milliseconds.
    let age: Int64
    /// How many run.
    let count: Int

    /// They are left out, unless the delay is shorter than 15 s, in which another worker takes over.
    public static let none = latest(within: .seconds(15))

    /// The last of them runs, late; the others are left out.
    ///
    /// - Parameter age: how late it may start.
    public static func latest(within age: Duration) -> CatchUp { CatchUp(age: age.milliseconds, count: 1) }

    /// The last of them run, one after the other, the oldest first.
    ///
    /// - Parameters:
    ///   - age: how late they may start.
    ///   - count: how many run at most, 1 to 1,000.
    public static func all(within age: Duration, atMost count: Int = 100) -> CatchUp {
        CatchUp(age: age.milliseconds, count: count)
    }
}
