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

    /// All sessions whose digests begin so.
    ///
    /// - Throws: `StorageError`.
    func sessions(withPrefix prefix: String) async throws -> [SessionSnapshot]

    /// Deletes what has ended, if the store does not do so by itself; where that is much, the rest is left to the next call.
    ///
    /// - Throws: `StorageError`.
    func purge() async throws

    /// Returns once a failover can no longer undo what was read.
    func awaitStandbys() async throws
}

extension SessionStorage {
    package func awaitStandbys() async throws {}
}
