// SPDX-License-Identifier: Apache-2.0

import Foundation
import MicroservicesCoordination
import Redlock

/// One saga, as text and as JSON.
package struct SagaText {
    package let saga: SagaStatus

    package init(saga: SagaStatus) {
        self.saga = saga
    }

    /// Returns the confirmation that follows an operator's decision, such as a retry.
    package func line(after decision: String) -> String {
        "\(decision): \(saga.id) is \(saga.state)" + (orphanNotice.map { "; \($0)" } ?? "")
    }

    package var columns: [String] {
        ["\(saga.id)", "\(saga.version)", "\(saga.state)", saga.duration.briefText]
            + [saga.key ?? "", summary].map(Reporter.sanitized)
    }

    var orphanNotice: String? { saga.isOrphaned ? "no running coordinator has \(saga.version)" : nil }

    /// A short status: the saga's problem or abort reason, or else its current steps.
    package var summary: String {
        let problem = saga.steps.first { $0.state == .stuck } ?? saga.steps.first { $0.problem != nil }
        let operation = saga.abortReason == nil ? "" : "compensation of "
        let running = saga.steps.filter { $0.state == .running }.map(\.name).joined(separator: ", ")
        let waiting: String? = saga.steps.first { $0.state == .waiting }.flatMap { step in
            step.nextAttempt.map { "waiting at \(step.name) until \(UnixTime($0))" }
        }
        let text =
            problem.map { "\(operation)\($0.name): \($0.problem ?? "")" } ?? saga.abortReason
            ?? (running.isEmpty ? waiting : "at \(running)")
        return [text, orphanNotice].compactMap { $0 }.joined(separator: "; ")
    }

    package var colour: TextStyle.Colour? { saga.state == .stuck ? .red : saga.isOrphaned ? .yellow : nil }

    package var json: JSONObject { fields }

    package var fields: JSONObject {
        let steps = saga.steps.map { step in
            JSONObject([
                "step": step.name,
                "stage": step.stage,
                "state": step.state.rawValue,
                "problem": step.problem,
                "nextAttemptMilliseconds": step.nextAttempt,
            ])
        }
        return [
            "id": "\(saga.id)",
            "definition": saga.version.name,
            "version": saga.version.number,
            "key": saga.key,
            "state": saga.state.rawValue,
            "orphaned": saga.isOrphaned,
            "abortReason": saga.abortReason,
            "startedMilliseconds": saga.started,
            "deadlineMilliseconds": saga.deadline,
            "endedMilliseconds": saga.ended,
            "steps": steps,
        ]
    }
}

/// A list of sagas, one per line.
package struct SagaListText {
    package let sagas: [SagaText]
    /// The states by which the list was filtered, or empty for all states.
    let states: [SagaState]
    let hasMore: Bool

    package init(sagas: [SagaText], states: [SagaState], hasMore: Bool) {
        self.sagas = sagas
        self.states = states
        self.hasMore = hasMore
    }

    package func lines(_ style: TextStyle) -> [String] {
        guard !sagas.isEmpty else {
            return [
                states.isEmpty ? "there are no sagas" : "no saga is \(states.map(\.rawValue).joined(separator: " or "))"
            ]
        }
        return style.table(
            ["SAGA", "DEFINITION", "STATE", "DURATION", "KEY", "DETAIL"],
            sagas.map { ($0.columns, $0.colour) }
        )
            + (hasMore ? ["there are more: see --limit and --state"] : [])
    }

    package var json: JSONObject { ["sagas": sagas.map(\.json), "more": hasMore] }
}

/// The details of one saga, with its steps and timeline.
package struct SagaTimelineText {
    package let saga: SagaStatus
    package let timeline: [SagaTimelineEntry]
    package let input: String?

    package init(saga: SagaStatus, timeline: [SagaTimelineEntry], input: String?) {
        self.saga = saga
        self.timeline = timeline
        self.input = input
    }

    package func lines(_ style: TextStyle) -> [String] {
        let parts = [
            detailLines,
            style.table(
                ["STAGE", "STEP", "STATE", ""],
                saga.steps.map { (columns(of: $0), $0.state == .stuck ? .red : nil) }
            ),
            style.table(["TIME", "STEP", "CALL", "BY", "TOKEN", "EVENT"], timelineRows), advice,
        ]
        return Array(parts.filter { !$0.isEmpty }.joined(separator: [""]))
    }

    private var detailLines: [String] {
        let facts: KeyValuePairs<String, String?> = [
            "saga": "\(saga.id)", "definition": "\(saga.version)", "key": saga.key, "state": "\(saga.state)",
            "aborted": saga.abortReason,
            "orphaned": SagaText(saga: saga).orphanNotice, "started": "\(UnixTime(saga.started))",
            "deadline": "\(UnixTime(saga.deadline))", "ended": saga.ended.map { "\(UnixTime($0))" }, "input": input,
        ]
        return facts.compactMap { name, value in value.map { [name, Reporter.sanitized($0)] } }.linesInColumns
    }

    private func columns(of step: SagaStatus.Step) -> [String] {
        let next =
            step.nextAttempt.map { (step.state == .waiting ? "until" : "; next attempt at") + " \(UnixTime($0))" } ?? ""
        return ["\(step.stage)", step.name, step.state.rawValue.splitCamelCase, (step.problem ?? "") + next]
    }

    /// The rows of the timeline, in which consecutive identical events share a row.
    private var timelineRows: [(columns: [String], colour: TextStyle.Colour?)] {
        var runs: [[SagaTimelineEntry]] = []
        for entry in timeline {
            let isRepeat = runs.last?[0].event == entry.event && runs.last?[0].fencingToken == entry.fencingToken
            if isRepeat { runs[runs.count - 1].append(entry) } else { runs.append([entry]) }
        }
        return runs.map { run in
            let entry = run[0]
            let event = run[0].event
            let call = event.operation.map { "\($0.rawValue.splitCamelCase) at \(entry.participant ?? "?")" }
            let repeats = run.count == 1 ? "" : " \(run.count) times, until \(time(of: run[run.count - 1]))"
            let columns = [
                time(of: entry), event.step ?? "", call ?? "", entry.author, entry.fencingToken?.description ?? "",
                event.kind.rawValue.splitCamelCase + repeats + (event.detail.map { ": \($0)" } ?? ""),
            ]
            return (columns, event.kind == .stuck ? .red : [.failed, .refused].contains(event.kind) ? .yellow : nil)
        }
    }

    private func time(of entry: SagaTimelineEntry) -> String {
        "+" + max(.zero, UnixTime(entry.time) - UnixTime(saga.started)).briefText
    }

    private var advice: [String] {
        let findings = saga.abortReason != nil ? "undone" : saga.isPastPivot ? "done" : "done|undone"
        return saga.steps.filter { $0.state == .stuck }.flatMap { step in
            [
                "to retry \(step.name), or to record its outcome:",
                "  redlock saga retry \(saga.id)",
                "  redlock saga resolve \(saga.id) --step \(step.name) --as \(findings) --note TEXT",
            ]
        }
    }

    package var json: JSONObject {
        let entries = timeline.map { entry in
            JSONObject([
                "timeMilliseconds": entry.time,
                "event": entry.event.kind.rawValue,
                "step": entry.event.step,
                "operation": entry.event.operation?.rawValue,
                "participant": entry.participant,
                "detail": entry.event.detail,
                "by": entry.author,
                "fencingToken": entry.fencingToken.map { $0.rawValue },
            ])
        }
        return SagaText(saga: saga).fields + ["input": input, "timeline": entries]
    }
}

extension String {
    /// The camel-case name as separate words, such as `empty compensation` for `emptyCompensation`.
    fileprivate var splitCamelCase: String { map { $0.isUppercase ? " " + $0.lowercased() : String($0) }.joined() }
}
