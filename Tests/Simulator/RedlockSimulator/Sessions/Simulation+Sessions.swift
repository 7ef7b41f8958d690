// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation
import SessionManagement

/// The servers of one service, and the browsers of its visitors: the session manager of the library, unchanged, with the real
/// scripts.
extension Simulation {
    func makeSessions() -> SimulatedSessions? {
        guard scenario.servesSessions else { return nil }
        var settings = SimulatedServer.Settings()
        settings.hasAppendOnlyFile = true
        let server = SimulatedServer(seed: scenario.seed, settings: settings, interpreter: world.interpreter) { 0 }
        return SimulatedSessions(
            on: makeUnreliableHost(),
            server: server,
            judge: SessionJudge(
                world: world,
                judge: judge,
                hasRightClocks: scenario.faultKinds.isDisjoint(with: [.ledgerClock, .virtualMachinePause])
            )
        )
    }

    /// Has a member answer requests from now on.
    func beginServer(of member: Member) {
        guard let sessions else { return }
        let client = member.client
        let store = sessions.store(of: client.process) { [unowned self] in
            if member.client === client, isOpen { replace(member) }
        }
        var configuration = SessionConfiguration()
        configuration.lockTTL = .nanoseconds(scenario.maximumTTL)
        do {
            sessions.managers[member.number] = try SessionManager(
                store: store,
                redlock: client.redlock,
                configuration: configuration
            )
        } catch {
            judge.violated(.starved, "there can be no server: \(error)")
        }
    }

    // MARK: Browsers

    func beginBrowsing() {
        guard scenario.servesSessions else { return }
        for number in 0..<3 {
            let browser = SimulatedBrowser(user: "user \(number % 2)")
            let process = makeProcess()
            for _ in 0..<3 {
                begin(in: process) { [self] in
                    while isOpen {
                        try? await process.sleep(nanoseconds: world.number(in: 0...600 * .millisecond))
                        guard isOpen else { return }
                        await visit(browser, from: process)
                    }
                }
            }
        }
    }

    /// One request of a browser, which gives up after some time.
    private func visit(_ browser: SimulatedBrowser, from process: SimulatedProcess) async {
        guard let sessions else { return }
        let member = world.pick(members)
        guard let manager = sessions.managers[member.number] else { return }
        let kind = world.pick(scenario.hasOnlyPayments ? [.pay] : Visit.Kind.allCases)
        let visit = Visit(browser, sessions.judge, began: world.now, kind: kind)
        let client = member.client
        let answer = await withUnsafeContinuation { continuation in
            let first = FirstAnswer<Visit.Answer>(continuation)
            client.run { [self] in first.resume(await serve(visit, manager, client)) }
            world.schedule(after: 30 * scenario.maximumTTL) { first.resume(.unknown) }
        }
        visit.ended(answer)
    }

    private func serve(_ visit: Visit, _ manager: SessionManager, _ client: SimulatedClient) async -> Visit.Answer {
        do {
            let result = try await manager.withSession(
                cookieHeaders: visit.cookieHeaders,
                access: visit.kind.isPayment ? .exclusive(wait: .seconds(3)) : .merge(attempts: 2)
            ) { [self] session in
                try await visit.handle(session, by: manager) { [self] in
                    let longest = scenario.hasOnlyPayments ? scenario.maximumTTL : 300 * .millisecond
                    try await client.process.sleep(nanoseconds: world.number(in: 0...longest))
                }
            }
            // The answers of the dead reach no browser.
            return client.process.isDead ? .unknown : .kept(result.setCookieHeaders)
        } catch let error as SessionError where error.code != .outcomeUnknown {
            if visit.kind.isPayment, error.code == .conflict {
                sessions?.judge.undidPayment(visit.session, error)
            }
            return .refused
        } catch is RefusedByHandler {
            return .refused
        } catch {
            return .unknown
        }
    }

    // MARK: The end

    /// Expects that requests are answered when faults have ended.
    func expectAllAnswers() {
        guard let sessions else { return }
        calmDown()
        let former = sessions.judge.answerCount
        runUntil(world.now + longestRecovery) { sessions.judge.answerCount > former + 20 }
        guard judge.violation == nil, sessions.judge.answerCount <= former + 20 else { return }
        judge.violated(.starved, "requests are not answered any more")
    }
}

/// A handler that does not go on.
private struct RefusedByHandler: Error {}

/// What a browser keeps.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
private final class SimulatedBrowser: @unchecked Sendable {
    let user: String
    var cookies: [String: String] = [:]
    /// The newest sign-in whose cookie it has.
    var signIn = 0

    init(user: String) {
        self.user = user
    }

    func take(_ header: String) {
        let pair = header.prefix { $0 != ";" }
        let name = String(pair.prefix { $0 != "=" })
        cookies[name] = header.contains("Max-Age=0") ? nil : String(pair)
    }
}

extension SessionKey where Value == Int {
    /// What tells the session from all others.
    fileprivate static var session: Self { SessionKey("session", default: 0) }
    /// What tells a sign-in from all others.
    fileprivate static var signIn: Self { SessionKey("signIn", default: 0, .lastWriteWins) }
    fileprivate static var views: Self { SessionKey("views", default: 0, .counter) }
    fileprivate static var payments: Self { SessionKey("payments", default: 0, .exclusive) }
}

/// A request, and what came of it.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
private final class Visit: @unchecked Sendable {
    enum Kind: CaseIterable {
        case view, viewAgain, pay, payAgain, signIn, signOut, renew, signOutEverywhere

        var isPayment: Bool { [.pay, .payAgain].contains(self) }
    }

    enum Answer: Sendable {
        case kept([String])
        case refused
        /// No answer came, or it says that what was kept is unknown.
        case unknown
    }

    let kind: Kind
    let cookieHeaders: [String]
    private let browser: SimulatedBrowser
    private let judge: SessionJudge
    private let began: Int64
    private let newestSignIn: Int
    private let formerCounts: [SessionJudge.Subject: SessionJudge.Count]
    /// What it has done in the last run of its handler.
    private var added: SessionJudge.Subject?
    private var newSignIn: Int?
    private var hasSignedIn = false
    private var formerSignIn: Int?
    private var signOutTime: Int64?
    private(set) var session = 0

    init(_ browser: SimulatedBrowser, _ judge: SessionJudge, began: Int64, kind: Kind) {
        (self.browser, self.judge, self.began, self.kind) = (browser, judge, began, kind)
        cookieHeaders =
            browser.cookies.isEmpty
            ? [] : [browser.cookies.sorted { $0.key < $1.key }.map(\.value).joined(separator: "; ")]
        newestSignIn = browser.signIn
        formerCounts = judge.counts
    }

    func handle(
        _ session: Session,
        by manager: SessionManager,
        think: @Sendable () async throws -> Void
    ) async throws {
        // It runs again after a conflict, with nothing kept.
        if let added { judge.ended(added, isKept: false) }
        (added, newSignIn, formerSignIn, signOutTime) = (nil, nil, nil, nil)
        let isLive = session.endReason == nil
        if session.user != nil {
            formerSignIn = try session[.signIn]
            judge.found(try session[.signIn], newest: newestSignIn, since: began)
        }
        var number = try session[.session]
        if number > 0, isLive {
            for key in [SessionKey<Int>.views, .payments] {
                judge.found(try session[key], of: .init(session: number, name: key.name), after: formerCounts)
            }
        }
        if number == 0 {
            number = judge.newNumber()
            try session.set(.session, to: number)
        }
        self.session = number
        switch kind {
        case .view, .viewAgain:
            try await think()
            try add(.views, to: session, number)
        case .pay, .payAgain:
            let payments = try session[.payments]
            let subject = SessionJudge.Subject(session: number, name: "payments")
            judge.begins(subject)
            added = subject
            try await think()
            try session.set(.payments, to: payments + 1)
        case .signIn:
            let signIn = judge.newNumber()
            if !hasSignedIn { judge.signsIn(from: number, isOver: !isLive, since: began) }
            hasSignedIn = true
            judge.signsIn(browser.user, to: number, as: signIn)
            newSignIn = signIn
            try await think()
            try session.signIn(as: browser.user)
            try session.set(.signIn, to: signIn)
        case .signOut: try session.signOut()
        case .renew: try session.renew()
        case .signOutEverywhere:
            guard session.user != nil else { throw RefusedByHandler() }
            signOutTime = judge.now
            try await manager.signOutEverywhere(browser.user, except: session)
        }
    }

    private func add(_ key: SessionKey<Int>, to session: Session, _ number: Int) throws {
        let subject = SessionJudge.Subject(session: number, name: key.name)
        judge.begins(subject)
        added = subject
        try session.update(key) { $0 += 1 }
    }

    func ended(_ answer: Answer) {
        judge.tell(
            "\(browser.user): \(kind) of \(began.inSeconds) s in session \(session), sign-in \(formerSignIn ?? 0) "
                + "-> \(newSignIn ?? 0): \(answer)"
        )
        switch answer {
        case .unknown: break
        case .refused:
            if let added { judge.ended(added, isKept: false) }
            if hasSignedIn { judge.endedSignIn(from: session) }
        case .kept(let headers):
            judge.answered()
            if let added { judge.ended(added, isKept: true) }
            if let newSignIn {
                judge.signedIn(newSignIn)
                browser.signIn = max(browser.signIn, newSignIn)
            }
            if hasSignedIn { judge.endedSignIn(from: session) }
            if kind == .signOut, let formerSignIn { judge.signedOut(formerSignIn) }
            if let signOutTime {
                judge.signedOutEverywhere(browser.user, at: signOutTime, except: session)
            }
            headers.forEach(browser.take)
        }
    }
}
