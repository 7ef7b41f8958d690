// SPDX-License-Identifier: Apache-2.0

import Redlock

/// An implicit step that ties the marks of another step to the life of a saga with waits, whose end no deadline predicts.
///
/// It is an inquiry with a reserved deadline, so any transport carries it, and an older barrier takes it for a repeat.
struct MarkStep {
    enum Request: String, CaseIterable {
        case hold = "hold-marks:"
        case release = "release-marks:"

        /// The year 9999, or 1970.
        var deadline: UnixTime { UnixTime(milliseconds: self == .hold ? 253_370_764_800_000 : 0) }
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

    /// Returns false for a result that needs a retry.
    mutating func receiveMarkResult(_ result: CallResult, of step: String) -> Bool {
        switch result {
        // One attempt protects a compensation that becomes stuck; retries would delay it.
        case _ where isCompensating: self[step] = Step(answer: .empty)
        case .postponed, .unknown: return false
        case .refused(MarkStep.lostReason) where canTurnBack: abort(because: MarkStep.lostReason)
        case .refused(MarkStep.lostReason): leaveToOperator(step, because: MarkStep.lostReason)
        // Code in front of the barrier may reject a late call, which must not change the outcome of the saga.
        case .answered, .refused, .needsOperator: self[step] = Step(answer: .empty)
        }
        return true
    }

    /// Marks are held before any further step, and released after the last.
    var nextMarkStep: String? {
        guard !hasEnded else { return nil }
        return progress.steps.keys.compactMap { name -> String? in
            guard let mark = MarkStep(name), mark.request == .hold, !self[mark.owner].isUndone else { return nil }
            guard self[name].answer != nil else { return plan.stages.contains { $0.wait != nil } ? name : nil }
            let release: String = MarkStep(.release, of: mark.owner).name
            return !isCompensating && unansweredSteps.isEmpty && self[release].answer == nil ? release : nil
        }.min()
    }
}
