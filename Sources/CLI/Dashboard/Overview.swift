// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import Redlock
import Synchronization

/// The latest reading of each part, and what has happened since the start.
///
/// Visitors get what was read last: however many there are, servers and stores have the same load.
package final class Overview: Sendable {
    /// Everything at one moment.
    struct Snapshot: Sendable {
        /// A part is missing until it was read for the first time.
        var readings: [Part: Reading] = [:]
        var journal = Journal()

        /// The failures first, without the consequences of an outage.
        var troubles: [(part: Part, trouble: Trouble)] {
            var all = Part.allCases.flatMap { part in (readings[part]?.troubles ?? []).map { (part, $0) } }
            let outages: Set<Trouble.Service> = Set(all.compactMap(\.1.outage))
            all.removeAll { $0.1.isExplained(by: outages) }
            return all.filter { $0.1.severity == .failure } + all.filter { $0.1.severity == .warning }
        }
    }

    let sources: Sources
    let interval: Duration
    private let state = Mutex(Snapshot())

    /// A part rests for so many times as long as it took to read: it keeps a server busy for a tenth of the time at most.
    private static let restFactor = 9
    private static let longestRest = Duration.seconds(60)
    /// A part is stale when a read takes this long, and three times as long as the previous one.
    private static let shortestReadTimeout: Duration = .seconds(30)

    package init(of sources: Sources, every interval: Duration) {
        self.sources = sources
        self.interval = interval
    }

    var snapshot: Snapshot { state.withLock { $0 } }

    /// Reads all parts again and again, each at its own pace, until the task is cancelled.
    package func follow() async {
        await withDiscardingTaskGroup { group in
            for part in Part.allCases {
                group.addTask { await self.follow(part) }
            }
        }
    }

    private func follow(_ part: Part) async {
        var formerTime = Duration.zero
        while !Task.isCancelled {
            let began = ContinuousClock.now
            let reading = await read(part)
            // A reading that was slow once, or has met a failure, has waited rather than worked: what follows is to show soon.
            let time = reading.hasMetOutage ? .zero : began.duration(to: .now)
            let rest = min(min(time, formerTime) * Self.restFactor, Self.longestRest)
            formerTime = time
            try? await Task.sleep(for: max(interval, rest))
        }
    }

    /// Reads a part now.
    @discardableResult
    func read(_ part: Part) async -> Reading {
        var reading = await sources.read(part, after: snapshot.readings[part])
        let time: Duration = Duration(from: reading.time, to: Date())
        let rest: Duration = max(interval, min(time * Self.restFactor, Self.longestRest))
        reading.expiry = Date() + (rest + max(time * 3, Self.shortestReadTimeout)) / .seconds(1)
        state.withLock { state in
            let former = state.readings[part]
            // An action has its part read out of turn, which may overtake a slow reading.
            guard former.map({ $0.number < reading.number }) ?? true else { return }
            state.journal.note(reading)
            state.readings[part] = reading
        }
        return reading
    }

    func note(_ entry: Journal.Entry) {
        state.withLock { $0.journal.add(entry) }
    }
}
