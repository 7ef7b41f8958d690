// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import LeaderElection
import ProcessSupervision
import Redlock
import Synchronization

/// Tracks whether this candidate leads, for the answers of `elect --listen` and the command of `--check`.
final class LeaderProbe: Sendable {
    private struct State {
        var term: (term: Term, start: ContinuousClock.Instant)?
        /// The failure of the last check, which is reported only when it changes.
        var failure: String?
    }

    private let check: CheckCommand?
    private let reporter: Reporter
    private let state: Mutex<State> = Mutex(State())

    init(check line: String?, _ reporter: Reporter) {
        check = line.map(CheckCommand.init)
        self.reporter = reporter
    }

    /// The reasons for which this candidate must not get traffic.
    var problems: [String] {
        state.withLock { $0.term?.term.isValid == true ? [] : [$0.failure ?? "this candidate does not lead"] }
    }

    /// Runs the leader's work; the candidate counts as leading until that ends or is told to stop.
    func lead(_ term: Term, _ work: () async -> Void) async {
        state.withLock { $0.term = (term, .now) }
        await withTaskCancellationHandler(operation: work, onCancel: withdraw)
        withdraw()
    }

    @Sendable func withdraw() { state.withLock { $0.term = nil } }

    /// The eligibility check for the elector, or nil without `--check`.
    var eligibility: (@Sendable () async -> Bool)? {
        guard let check else { return nil }
        return { await self.passes(check) }
    }

    private func passes(_ check: CheckCommand) async -> Bool {
        let seconds: Int64? = state.withLock { $0.term.map { (ContinuousClock.now - $0.start).components.seconds } }
        let failure: String?
        do {
            let code: Int32? = try await check.run(adding: seconds.map { ["REDLOCK_LEADING_SECONDS": "\($0)"] } ?? [:])
            failure = code == 0 ? nil : code.map { "--check exited with \($0)" } ?? "--check did not finish in time"
        } catch {
            failure = "--check: \(error)"
        }
        if state.withLock({ exchange(&$0.failure, with: failure) }) != failure, let failure {
            reporter.report(.warning("\(failure), so this candidate may not lead"))
        }
        return failure == nil
    }
}
