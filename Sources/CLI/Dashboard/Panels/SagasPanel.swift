// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import HTMLMarkup
import MicroservicesCoordination
import Redlock

/// The panel for one saga log.
struct SagasPanel: Panel {
    private let store: String
    private let statistics: SagaStatistics
    /// The stuck sagas, then the other open sagas, then the most recently ended ones.
    private let sagas: [SagaStatus]

    private static let openSagaLimit = 500
    private static let endedSagaLimit = 5

    init(_ log: SagaLog, in store: String) async throws {
        self.store = store
        statistics = try await log.statistics()
        let open = try await log.sagas(in: [.stuck, .running, .compensating], limit: Self.openSagaLimit)
        let ended = try await log.sagas(in: [.completed, .compensated], limit: Self.endedSagaLimit)
        // A saga that ended between the two queries appears in both results.
        sagas = open.filter { saga in !ended.contains { $0.id == saga.id } } + ended
    }

    private func count(_ states: SagaState...) -> Int {
        statistics.definitions.flatMap { definition in states.map { definition.counts[$0] ?? 0 } }.reduce(0, +)
    }

    private var openCount: Int { count(.running, .compensating, .stuck) }

    var headline: String {
        "\(count(.stuck).withThousandsSeparators) stuck, \(count(.running, .compensating).withThousandsSeparators) in progress"
    }

    var alerts: [Alert] {
        statistics.definitions.flatMap { definition in
            let version = "\(definition.version)"
            let first = sagas.first { $0.state == .stuck && $0.version == definition.version }
            let stuck = definition.counts[.stuck].map { count in
                "\(count.counting("saga")) of \(version) \(count == 1 ? "is" : "are") stuck"
                    + (first.map { " at \(SagaText(saga: $0).summary)" } ?? "") + "; fix the cause, then retry"
            }
            let orphaned =
                definition.isOrphaned ? "No running coordinator has \(version), so its sagas are stalled" : nil
            return [("stuck", stuck), ("orphaned", orphaned)].compactMap { subject, text in
                text.map { Alert(severity: .failure, subject: "\(subject) \(version)", text: $0) }
            }
        }
    }

    var roles: Set<String> {
        Set(
            statistics.definitions.flatMap { definition in
                definition.coordinators.map { "\($0.name) coordinates \(definition.version)" }
            }
        )
    }

    var json: JSONObject {
        SagaStatisticsText(statistics: statistics).json + ["sagas": sagas.map { SagaText(saga: $0).json }]
    }

    var gauges: [Gauge] {
        statistics.definitions.flatMap { definition in
            let version = "\(definition.version)"
            let labels: KeyValuePairs = ["definition": version]
            let age = definition.oldestOpen ?? .zero
            return SagaState.allCases.map {
                Gauge(
                    "sagas",
                    "How many sagas the log has in the state.",
                    ["definition": version, "state": $0.rawValue],
                    definition.counts[$0] ?? 0
                )
            } + [
                Gauge("saga_coordinators", "How many coordinators run.", labels, definition.coordinators.count),
                Gauge(
                    "saga_oldest_open_age_seconds",
                    "The age of the oldest saga that has not ended.",
                    labels,
                    age / .seconds(1)
                ),
            ]
        }
    }

    func markup(for viewer: ViewOptions) -> Markup {
        guard !statistics.definitions.isEmpty else { return .note("There are no sagas, and no coordinator runs.") }
        let selection = viewer.select(sagas.map(SagaText.init), "saga") { $0.columns }
        let titles = ["Saga", "Definition", "State", "Duration", "Key", "Detail", "Action"]
        let list = Markup.table("Sagas", titles, selection.shown) { text in
            let saga = text.saga
            return [
                .code("\(saga.id)"), .noWrap("\(saga.version)"), .state(saga.state.rawValue, Self.tone(of: saga.state)),
                .noWrap(saga.duration.briefText), Markup(saga.key ?? ""), Markup(text.summary),
                saga.state == .stuck ? viewer.link(to: Action(.retry, "\(saga.id)", in: store)) : "",
            ]
        }
        let states: [SagaState] = [.stuck, .running, .compensating, .completed, .compensated]
        let counts = Markup.table(
            "Definitions",
            [
                "Definition", "Stuck", "Running", "Compensating", "Completed", "Compensated",
                "Coordinators (shards held last)",
            ],
            statistics.definitions
        ) { definition in
            let coordinators = definition.coordinators.map { "\($0.name) (\($0.shardCount.counting("shard")))" }
            return [.code("\(definition.version)")]
                + states.map { .noWrap((definition.counts[$0] ?? 0).withThousandsSeparators) }
                + [coordinators.isEmpty ? "none" : Markup(coordinators.joined(separator: ", "))]
        }
        let rest: Markup? =
            openCount > Self.openSagaLimit
            ? .note("Only \(Self.openSagaLimit) open sagas were read; `redlock saga list` has all.") : nil
        return .html("\(list)\(selection.remark)\(rest)\(counts)")
    }

    private static func tone(of state: SagaState) -> Tone {
        switch state {
        case .stuck: .bad
        case .completed: .good
        case .compensated: .neutral
        default: .busy
        }
    }
}
