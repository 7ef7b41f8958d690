// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// The elections to show: the nodes keep no list, so one without candidates is known only from earlier polls.
final class KnownElections: Sendable {
    private static let retention: Duration = .seconds(3_600)

    /// When each was first found without a candidate; nil while it has one.
    private let vacancies: Mutex<[String: ContinuousClock.Instant?]> = Mutex([:])

    /// Returns the given elections, and those that lost their last candidate within the retention.
    func names(withCandidates current: [String], at now: ContinuousClock.Instant) -> [String] {
        vacancies.withLock { vacancies in
            for (name, since) in vacancies {
                let start: ContinuousClock.Instant = since ?? now
                vacancies.updateValue(start, forKey: name)
                if now - start >= Self.retention { vacancies.removeValue(forKey: name) }
            }
            for name in current { vacancies.updateValue(nil, forKey: name) }
            return vacancies.keys.sorted()
        }
    }
}
