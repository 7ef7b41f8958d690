// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

extension SessionManager {
    /// More than requests of one browser can be in each other's way.
    static let mostAttempts = 1_000

    /// Keeps what a request has changed; once, however often it is called.
    ///
    /// - Returns: the headers by which the browser keeps or forgets its cookies.
    func save(_ session: Session) async throws -> [String] {
        guard let (found, changes) = session.beginSaving() else {
            // Another task of the handler does it, or has done so.
            return try await session.endOfSaving()
        }
        @Sendable func write() async -> Result<[String], any Error> {
            await Result(awaiting: { try await setCookieHeaders(keeping: changes, of: found, for: session) })
        }
        // A cancelled request must not lose its sign-out.
        let isShielded: Bool = session.state.withLock { $0.signOutCount > 0 }
        let outcome: Result<[String], any Error> =
            isShielded ? await Task(executorPreference: runtime.executor, operation: write).value : await write()
        session.endSaving(outcome)
        return try outcome.get()
    }

    /// Keeps the changes of a request, and says what its browser is to be told.
    private func setCookieHeaders(
        keeping changes: SessionChanges,
        of found: FoundSession?,
        for session: Session
    ) async throws -> [String] {
        let cookie = configuration.cookie
        guard !changes.isEmpty else {
            // Nothing is sent with which the store could compare a token.
            try session.requireValid()
            guard let found, found.isCookieDue else { return [] }
            // Read once more, as the user may have signed in again meanwhile. If that fails, the next request gets the cookie.
            let current = try? await load(found.secret)
            guard let current, current.snapshot.endReason == nil, let record = current.snapshot.record else {
                return []
            }
            return [header(for: current.secret, record)]
        }
        let start =
            if let found, found.snapshot.endReason == nil { found.later(by: runtime.now() - session.start) } else {
                try await beginSession(of: session, inheriting: found, changes)
            }
        let decision = try await merge(changes, into: start, for: session)
        session.state.withLock { $0.keptLock = decision.session?.record.lockIdentifier }
        tellEvent(of: decision, changes.transition)
        await tidyUp(after: decision, changes.transition)
        var headers: [String] = []
        switch changes.transition {
        case .signIn:
            if session.secrets.visitor != nil { headers.append(cookie.headerForRemoval(ofUser: false)) }
        case .signOut:
            if session.secrets.user != nil { headers.append(cookie.headerForRemoval(ofUser: true)) }
            if session.secrets.visitor != nil { headers.append(cookie.headerForRemoval(ofUser: false)) }
        case .renew, nil: break
        }
        // A request that was led to a renewed session has another answer's cookie to leave alone.
        let hasNewCookie = found == nil || changes.transition != nil
        if let (secret, record) = decision.session, start.isCookieDue || hasNewCookie {
            headers.append(header(for: secret, record))
        }
        return headers
    }

    private func tellEvent(of decision: SessionDecision, _ transition: SessionChanges.Transition?) {
        switch transition {
        case .signIn(let user, let device):
            guard let id = decision.session?.secret.digest.text else { return }
            eventHub.tell(.signedIn(user: user, device: device, id))
        case .signOut:
            guard let former = decision.writes.first?.former, let user = former.record?.user else { return }
            eventHub.tell(.signedOut(user: user, former.digest.text))
        case .renew, nil: break
        }
    }

    private func header(for secret: SessionSecret, _ record: SessionRecord) -> String {
        configuration.cookie.header(
            setting: secret,
            ofUser: record.user != nil,
            for: record.absoluteExpiry - record.lastUsed
        )
    }

    /// Keeps changes, merged with what others have changed since the session was read.
    private func merge(
        _ changes: SessionChanges,
        into found: FoundSession,
        for request: Session
    ) async throws -> SessionDecision {
        // What it is about, which is another session where that one is over and the request begins its own.
        var (start, current) = (found, found)
        /// What was sent and not answered, and how many changes the session had then.
        var unanswered: (decision: SessionDecision, count: Int)?
        var (hasTurn, hasStoreFailed): (Bool, Bool) = (false, false)
        defer { if hasTurn { retries.leave(found.snapshot.digest, releasingAll: hasStoreFailed) } }
        do {
            for _ in 0..<Self.mostAttempts {
                var revocation: SessionRevocation?
                if case .signIn(let user, _) = changes.transition {
                    revocation = try await requireNoSignOutSinceStart(of: request, user, isSignIn: true)
                }
                let decider = SessionDecider(
                    changes: changes,
                    session: current,
                    identifiers: request.identifiers,
                    configuration: configuration
                )
                let decision = try decider.decide(
                    under: request.lease?.fencingToken,
                    signingInAfter: revocation
                )
                guard !decision.writes.isEmpty else {
                    // This may repeat a sign-out whose commit no standby has.
                    if request.secrets.user != nil || request.secrets.visitor != nil { try await store.awaitStandbys() }
                    return decision
                }
                do {
                    if try await store.writeIfUnchanged(decision.writes) { return decision }
                    if !hasTurn, unanswered == nil { hasTurn = await retries.enter(found.snapshot.digest) }
                } catch let error as SessionError where error.code == .outcomeUnknown {
                    hasStoreFailed = true
                    // After some of these, the store is too slow to be waited for.
                    guard unanswered == nil else { throw error }
                    unanswered = (decision, current.snapshot.record?.changeCount ?? 0)
                }
                current = try await loadAgain(current, isInDoubt: unanswered != nil)
                if let unanswered, let record = current.snapshot.record {
                    let outcome = record.outcome(of: request.identifiers.change, triedAt: unanswered.count)
                    switch outcome {
                    case .kept: return unanswered.decision
                    case .unknown: throw SessionError.unconfirmedSave
                    // It may still be on its way. It is made for the former version, so that of the two one counts.
                    case .notKept: break
                    }
                }
                if let reason = end(of: current.snapshot, since: start.snapshot) {
                    switch (changes.transition, reason) {
                    // A second click on "Sign in": the browser may have dropped the first answer, with its cookie.
                    case (.signIn, .replacedBySignIn):
                        current = try await beginSession(of: request, inheriting: current, changes)
                    // Both wanted the same. What the handler has set after it is for the visitor who goes on.
                    case (.signOut, _) where reason != .replacedBySignIn:
                        current = try await beginSession(of: request)
                    default: throw SessionError.ended(reason)
                    }
                    start = current
                }
            }
            throw SessionError(.conflict, "too many concurrent changes to the session")
        } catch {
            if (error as? SessionError)?.code == .storeUnavailable { hasStoreFailed = true }
            // Whatever else went wrong: the first attempt may have been kept, or still will be.
            throw unanswered == nil ? error : SessionError.unconfirmedSave
        }
    }

    /// The session that a request may begin, as the store has it: not yet, but for an answer that was lost.
    ///
    /// - Parameter former: that of a visitor who has signed in already, and does so again, as after a double click.
    /// - Throws: ``SessionError`` with `ended` if the user has signed out since.
    private func beginSession(
        of request: Session,
        inheriting former: FoundSession? = nil,
        _ changes: SessionChanges? = nil
    ) async throws -> FoundSession {
        var session = try await load(request.identifiers.secret)
        guard let former, let record = former.snapshot.record else { return session }
        session.inheritedValues = record.values.merging(former.inheritedValues) { first, _ in first }
        guard case .signIn(let user, _) = changes?.transition, record.successor != nil else { return session }
        let successor = try await store.newest(of: former.snapshot)
        guard let newest = successor.record, newest.user?.hasSameBytes(as: user) == true else { return session }
        switch successor.endReason {
        // What other requests have changed since the first sign-in is there.
        case nil: session.inheritedValues = newest.values
        case let reason? where [.signedOut, .signedOutEverywhere, .terminated].contains(reason):
            throw SessionError.ended(reason)
        default: break
        }
        return session
    }

    /// Why a session is over that was there, or was about to begin.
    private func end(of current: SessionSnapshot, since former: SessionSnapshot) -> SessionEndReason? {
        current.record == nil && former.record == nil ? nil : current.endReason
    }

    /// - Parameter readsLeft: how often the store is asked while it answers too slowly to tell which came first.
    /// - Returns: the last revocation of a user's sessions.
    /// - Throws: ``SessionError`` with `ended` if it has ended that of the request; or if it came while the request was under way:
    ///   whatever the handler has looked at, such as the password, may have changed.
    func requireNoSignOutSinceStart(
        of request: Session,
        _ user: String,
        isSignIn: Bool = false,
        readsLeft: Int = 5
    ) async throws -> SessionRevocation? {
        let sinceStart = runtime.now() - request.start
        let (now, revocation) = try await store.readRevocation(of: user)
        let (record, ownRevocations) = request.state.withLock { ($0.record, $0.ownRevocations) }
        guard let revocation, !ownRevocations.contains(revocation.identifier) else { return revocation }
        if let record, record.user?.hasSameBytes(as: user) == true {
            if record.knownRevocation == revocation.identifier { return revocation }
            guard record.lockIdentifier == revocation.exception else {
                throw SessionError.ended(.signedOutEverywhere)
            }
            // The session is spared, and not a sign-in from it that was under way then.
            if !isSignIn { return revocation }
        }
        // If the clock was set back meanwhile, it is in the future, and tells nothing. It is known to the millisecond.
        let age = now - revocation.time
        guard age >= .zero, age + .milliseconds(1) < runtime.now() - request.start else { return revocation }
        // One from shortly before the start looks later if the answer was slow. A quick answer tells them apart.
        guard age + .milliseconds(1) >= sinceStart, readsLeft > 1 else {
            throw SessionError.ended(.signedOutEverywhere)
        }
        return try await requireNoSignOutSinceStart(of: request, user, isSignIn: isSignIn, readsLeft: readsLeft - 1)
    }

    /// Reads a session that is not as it was; while it is in doubt what was kept, for longer than a server takes to start.
    private func loadAgain(_ former: FoundSession, isInDoubt: Bool) async throws -> FoundSession {
        var retry: Retry = Retry(runtime, for: .seconds(3))
        while true {
            do {
                return try await load(former.secret, isKnown: true).followingOn(from: former)
            } catch let error as SessionError where isInDoubt && [.storeUnavailable, .newerSchema].contains(error.code)
            {
                guard try await retry.backOff() else { throw error }
            }
        }
    }
}

// MARK: - One end for all tasks of a handler

extension Session {
    /// - Returns: nil if another task has begun it.
    fileprivate func beginSaving() -> (FoundSession?, SessionChanges)? {
        state.withLock { state in
            guard case .notBegun = state.saving else { return nil }
            state.saving = .underWay([])
            return (state.found, state.changes)
        }
    }

    fileprivate func endSaving(_ outcome: Result<[String], any Error>) {
        let waiting = state.withLock { state in
            defer { state.saving = .over(outcome) }
            guard case .underWay(let waiting) = state.saving else { return [CheckedContinuation<Void, Never>]() }
            return waiting
        }
        for continuation in waiting { continuation.resume() }
    }

    /// What came of it, for a task that has not begun it.
    ///
    /// A handler that goes on after an error must not answer that all is well.
    fileprivate func endOfSaving() async throws -> [String] {
        await withCheckedContinuation { continuation in
            let isOver = state.withLock { state in
                guard case .underWay(let waiting) = state.saving else { return true }
                state.saving = .underWay(waiting + [continuation])
                return false
            }
            if isOver { continuation.resume() }
        }
        guard case .over(let outcome) = state.withLock({ $0.saving }) else { return [] }
        return try outcome.get()
    }
}
