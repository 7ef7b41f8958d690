// SPDX-License-Identifier: Apache-2.0

import Redlock

/// An implicit step that ties the marks of another step to the life of a saga with waits, whose end no deadline predicts.
///
/// It is an inquiry with a reserved deadline, so any transport carries it, and an older barrier takes it for a repeat.
struct MarkStep {
    enum Request: String, CaseIterable {
        case hold = "hold-marks:"
        case release = "release-marks:"

        /// In the year 9999, so that a participant that checks deadlines accepts both.
        var deadline: UnixTime { UnixTime(milliseconds: self == .hold ? 253_370_764_800_000 : 253_370_851_200_000) }
    }

    /// The reason with which a barrier refuses to hold a mark.
    static let lostReason: String = "a mark has expired, and another saga has marked its resource since"

    let request: Request
    /// The step that has set the marks.
    let owner: String

    var name: String { request.rawValue + owner }

    init(_ request: Request, of owner: String) { (self.request, self.owner) = (request, owner) }

    init?(_ name: String) {
        guard let request = Request.allCases.first(where: { name.hasPrefix($0.rawValue) }) else { return nil }
        self.init(request, of: String(name.dropFirst(request.rawValue.count)))
    }
}

extension Saga {
    /// Records the marks even without a wait, because a migration can add one.
    mutating func noteMarks(of step: String) { self[MarkStep(.hold, of: step).name] = Step() }

    /// Schedules the release of marks that no compensation will remove, because an operator has undone their step.
    mutating func scheduleRelease(of step: String) { self[MarkStep(.release, of: step).name] = Step() }

    /// Whether the marks of the step may have lost their expiry.
    func holdsMarks(of step: String) -> Bool { self[MarkStep(.hold, of: step).name].answer != nil }

    /// Returns false for a result that needs a retry.
    mutating func receiveMarkResult(_ result: CallResult, of mark: MarkStep) -> Bool {
        let step: String = mark.name
        switch result {
        // One attempt protects a compensation that becomes stuck; retries would delay it.
        case _ where isCompensating && mark.request == .hold: self[step] = Step(answer: .empty)
        case .postponed, .unknown: return false
        case .refused(MarkStep.lostReason) where canTurnBack: abort(because: MarkStep.lostReason)
        case .refused(MarkStep.lostReason): leaveToOperator(step, because: MarkStep.lostReason)
        case .answered where mark.request == .release, .refused(SagaFailure.notArrivedReason):
            forgetMarks(of: mark.owner)
        // Code in front of the barrier may reject a late call, which must not change the outcome of the saga.
        case .answered, .refused, .needsOperator: self[step] = Step(answer: .empty)
        }
        return true
    }

    /// A hold may have had its effect before its result was logged, so it must be completed even if a migration removes the wait.
    mutating func keepPendingHolds() {
        for owner in markOwners where plan.hasWaits { self[MarkStep(.hold, of: owner).name].isInDoubt = true }
    }

    private mutating func forgetMarks(of owner: String) {
        for request in MarkStep.Request.allCases { progress.steps[MarkStep(request, of: owner).name] = nil }
    }

    /// The steps whose marks are neither released nor compensated.
    var markOwners: [String] {
        progress.steps.keys.compactMap(MarkStep.init).filter { $0.request == .hold && !self[$0.owner].isUndone }
            .map(\.owner).sorted()
    }

    /// The steps whose marks the end of the saga must release.
    var ownersToRelease: [String] {
        guard isCompensating else { return markOwners }
        return progress.steps.keys.compactMap(MarkStep.init).filter { $0.request == .release }.map(\.owner).sorted()
    }

    /// Marks are held before any further step, and released after the last.
    var nextMarkStep: String? {
        guard !hasEnded else { return nil }
        if isCompensating, openStages.allSatisfy(\.isEmpty),
            let release = ownersToRelease.map({ MarkStep(.release, of: $0).name }).first(where: {
                self[$0].answer == nil
            })
        {
            return release
        }
        return markOwners.compactMap { owner -> String? in
            let hold: String = MarkStep(.hold, of: owner).name
            guard self[hold].answer != nil else { return plan.hasWaits || self[hold].isInDoubt ? hold : nil }
            let release: String = MarkStep(.release, of: owner).name
            return !isCompensating && isFinished && self[release].answer == nil ? release : nil
        }.min()
    }
}
