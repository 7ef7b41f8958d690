// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import Redlock
import Synchronization

/// The latest reading of each dashboard part, and the journal of recent events.
///
/// Requests are served from the latest readings, so the load on servers and stores does not depend on the number of
/// visitors.
package final class Overview: Sendable {
    /// All readings and the journal at one point in time.
    struct Snapshot: Sendable {
        /// The latest reading of each part that has been read at least once.
        var readings: [Part: Reading] = [:]
        var journal = Journal()

        /// The active alerts, failures first, omitting those that a reported outage explains.
        var alerts: [(part: Part, trouble: Alert)] {
            var all = Part.allCases.flatMap { part in (readings[part]?.alerts ?? []).map { (part, $0) } }
            let outages: Set<Alert.Service> = Set(all.compactMap(\.1.outage))
            all.removeAll { $0.1.isExplained(by: outages) }
            return all.filter { $0.1.severity == .failure } + all.filter { $0.1.severity == .warning }
        }
    }

    let sources: DataSources
    let interval: Duration
    private let state = Mutex(Snapshot())

    /// The ratio of the delay between reads to a read's duration, which keeps a server busy at most 10 % of the time.
    private static let pollDelayFactor = 9
    private static let maximumPollDelay = Duration.seconds(60)
    /// The ratio of the delay between reads to the processor time of a read, which keeps this process's share below 7 %.
    private static let processorDelayFactor: Int = 14
    /// The minimum time before a slow read makes its part stale; it must also take three times as long as the last.
    private static let minimumReadTimeout: Duration = .seconds(30)

    package init(of sources: DataSources, every interval: Duration) {
        self.sources = sources
        self.interval = interval
    }

    var snapshot: Snapshot { state.withLock { $0 } }

    /// Polls all parts, each at its own rate, until the task is cancelled.
    package func poll() async {
        await withDiscardingTaskGroup { group in
            for part in Part.allCases {
                group.addTask { await self.poll(part) }
            }
        }
    }

    private func poll(_ part: Part) async {
        var previousDuration = Duration.zero
        while !Task.isCancelled {
            let began = ContinuousClock.now
            let reading = await read(part)
            // A single slow read, or a failed one, indicates waiting rather than load, so it does not delay the next.
            let time = reading.hasOutage ? .zero : began.duration(to: .now)
            try? await Task.sleep(for: delay(after: reading, lasting: min(time, previousDuration)))
            previousDuration = time
        }
    }

    private func delay(after reading: Reading, lasting time: Duration) -> Duration {
        max(
            interval,
            min(time * Self.pollDelayFactor, Self.maximumPollDelay),
            reading.processorTime * Self.processorDelayFactor
        )
    }

    /// Reads a part immediately, and updates the snapshot.
    @discardableResult
    func read(_ part: Part) async -> Reading {
        let start: clock_t = clock()
        var reading = await sources.read(part, after: snapshot.readings[part])
        let time: Duration = Duration(from: reading.time, to: Date())
        // The locks are the only part that can be large; another's read may coincide with theirs.
        if part == .locks { reading.processorTime = min(time, .microseconds(clock() - start)) }
        let delay: Duration = delay(after: reading, lasting: time)
        reading.expiry = Date() + (delay + max(time * 3, Self.minimumReadTimeout)) / .seconds(1)
        state.withLock { state in
            let previous = state.readings[part]
            // An action triggers an extra read, which may finish before a slower read that started earlier.
            guard previous.map({ $0.number < reading.number }) ?? true else { return }
            state.journal.record(reading)
            state.readings[part] = reading
        }
        return reading
    }

    func addToJournal(_ entry: Journal.Entry) {
        state.withLock { $0.journal.add(entry) }
    }
}
