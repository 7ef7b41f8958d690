// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import HTMLMarkup

/// One thing that a part shows, as it was at one moment: the nodes, an election, a scheduler, a pool.
protocol Panel: Sendable {
    /// Its name among the others of its part; nil if a store has only one.
    var name: String? { get }
    /// How it is, in a few words.
    var headline: String { get }
    var troubles: [Trouble] { get }
    /// False if some of it could not be read.
    var isComplete: Bool { get }
    /// What processes do in it, each as a sentence: the journal tells when they begin and end.
    var roles: Set<String> { get }
    var json: JSONObject { get }
    var gauges: [Gauge] { get }
    func markup(for viewer: Viewer) -> Markup
}

extension Panel {
    var name: String? { nil }
    var troubles: [Trouble] { [] }
    var isComplete: Bool { true }
    var roles: Set<String> { [] }
}

/// What needs an operator.
struct Trouble: Hashable, Sendable {
    enum Severity: String, Sendable {
        /// Work goes on, with less reserve.
        case warning
        /// Work stands still, or may go wrong.
        case failure
    }

    enum Service: Hashable, Sendable {
        case locks
        case store(String)
    }

    let severity: Severity
    /// The same for as long as the trouble lasts, while its text may change.
    var subject: String
    let text: String
    /// The service whose outage this reports.
    var outage: Service?
    /// The service whose outage would explain it; only that outage is then listed.
    var cause: Service?

    func isExplained(by outages: Set<Service>) -> Bool { cause.map(outages.contains) ?? false }
}

/// A number for monitoring.
struct Gauge: Sendable {
    /// Without `redlock_` in front.
    let name: String
    let help: String
    var labels: [(name: String, value: String)]
    let value: Double

    init(_ name: String, _ help: String, _ labels: KeyValuePairs<String, String> = [:], _ value: Double) {
        (self.name, self.help, self.labels, self.value) = (name, help, labels.map { ($0.key, $0.value) }, value)
    }

    init(_ name: String, _ help: String, _ labels: KeyValuePairs<String, String> = [:], _ count: Int) {
        self.init(name, help, labels, Double(count))
    }

    init(_ name: String, _ help: String, _ labels: KeyValuePairs<String, String> = [:], _ isTrue: Bool) {
        self.init(name, help, labels, isTrue ? 1 : 0)
    }
}
