// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import HTMLMarkup

/// A snapshot of one subject on the dashboard, such as the nodes, an election, a scheduler or a pool.
protocol Panel: Sendable {
    /// The name that distinguishes the panel within its part, or nil if a store has only one such panel.
    var name: String? { get }
    /// A status summary of a few words.
    var headline: String { get }
    var alerts: [Alert] { get }
    /// Whether some of its subject is out of use for now, which needs no alert.
    var isReduced: Bool { get }
    /// Whether all of the panel's data could be read.
    var isComplete: Bool { get }
    /// One sentence for each role that a process has, such as leader; the journal records when roles begin and end.
    var roles: Set<String> { get }
    var json: JSONObject { get }
    var gauges: [Gauge] { get }
    func markup(for viewer: ViewOptions) -> Markup
}

extension Panel {
    var name: String? { nil }
    var alerts: [Alert] { [] }
    var isReduced: Bool { false }
    var isComplete: Bool { true }
    var roles: Set<String> { [] }
}

/// A problem that needs an operator's attention.
struct Alert: Hashable, Sendable {
    enum Severity: String, Sendable {
        /// The system is degraded, but working.
        case warning
        /// Work is stalled, or may produce wrong results.
        case failure
    }

    enum Service: Hashable, Sendable {
        case locks
        case store(String)
    }

    let severity: Severity
    /// The alert's identity, which stays the same while its text may change.
    var subject: String
    let text: String
    /// The service that is down, if this alert reports an outage.
    var outage: Service?
    /// The service whose outage would explain this alert; during such an outage, this alert is suppressed.
    var cause: Service?
    /// The task whose page explains the alert.
    var task: TaskAddress?

    func isExplained(by outages: Set<Service>) -> Bool { cause.map(outages.contains) ?? false }
}

/// One sample of a Prometheus metric.
struct Gauge: Sendable {
    /// The metric's name, without the prefix `redlock_`.
    let name: String
    let help: String
    var labels: [(name: String, value: String)]
    let value: Double

    init(_ name: String, _ help: String, _ labels: KeyValuePairs<String, String> = [:], _ value: Double) {
        self.name = name
        self.help = help
        self.labels = labels.map { ($0.key, $0.value) }
        self.value = value
    }

    init(_ name: String, _ help: String, _ labels: KeyValuePairs<String, String> = [:], _ count: Int) {
        self.init(name, help, labels, Double(count))
    }

    init(_ name: String, _ help: String, _ labels: KeyValuePairs<String, String> = [:], _ isTrue: Bool) {
        self.init(name, help, labels, isTrue ? 1 : 0)
    }
}
