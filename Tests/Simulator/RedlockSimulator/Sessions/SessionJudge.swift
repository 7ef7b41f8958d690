// SPDX-License-Identifier: Apache-2.0

import RedlockSimulation
import SessionManagement

/// Judges what becomes of sessions, by what requests were told.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class SessionJudge: @unchecked Sendable {
    /// What requests did to one number of a session: each adds one.
    struct Count {
        /// Those that were told to be kept.
        var kept = 0
        /// Those that began, and were not told to be refused.
        var possible = 0
    }

    /// A number of one session.
    struct Subject: Hashable {
        /// What tells the session from all others, whatever its cookie is.
        let session: Int
        let name: String
    }

    /// One sign-in of a user.
    struct SignIn {
        let user: String
        /// The session, whatever its cookie is.
        let session: Int
        var began: Int64
        /// When it was told to be kept.
        var kept: Int64?
        /// From when on no request may find the user signed in by it.
        var end: Int64?
    }

    private let world: SimulatedWorld
    private let judge: Judge
    /// Whether no clock is set by which a sign-in that is under way is told from a later one.
    private let hasRightClocks: Bool
    private(set) var counts: [Subject: Count] = [:]
    private(set) var signIns: [Int: SignIn] = [:]
    /// When the last sign-in from each session ended; `max` while one is under way, or its outcome unknown.
    private var lastSignIns: [Int: Int64] = [:]
    /// Those from which two sign-ins may have begun sessions: each has what was there, and goes its own way.
    private var copiedSessions: Set<Int> = []
    private var lastNumber = 0
    private(set) var answerCount = 0

    init(world: SimulatedWorld, judge: Judge, hasRightClocks: Bool) {
        self.hasRightClocks = hasRightClocks
        self.world = world
        self.judge = judge
    }

    /// A number that there was not before.
    func newNumber() -> Int {
        lastNumber += 1
        return lastNumber
    }

    // MARK: Numbers

    /// A request is about to add one.
    func begins(_ subject: Subject) { counts[subject, default: Count()].possible += 1 }

    /// It was told to be kept, or refused; not if that is unknown.
    func ended(_ subject: Subject, isKept: Bool) {
        if isKept {
            counts[subject, default: Count()].kept += 1
        } else {
            counts[subject, default: Count()].possible -= 1
        }
    }

    /// A request has read a number.
    ///
    /// - Parameter former: what there was when the request began.
    func found(_ value: Int, of subject: Subject, after former: [Subject: Count]) {
        guard !copiedSessions.contains(subject.session) else { return }
        let least = former[subject]?.kept ?? 0
        let most = counts[subject]?.possible ?? 0
        guard !(least...max(least, most)).contains(value) else { return }
        judge.violated(
            .wrongSession,
            "session \(subject.session) has \(value) \(subject.name), where \(least) to \(most) were added"
        )
    }

    /// A request that had its session alone was refused, as another one had changed what only such requests may change.
    func undidPayment(_ session: Int, _ error: SessionError) {
        judge.violated(.wrongSession, "a payment in session \(session) was made, and then refused: \(error)")
    }

    // MARK: Users

    func signsIn(_ user: String, to session: Int, as number: Int) {
        signIns[number] = SignIn(user: user, session: session, began: world.now)
    }

    /// A request signs in from a session.
    ///
    /// - Parameters:
    ///   - isOver: whether another sign-in has taken its place.
    ///   - began: when its browser sent it, with the cookie of that moment.
    func signsIn(from session: Int, isOver: Bool, since began: Int64) {
        if isOver || lastSignIns[session] ?? 0 >= began { copiedSessions.insert(session) }
        lastSignIns[session] = .max
    }

    func endedSignIn(from session: Int) { lastSignIns[session] = world.now }

    func signedIn(_ number: Int) { signIns[number]?.kept = world.now }

    /// The clock of the store is set, by which sign-ins that are under way are told from later ones.
    func storeClockIsSet() {
        for (number, signIn) in signIns where signIn.kept == nil {
            signIns[number]?.end = nil
            signIns[number]?.began = .max
        }
    }

    /// A user was told to be signed out.
    func signedOut(_ number: Int) {
        if signIns[number]?.end == nil { signIns[number]?.end = world.now }
    }

    /// A user was told to be signed out everywhere, but for one session, to which the user may have signed in again meanwhile.
    ///
    /// - Parameters:
    ///   - time: when the handler asked for it; the store knows times to the millisecond.
    func signedOutEverywhere(_ user: String, at time: Int64, except exception: Int) {
        for (number, signIn) in signIns where signIn.user == user && signIn.session != exception {
            let start = hasRightClocks ? signIn.began : signIn.kept ?? .max
            // Clocks run apart by up to a sixth in some worlds, and handlers take up to 300 ms.
            if start < time - 80 * .millisecond { signedOut(number) }
        }
    }

    /// A request has found a user signed in.
    ///
    /// - Parameters:
    ///   - number: of the sign-in.
    ///   - newest: the newest sign-in whose cookie the browser had when the request began.
    ///   - began: when that was.
    func found(_ number: Int, newest: Int, since began: Int64) {
        if number > newest {
            judge.violated(.forwardedSignIn, "a browser that had sign-in \(newest) has \(number)")
        } else if let end = signIns[number]?.end, end < began {
            judge.violated(.revivedSession, "sign-in \(number) ended at \(end.inSeconds) s")
        }
    }

    func answered() { answerCount += 1 }

    func tell(_ line: @autoclosure () -> String) { world.tell(line()) }

    var now: Int64 { world.now }
}
