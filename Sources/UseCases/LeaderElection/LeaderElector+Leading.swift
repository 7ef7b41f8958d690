// SPDX-License-Identifier: Apache-2.0

import Logging
import PlatformLibc
import Redlock

/// The life cycle of a candidate, from its campaign to the end of its term.
extension LeaderElector {
    // MARK: The campaign

    /// Runs the body while this candidate is advertised to other clients.
    private func withAdvertisedCandidacy<Result: Sendable>(
        _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        try await withThrowingTaskGroup(of: Result?.self) { group in
            group.addTask { try await body() }
            group.addTask { [self] in
                await advertiseCandidacy()
                return nil
            }
            defer { group.cancelAll() }
            while let result = try await group.next() {
                if let result { return result }
            }
            throw CancellationError()
        }
    }

    /// Advertises this candidate by holding its candidacy lock in shared mode until the task is cancelled.
    private func advertiseCandidacy() async {
        let note = CandidateNote(client: redlock.identifier, priority: priority, metadata: candidate.metadata)
        var options: LockOptions = LockOptions(
            ttl: configuration.leaseDuration,
            label: candidate.identity,
            note: note.text
        ).forModule
        options.isAdvertisement = true
        options.stallMonitor = makeStallMonitor()
        while !Task.isCancelled {
            await options.stallMonitor?.waitForProgress()
            do {
                try await redlock.withLock(names.candidacy(of: candidate.identity), mode: .shared, options: options) {
                    _ in
                    while true { try await runtime.sleep(for: .seconds(3_600)) }
                }
            } catch {
                // Retry after any error, because the candidate would otherwise keep campaigning without being listed.
                logger.debug("this candidate could not be registered", metadata: ["reason": "\(error)"])
                try? await sleepBeforeRetry()
            }
        }
    }

    /// Campaigns whenever the candidate is eligible, and leads for one term.
    func campaign<Result: Sendable>(
        _ body: @escaping @Sendable (Term) async throws -> Result
    ) async throws -> Result {
        let ownership: LeaseOwnership = LeaseOwnership()
        while true {
            try await waitUntilEligible()
            set(.following)
            eventHub.emit(.campaigning)
            if case .led(let result) = try await withAdvertisedCandidacy({ [self] in
                try await campaignWhileEligible { term in try await ownership.lend { try await body(term) } }
            }) {
                return result
            }
            try await sleepBeforeRetry()
        }
    }

    private func waitUntilEligible() async throws {
        guard await !checkEligibility() else { return }
        try await runtime.waitUnlessShutDown(withGraceOf: redlock) {
            repeat {
                set(.notEligible)
                try await sleepBeforeRetry()
            } while await !checkEligibility()
        }
    }

    /// Runs the eligibility check; a check that takes longer than a retry period counts as failed.
    private func checkEligibility() async -> Bool {
        guard let isEligible else { return true }
        let results = AsyncStream.makeStream(of: Bool.self, bufferingPolicy: .bufferingOldest(1))
        // The tasks are unstructured, so that a check that hangs and ignores cancellation cannot block the candidate.
        let check = Task(executorPreference: runtime.executor) {
            results.continuation.yield(await isEligible())
        }
        let timeout = Task(executorPreference: runtime.executor) { [self] in
            try? await runtime.sleep(forUserCode: configuration.retryPeriod)
            results.continuation.yield(false)
        }
        defer {
            check.cancel()
            timeout.cancel()
        }
        for await result in results.stream { return result }
        return false
    }

    /// The outcome of a campaign.
    private enum CampaignOutcome<Result: Sendable>: Sendable {
        case led(Result)
        /// The candidate became ineligible, or stalled, before it led.
        case notEligible
    }

    private func campaignWhileEligible<Result: Sendable>(
        _ body: @escaping @Sendable (Term) async throws -> Result
    ) async throws -> CampaignOutcome<Result> {
        guard isEligible != nil else { return try await winAndLead(body) }
        return try await withThrowingTaskGroup(of: CampaignOutcome<Result>?.self) { group in
            group.addTask { [self] in try await winAndLead(body) }
            group.addTask { [self] in await waitUntilIneligible() ? .notEligible : nil }
            defer { group.cancelAll() }
            var isIneligible = false
            do {
                while let outcome = try await group.next() {
                    switch outcome {
                    case nil: continue
                    case .led?: return outcome ?? .notEligible
                    case .notEligible?:
                        // Either child task can report this. If the candidate has just won, its work is cancelled too.
                        isIneligible = true
                        group.cancelAll()
                    }
                }
            } catch is CancellationError where isIneligible && !Task.isCancelled {}
            try Task.checkCancellation()
            return .notEligible
        }
    }

    /// Checks the candidate's eligibility every retry period.
    ///
    /// If a leader becomes ineligible, this ends its term and keeps checking until the term has ended.
    ///
    /// - Returns: `true` once the candidate is ineligible and not leading, or `false` if the task was cancelled.
    private func waitUntilIneligible() async -> Bool {
        while (try? await sleepBeforeRetry()) != nil {
            if await checkEligibility() || Task.isCancelled { continue }
            guard end(.notEligible) else { return true }
        }
        return false
    }

    /// Acquires the leadership, leads, and releases it; a winner that is ineligible releases it immediately.
    private func winAndLead<Result: Sendable>(
        _ body: @escaping @Sendable (Term) async throws -> Result
    ) async throws -> CampaignOutcome<Result> {
        do {
            return try await redlock.withLock(name, options: termOptions()) { lease in
                guard await checkEligibility() else {
                    lease.planRelease(because: TermEndReason.notEligible.text)
                    return .notEligible
                }
                return .led(try await lead(Term(lease, leader: candidate), body))
            }
        } catch is StallMonitor.StalledWaiterError {
            return .notEligible
        } catch let error as RedlockError where error.code.isOutage && error.resource == name {
            set(.outOfTouch(reason: "\(error)"))
            throw error
        }
    }

    private func makeStallMonitor() -> StallMonitor? {
        StallMonitor(timeout: configuration.stallTimeout ?? configuration.leaseDuration / 4, runtime, logger)
    }

    private func termOptions() async -> LockOptions {
        var options: LockOptions = LockOptions(
            ttl: configuration.leaseDuration,
            cancellationMargin: configuration.leaseDuration - configuration.renewDeadline,
            label: candidate.identity,
            note: candidate.metadata,
            // Fairness ensures that the successor leads next, not a candidate that happens to try at that moment.
            isFair: true,
            // Each term must be a separate grant, so that the nodes report its number.
            allowsHandOver: false,
            priority: priority,
            recordedGrants: Self.termsInHistory
        ).forModule
        options.hasFlexibleMargin = configuration.hasFlexibleMargin
        options.stallMonitor = makeStallMonitor()
        await options.stallMonitor?.waitForProgress()
        return options
    }

    // MARK: The term

    /// The outcome of a term.
    private enum TermOutcome<Result: Sendable>: Sendable {
        case returned(Result)
        case failed(any Error)
        /// The candidate ended the term, regardless of how the leader's work reacted to its cancellation.
        case ended(TermEndReason)
    }

    /// Leads until the body returns or the term is ended; losing the lease cancels the calling task.
    private func lead<Result: Sendable>(
        _ term: Term,
        _ body: @escaping @Sendable (Term) async throws -> Result
    ) async throws -> Result {
        let endings = AsyncStream.makeStream(of: TermEndReason.self, bufferingPolicy: .bufferingOldest(1))
        begin(term, endings: endings.continuation)
        metrics.termBegan()
        logger.notice("leading", metadata: ["term": "\(term.number)"])
        eventHub.emit(.leading(term))
        let deadline = configuration.abortOnOverrun ? ProcessDeadline(in: timeUntilKill(of: term)) : nil
        let watch = watchForOverrun(of: term, endingTheProcessAt: deadline)
        let outcome = await outcome(of: term, body, endings.stream)
        watch.cancel()
        deadline?.clear()
        endTerm()
        metrics.termEnded()
        let reason = prepareRelease(outcome, for: term)
        logger.notice("no longer leading", metadata: ["term": "\(term.number)", "reason": "\(reason)"])
        eventHub.emit(.ended(term: term.number, reason: reason))
        switch outcome {
        case .returned(let result): return result
        case .failed(let error): throw error
        case .ended(let ending): throw ending.error(candidate: candidate.identity, election: name)
        }
    }

    private func outcome<Result: Sendable>(
        of term: Term,
        _ body: @escaping @Sendable (Term) async throws -> Result,
        _ endings: AsyncStream<TermEndReason>
    ) async -> TermOutcome<Result> {
        await withTaskGroup(of: TermOutcome<Result>?.self) { group in
            group.addTask { [self] in
                do { return .returned(try await body(term)) } catch { return .failed(cause(of: error, in: term)) }
            }
            group.addTask {
                for await ending in endings { return .ended(ending) }
                return nil
            }
            group.addTask { [self] in
                await monitorTerm(to: term)
                return nil
            }
            defer { group.cancelAll() }
            while let step = await group.next() {
                guard let step else { continue }
                guard case .ended = step else { return step }
                // Wait for the body without a timeout. It may react to its cancellation by throwing any error.
                group.cancelAll()
                await group.waitForAll()
                return step
            }
            // This is unreachable, because the body's task always produces an outcome.
            return .failed(CancellationError())
        }
    }

    /// Returns `CancellationError` for any error of a body that was told to stop, unless its term was lost.
    private func cause(of error: any Error, in term: Term) -> any Error {
        guard Task.isCancelled || redlock.isStopping, term.isValid, !(error is CancellationError) else { return error }
        logger.info("the leader's body threw an error as it stopped", metadata: ["error": "\(type(of: error))"])
        return CancellationError()
    }

    /// Prepares the release, so that it wakes the successor and records in the history why the term ended.
    ///
    /// - Returns: The reason why the term ended.
    private func prepareRelease<Result>(_ outcome: TermOutcome<Result>, for term: Term) -> String {
        var successor: ClientIdentifier?
        let reason: String
        switch outcome {
        case .returned: reason = "done"
        case .failed(let error): reason = error is CancellationError ? "cancelled" : "failed: \(type(of: error))"
        case .ended(let ending):
            reason = ending.text
            successor = ending.successor
        }
        guard term.isValid else { return "lost" }
        term.lease.planRelease(to: successor, because: reason)
        return reason
    }

    /// Updates the renewal metric and polls for handover requests until the task is cancelled.
    private func monitorTerm(to term: Term) async {
        while (try? await runtime.sleep(for: configuration.handoverPollInterval)) != nil {
            let sinceRenewal = configuration.leaseDuration - (term.validUntil - runtime.now())
            metrics.recordRenewalAge(sinceRenewal)
            guard let successor = await requestedSuccessor(), successor != candidate.identity else { continue }
            do {
                end(.handedOver(to: try await liveCandidate(successor)))
            } catch {
                logger.warning("cannot hand over", metadata: ["reason": "\(error)"])
            }
        }
    }

    /// Returns the time after which the kernel must kill the process: just before the term expires.
    private func timeUntilKill(of term: Term) -> Duration {
        term.validUntil - runtime.now() - configuration.leaseDuration / 100
    }

    /// Reports a body that is still running at the end of its term, and aborts the process if that is configured.
    ///
    /// The task is unstructured, so that cancelling the body does not cancel it. It runs on the client's thread, which
    /// the body cannot block.
    ///
    /// - Parameter deadline: The kernel timer, or `nil` if the process must not be aborted. It fires even if this task
    ///   is starved or the process is stopped.
    private func watchForOverrun(of term: Term, endingTheProcessAt deadline: ProcessDeadline?) -> Task<Void, Never> {
        let isAborting = deadline != nil
        let margin = isAborting ? configuration.leaseDuration / 50 : .zero
        return Task(executorPreference: redlock.taskExecutor) { [self] in
            while true {
                let remaining = term.validUntil - runtime.now() - margin
                guard remaining > .zero else { break }
                deadline?.set(in: timeUntilKill(of: term))
                // Sleep for half of the remaining time, so that a renewal postpones the kernel timer before it fires.
                let delay = isAborting ? max(remaining / 2, min(remaining, margin)) : remaining
                guard (try? await runtime.sleep(for: delay)) != nil else { return }
            }
            metrics.recordOverrun()
            eventHub.emit(.overrun(term: term.number))
            // Log from a separate task, because the log handler may block.
            Task(executorPreference: runtime.executor) { [logger] in
                logger.critical(
                    isAborting
                        ? "the term ends, but its body still runs: aborting the process"
                        : "the term has ended, but its body still runs: another candidate may lead now",
                    metadata: ["term": "\(term.number)"]
                )
            }
            guard isAborting else { return }
            try? await runtime.sleep(for: margin / 4)
            abort()
        }
    }
}
