// SPDX-License-Identifier: Apache-2.0

extension Saga {
    /// Ends the reason of a step whose own code could not read a payload.
    static let correctionAdvice: String = "; signal the event again to correct it"

    private var signalledEvents: [String] {
        plan.stages.filter { $0.wait != nil }.flatMap(\.steps).filter { self[signal: $0] != nil }
    }

    /// The payload with which a step may have had its effect before a correction; it is stored as a signal is.
    private subscript(payload event: String, of step: String) -> SagaAnswer? {
        get { self["payload:\(event):\(step)"].answer }
        set { progress.steps["payload:\(event):\(step)"] = newValue.map { Step(answer: $0) } }
    }

    /// The answers as a step has seen them, so that its compensation reverses what its action did.
    func answers(for step: String) -> SagaAnswers {
        var answers: SagaAnswers = answers
        for event in signalledEvents { answers.byStep[event] = self[payload: event, of: step] ?? answers[event] }
        return answers
    }

    /// Replaces a payload that has made steps stuck, and retries them.
    mutating func correct(_ event: String, to payload: SagaAnswer) throws(SagaError) {
        // A redelivery of the withdrawn payload is no correction.
        let stuck: [String] = stuckSteps.filter {
            isStuck($0, onPayloadOf: event) && self[payload: event, of: $0] != payload
        }
        guard let earlier = self[event].answer, !stuck.isEmpty else {
            throw SagaError(
                .repeatedWithOtherInput,
                "\(id) has already received \(event) with another payload, which can be replaced only while a step is stuck on it; "
                    + "a participant's rejection counts only until another step has succeeded since the event"
            )
        }
        for step in steps(after: event) where self[step].answer != nil || unansweredSteps.contains(step) {
            self[payload: event, of: step] = stuck.contains(step) ? nil : self[payload: event, of: step] ?? earlier
        }
        for step in stuck {
            if self[step].setback?.reason.hasSuffix(Self.correctionAdvice) == true { self[step].isInDoubt = false }
            self[step].setback = nil
        }
        self[signal: event] = payload
        self[event].answer = payload
        // An older coordinator does not record since when a step is stuck.
        deadlineSuspension = deadlineSuspension ?? started
        unloggedEvents.append(SagaEvent(.signalled, step: event, detail: "corrected"))
    }

    func awaitsCorrection(_ step: String) -> Bool { signalledEvents.contains { isStuck(step, onPayloadOf: $0) } }

    func namesPayload(_ reason: String) -> Bool { signalledEvents.contains(where: reason.namesPayload) }

    func isStuckOnEarlierPayload(of event: String) -> Bool {
        stuckSteps.contains { self[payload: event, of: $0] != nil && isStuck($0, onPayloadOf: event) }
    }

    private func steps(after event: String) -> [String] {
        plan.stages.drop { $0.steps != [event] }.filter { $0.wait == nil }.flatMap(\.steps)
    }

    private func isStuck(_ step: String, onPayloadOf event: String) -> Bool {
        guard self[step].isStuck, let reason = self[step].setback?.reason else { return false }
        guard !namesPayload(reason) else { return reason.namesPayload(of: event) }
        // A participant does not name the event, so its rejection counts only if no step can have used the payload,
        // or if that has already been corrected.
        let later: [String] = steps(after: event)
        return reason.isReason(of: .undecodable, .invalidArgument) && later.contains(step)
            && (self[payload: event, of: step] == nil ? later : [step]).allSatisfy { self[$0].answer == nil }
    }
}

extension String {
    fileprivate func namesPayload(of event: String) -> Bool {
        hasPrefix("\(SagaError.Code.undecodable): \(SagaAnswers.subject(event)) ")
    }
}
