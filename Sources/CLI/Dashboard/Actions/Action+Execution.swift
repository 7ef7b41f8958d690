// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import MicroservicesCoordination
import Redlock
import ResourceAllocation
import TaskScheduling

extension Action {
    /// The values that the operator submitted in the confirmation form.
    struct ConfirmationForm: Sendable {
        let person: String
        let reason: String
        /// The state that the confirmation page showed; see ``ConfirmationPrompt/expectedState``.
        let expectedState: String
        /// The duration of a unit's reservation.
        let duration: Duration

        init(_ fields: [String: String]) throws {
            func text(_ name: String, _ what: String) throws -> String {
                let text = Reporter.sanitized(fields[name] ?? "").trimmingWhitespace
                guard (1...80).contains(text.utf8.count) else { throw UsageError("\(what) has 1 to 80 bytes") }
                return text
            }
            person = try text("person", "your name")
            reason = try text("reason", "the reason")
            expectedState = fields["holding"] ?? ""
            duration = try DurationArgument.parse(fields["duration"] ?? "1h")
        }
    }

    /// Performs the action, and returns a description of the resulting state.
    func perform(with consent: ConfirmationForm, in sources: DataSources) async throws -> String {
        let note = "\(consent.person): \(consent.reason)"
        switch kind {
        case .release:
            let status = try await lock(in: sources)
            guard Self.holderFingerprint(of: status) == consent.expectedState else {
                throw Self.conflict(
                    "nothing was released: the holder of \"\(status.title)\" changed after the confirmation page loaded"
                )
            }
            guard try await sources.client.releaseByForce(status, by: "\(consent.person) (\(consent.reason))") else {
                throw Self.conflict("\"\(status.title)\" was not held by a quorum any more")
            }
            return "\"\(status.title)\" is released"
        case .pause, .resume:
            let ledger: ScheduleLedger = try await task.find(in: sources).ledger
            try await kind == .pause
                ? ledger.pause(name, in: task.scheduler, note: note) : ledger.resume(name, in: task.scheduler)
            let status: TaskStatus = try await task.find(in: sources).status
            return "\(status.name) is \(status.hasOwnPause ? "paused" : "not paused")"
                + (kind == .resume ? status.resumptionWarning : "")
        case .trigger:
            let (ledger, status): (ScheduleLedger, TaskStatus) = try await task.find(in: sources)
            let answer: TriggerAnswer = try await ledger.trigger(
                name,
                in: task.scheduler,
                key: consent.expectedState,
                note: note
            )
            let text: ScheduleTriggerText = ScheduleTriggerText(
                task: status.name,
                scheduler: task.scheduler,
                answer: answer
            )
            guard text.occurrence != nil else { throw Self.conflict(text.line) }
            return text.line
        case .cancel:
            let (ledger, status): (ScheduleLedger, TaskStatus) = try await task.find(in: sources)
            guard !consent.expectedState.isEmpty,
                status.openOccurrences.joined(separator: ", ") == consent.expectedState
            else {
                throw Self.conflict(
                    "nothing was cancelled: the runs of \(name) changed after the confirmation page loaded"
                )
            }
            for occurrence in status.openOccurrences {
                try await ledger.cancel(name, in: task.scheduler, occurrence: occurrence)
            }
            return "cancelling \(status.name): \(consent.expectedState)"
        case .retry:
            let saga = try await sagaLog(in: sources).retry(
                requireFound(SagaID(name)),
                by: consent.person,
                note: consent.reason
            )
            return SagaText(saga: saga).line(after: "retried")
        case .reserve:
            let end = Date() + consent.duration / .seconds(1)
            try await pool(in: sources).reserve(name, for: consent.person, until: end, note: consent.reason)
            return try await unit(in: sources).line
        case .unreserve:
            guard Self.reservationHolder(of: try await unit(in: sources)) == consent.expectedState else {
                throw Self.conflict(
                    "nothing was done: the reservation of \(name) changed after the confirmation page loaded"
                )
            }
            try await pool(in: sources).unreserve(name)
            return "\(try await unit(in: sources).line); it was reserved for \(consent.expectedState)"
        }
    }
}
