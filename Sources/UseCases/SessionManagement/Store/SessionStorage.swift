// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Where sessions are kept: a Redis server, a database, or this process.
///
/// It decides nothing: it keeps what a decision has made of a session, if the session is still as it was when it was read.
package protocol SessionStorage: Sendable {
    /// Reads a session, with the clock of the store and the last revocation of its user.
    ///
    /// - Throws: `StorageError`.
    func read(_ digest: SessionDigest) async throws -> SessionSnapshot

    /// Reads the clock of the store, and the last revocation of a user's sessions.
    ///
    /// - Throws: `StorageError`.
    func readRevocation(of user: String) async throws -> (now: UnixTime, revocation: SessionRevocation?)

    /// Keeps changes in one step: all of them, or nothing if one of the sessions is not as it was read, or its user was signed out
    /// everywhere since.
    ///
    /// No session comes into being but by a write whose former snapshot has none; so nothing that comes late revives one.
    ///
    /// - Returns: whether they were kept.
    /// - Throws: `StorageError`, of which `outcomeUnknown` says that they may have been kept, or still will be; the same changes can
    ///   then be tried again.
    func writeIfUnchanged(_ writes: [SessionWrite]) async throws -> Bool

    /// Ends all sessions of a user that are there now, but for that with a lock of the given name, if no other revocation came since the
    /// last was read: a session that was ended by another one must not spare itself.
    ///
    /// - Parameters:
    ///   - identifier: what tells this revocation from all others.
    ///   - former: the last one; nil if there was none.
    /// - Returns: whether it was kept.
    /// - Throws: `StorageError`; with `outcomeUnknown`, it can be done again.
    func revoke(
        _ user: String,
        as identifier: String,
        except lockIdentifier: String?,
        after former: SessionRevocation?
    ) async throws -> Bool

    /// The sessions of a user, also some that are over.
    ///
    /// - Throws: `StorageError`.
    func sessions(of user: String) async throws -> [SessionSnapshot]

    /// Some of the sessions whose digests begin so; a session may be on several pages.
    ///
    /// - Parameter cursor: nil for the first page, then that of the previous page.
    /// - Throws: `StorageError`.
    func sessions(withPrefix prefix: String, after cursor: String?) async throws -> SessionPage

    /// Deletes what has ended, if the store does not do so by itself; where that is much, the rest is left to the next call.
    ///
    /// - Throws: `StorageError`.
    func purge() async throws

    /// Returns once a failover can no longer undo what was read.
    func awaitStandbys() async throws
}

/// Sessions, and the cursor of the next page; nil after the last.
package typealias SessionPage = (sessions: [SessionSnapshot], cursor: String?)

extension SessionStorage {
    /// Passes each session whose digest begins so to the body, with one page in memory at a time.
    package func forEachSession(withPrefix prefix: String, _ body: (SessionSnapshot) async throws -> Void) async throws
    {
        var (cursor, seen): (String?, Set<Int>) = (nil, [])
        repeat {
            let page: SessionPage = try await sessions(withPrefix: prefix, after: cursor)
            for session in page.sessions where seen.insert(session.digest.hashValue).inserted {
                try await body(session)
            }
            cursor = page.cursor
        } while cursor != nil
    }

    package func awaitStandbys() async throws {}
}
