// SPDX-License-Identifier: Apache-2.0

import MicroservicesCoordination
import Redlock

/// The sagas of a log in numbers, for people and as JSON.
package struct SagaStatisticsText {
    package let statistics: SagaStatistics

    package init(statistics: SagaStatistics) {
        self.statistics = statistics
    }

    /// The results of calls that are told one by one.
    private static let kinds: [SagaEvent.Kind] = [.duplicate, .refused, .postponed, .failed]

    package func lines(_ style: TextStyle) -> [String] {
        let definitions = statistics.definitions
        guard !definitions.isEmpty else { return ["there are no sagas, and no coordinator runs"] }
        let sagas = style.table(
            ["DEFINITION"] + SagaState.allCases.map { $0.rawValue.uppercased() } + ["OVERDUE", "OLDEST OPEN"],
            definitions.map { (Self.columns(of: $0), $0.counts[.stuck] == nil ? nil : .red) }
        )
        let coordinators = style.table(
            ["DEFINITION", "COORDINATOR", "SHARDS"],
            definitions.flatMap { definition in
                definition.coordinators.map {
                    (["\(definition.version)", $0.name, "\($0.shardCount) of \(definition.shardCount)"], nil)
                }
            }
        )
        let participants = style.table(
            ["PARTICIPANT", "CALLS IN 1H"] + Self.kinds.map { $0.rawValue.uppercased() },
            statistics.participants.map { (Self.columns(of: $0), nil) }
        )
        let orphans = definitions.filter(\.isOrphaned).map {
            style.coloured(
                "\($0.version) is orphaned: run a coordinator that has this version, or a migration from it",
                .red
            )
        }
        return Array([sagas, coordinators, participants, orphans].filter { !$0.isEmpty }.joined(separator: [""]))
    }

    private static func columns(of definition: SagaStatistics.Definition) -> [String] {
        let counts = SagaState.allCases.map { "\(definition.counts[$0] ?? 0)" }
        return ["\(definition.version)"] + counts + [
            "\(definition.overdueCount)", definition.oldestOpen?.briefText ?? "-",
        ]
    }

    private static func columns(of participant: SagaStatistics.Participant) -> [String] {
        let total = participant.calls.values.reduce(0, +)
        return [participant.name, "\(total)"]
            + kinds.map { kind in participant.calls[kind].map { "\($0) (\($0 * 100 / total) %)" } ?? "0" }
    }

    package var json: JSONLine {
        .object([
            ("definitions", .array(statistics.definitions.map(Self.json))),
            ("participants", .array(statistics.participants.map(Self.json))),
        ])
    }

    private static func json(of definition: SagaStatistics.Definition) -> JSONLine {
        let coordinators = definition.coordinators.map {
            JSONLine.object([("name", .string($0.name)), ("shards", .optional($0.shardCount))])
        }
        var fields: [(String, JSONLine)] = [
            ("definition", .string(definition.version.name)), ("version", .optional(definition.version.number)),
        ]
        fields += SagaState.allCases.map { ($0.rawValue, .optional(definition.counts[$0] ?? 0)) }
        fields += [
            ("overdue", .optional(definition.overdueCount)),
            ("oldestOpenMilliseconds", .milliseconds(definition.oldestOpen)),
            ("orphaned", .boolean(definition.isOrphaned)), ("shards", .optional(definition.shardCount)),
            ("coordinators", .array(coordinators)),
        ]
        return .object(fields)
    }

    private static func json(of participant: SagaStatistics.Participant) -> JSONLine {
        let counts = kinds.map { ($0.rawValue, JSONLine.optional(participant.calls[$0] ?? 0)) }
        return .object(
            [("participant", .string(participant.name)), ("calls", .optional(participant.calls.values.reduce(0, +)))]
                + counts
        )
    }
}
