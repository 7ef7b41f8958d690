// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import TaskScheduling

/// One attempt to run a task, for people and as JSON.
package struct ScheduleRunText {
    package let run: RunRecord

    package init(_ run: RunRecord) {
        self.run = run
    }

    /// How it ended, or how far it has come, with the reason.
    package var outcome: String {
        let number = run.attempt > 1 ? ", attempt \(run.attempt)" : ""
        let origin = run.occurrence.origin == .schedule ? "" : " (\(run.occurrence))"
        return run.state.rawValue + number + origin + (run.detail.map { ": \($0)" } ?? "")
    }

    /// What became of an attempt of a task, as a sentence of its own.
    package func sentence(about task: String) -> String {
        let (occurrence, clock) = (run.occurrence, ClockText.brief(of: run.occurrence.scheduledFor, seenAt: Date()))
        let name =
            occurrence.origin == .schedule ? "the run of \(task) for \(clock)" : "the run \(occurrence) of \(task)"
        let ending =
            switch run.state {
            case .lost: "was lost with its worker \(run.worker ?? "")"
            case .cancelled: "was cancelled"
            default: run.state.rawValue
            }
        let attempt = run.attempt > 1 ? "attempt \(run.attempt) of " : ""
        // Of a lost one, there is no other reason.
        let reason = run.state == .lost ? nil : run.detail
        return attempt + name + " " + ending + (reason.map { ": \($0)" } ?? "")
    }

    /// How much later than due it began; nothing if it did not.
    package var lateness: String { run.lateness.map(\.readable) ?? "" }

    /// How long it took; nothing before its end, and if that is not known.
    package var duration: String {
        guard run.state != .lost, let started = run.started, let ended = run.ended else { return "" }
        return Duration(from: started, to: ended).readable
    }

    package var colour: TextStyle.Colour? {
        switch run.state {
        case .failed, .lost: .red
        case .cancelled: .yellow
        case .running, .succeeded: .green
        default: nil
        }
    }

    /// The fields that the help of `redlock schedule` names.
    package var json: JSONObject {
        [
            "occurrence": run.occurrence.identifier,
            "origin": run.occurrence.origin.rawValue,
            "scheduledForMilliseconds": run.occurrence.scheduledFor,
            "attempt": run.attempt,
            "state": run.state.rawValue,
            "detail": run.detail,
            "worker": run.worker,
            "fencingToken": run.fencingToken,
            "startedMilliseconds": run.started,
            "endedMilliseconds": run.ended,
            "latenessMilliseconds": run.lateness?.milliseconds,
        ]
    }
}

extension Duration {
    /// From one date to another; zero if that is the earlier one.
    package init(from start: Date, to end: Date) {
        self = .milliseconds(max(0, Int64((end.timeIntervalSince(start) * 1_000).rounded())))
    }
}
