// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import RedisTransport
import Redlock

/// The storage for sessions, shared by all servers of a service.
///
/// Use it also to list and end sessions. Services that share a store accept each other's cookies, so give each its own.
/// Run `redlock store after-restore` on a restored store before use, because old data can undo a sign-out.
public struct SessionStore: Sendable {
    package static let schema = Schema("session", SQLSessionStorage.migrations)

    /// A key that a Redis user of the store may read.
    package static let redisKey: String = RedisSessionStorage.sessionKeyPrefix

    /// Returns whether a server holds any session, without writing to it.
    package static func exists(in server: RedisDataServer) async throws -> Bool {
        try await !server.keys(matching: RedisSessionStorage.sessionKeyPrefix + "*", limit: 1).isEmpty
    }

    /// Deletes all sessions of a store, and returns their number.
    package static func deleteAll(in connection: StoreConnection) async throws -> Int {
        switch connection {
        case .sql(let database):
            return try await inBatches { limit in
                try await database.write {
                    try $0.run("DELETE FROM sessions WHERE digest IN (SELECT digest FROM sessions LIMIT \(limit))")
                }
            }
        case .redis(let server, _):
            let keys: [String] = Array(try await server.keys(matching: RedisSessionStorage.sessionKeyPrefix + "*"))
            // The documented user of the store may expire keys, but not delete them.
            let script: String = "for _, key in ipairs(KEYS) do redis.call('PEXPIRE', key, 0) end"
            for start in stride(from: 0, to: keys.count, by: 500) {
                _ = try await server.run(script, keys: Array(keys[start...].prefix(500)), [])
            }
            return keys.count
        }
    }

    private let storage: any SessionStorage

    var memoryClock: MemoryStoreClock? { (storage as? MemorySessionStorage)?.clock }

    package init(_ storage: any SessionStorage) {
        self.storage = storage
    }

    /// Opens a store in a Redis server, which must not be a lock server.
    ///
    /// Data loss can undo a sign-out, so the server needs `appendonly yes` and `noeviction`. With Redis's default
    /// `appendfsync everysec`, a power failure loses the last second.
    ///
    /// - Parameter url: The address of the server, such as `redis://host:6379/0`.
    /// - Throws: `StorageError` with `unreachable`, which may be retried, or `refused` if the server may lose data.
    public static func redis(_ url: String) async throws -> SessionStore {
        SessionStore(try await RedisSessionStorage(url))
    }

    /// Opens a store like ``redis(_:)``, with rotating credentials.
    public static func redis(_ url: String, credentials: RedisCredentialsProvider) async throws -> SessionStore {
        SessionStore(try await RedisSessionStorage(url, credentials: credentials))
    }

    /// Opens a store in SQLite, for servers on one machine, or in PostgreSQL.
    ///
    /// Missing tables are created with the prefix `session`. Use a synchronous standby if a sign-out must survive a
    /// failover.
    ///
    /// - Throws: `StorageError`, with `newerSchema` if a newer version of this package created the tables.
    public static func sql(_ database: some SQLDatabase) async throws -> SessionStore {
        SessionStore(try await SQLSessionStorage(database))
    }

    /// Creates an in-memory store for tests or a single-process service.
    public static func inMemory() -> SessionStore { SessionStore(MemorySessionStorage()) }
}

// MARK: - Listing

extension SessionStore {
    /// The live sessions of a user, the newest first.
    ///
    /// - Throws: ``SessionError`` with `storeUnavailable`.
    public func sessions(of user: String) async throws -> [SessionStatus] {
        let sessions = try await SessionError.translating { try await storage.sessions(of: user) }
        return sessions.compactMap(SessionStatus.init).filter { $0.endReason == nil }.sorted {
            // The identifier breaks ties, so that all servers agree on the order.
            ($0.created, $0.id) > ($1.created, $1.id)
        }
    }

    /// Returns the sessions whose ``SessionStatus/id`` has a prefix, including recently ended sessions.
    ///
    /// - Parameter prefix: Up to 32 lowercase hexadecimal digits. An empty prefix scans all sessions, which can be
    ///   slow.
    /// - Throws: ``SessionError`` with `storeUnavailable`, or `invalidArgument` for an invalid prefix.
    public func sessions(withPrefix prefix: String) async throws -> [SessionStatus] {
        guard prefix.utf8.count <= 32, prefix.utf8.allSatisfy({ "0123456789abcdef".utf8.contains($0) }) else {
            throw SessionError(.invalidArgument, "the id of a session has up to 32 digits 0-9 and a-f")
        }
        var found: [String: SessionStatus] = [:]
        try await SessionError.translating {
            try await storage.forEachSession(withPrefix: prefix) { snapshot in
                // The prefix may be from before a renewal, so follow successors. A full scan finds them anyway.
                let snapshot = prefix.isEmpty ? snapshot : try await latestSuccessor(of: snapshot)
                if let status = SessionStatus(snapshot) { found[status.id] = status }
            }
        }
        return found.values.sorted { $0.id < $1.id }
    }

    /// Passes each live session to the body, in no order.
    package func forEachLiveSession(_ body: (SessionStatus) -> Void) async throws {
        try await SessionError.translating {
            try await storage.forEachSession(withPrefix: "") { snapshot in
                if snapshot.endReason == nil, let status = SessionStatus(snapshot) { body(status) }
            }
        }
    }
}

// MARK: - Ending

extension SessionStore {
    /// Ends a session, even if its cookie has since been replaced.
    ///
    /// - Parameters:
    ///   - id: The complete ``SessionStatus/id``.
    ///   - user: The required owner, or `nil` for any. Pass it whenever the ID comes from a form.
    /// - Returns: Whether this call ended a live session.
    /// - Throws: ``SessionError``; retry after `outcomeUnknown`.
    @discardableResult
    public func end(_ id: SessionStatus.ID, of user: String? = nil) async throws -> Bool {
        while true {
            let snapshot = try await latestSuccessor(of: try await read(SessionDigest(text: id)))
            guard var record = snapshot.record, user.map({ record.user?.hasSameBytes(as: $0) == true }) ?? true
            else { return false }
            guard snapshot.endReason == nil else {
                // This may be a retry of a call whose commit has not reached a standby yet.
                try await awaitStandbys()
                return false
            }
            let change = GeneratedIdentifiers.changeIdentifier(random: Runtime.system.randomBits)
            record.terminate(.terminated, at: snapshot.now, change)
            if try await writeIfUnchanged([SessionWrite(expected: snapshot, record: record)]) { return true }
        }
    }

    /// Follows renewals and sign-ins, and returns the session's latest successor, or the session itself.
    func latestSuccessor(of session: SessionSnapshot) async throws -> SessionSnapshot {
        var session = session
        while let record = session.record {
            if case .renewed(_, let successor) = record.state {
                session = try await read(successor)
            } else if let successor = record.successor {
                session = try await read(successor)
            } else {
                break
            }
        }
        return session
    }

    /// Signs a user out on all devices, including concurrent sign-ins.
    ///
    /// To keep the current session, use ``SessionManager/signOutEverywhere(_:except:)``.
    ///
    /// - Throws: ``SessionError``; retry after `outcomeUnknown`.
    public func signOutEverywhere(_ user: String) async throws {
        let identifier = GeneratedIdentifiers.changeIdentifier(random: Runtime.system.randomBits)
        while true {
            let previous = try await readRevocation(of: user).revocation
            if try await revoke(user, as: identifier, except: nil, after: previous) { return }
        }
    }
}

// MARK: - For requests

extension SessionStore {
    func awaitStandbys() async throws {
        try await SessionError.translating { try await storage.awaitStandbys() }
    }

    func read(_ digest: SessionDigest) async throws -> SessionSnapshot {
        try await SessionError.translating { try await storage.read(digest) }
    }

    func readRevocation(of user: String) async throws -> (now: UnixTime, revocation: SessionRevocation?) {
        try await SessionError.translating { try await storage.readRevocation(of: user) }
    }

    func writeIfUnchanged(_ writes: [SessionWrite]) async throws -> Bool {
        try await SessionError.translating { try await storage.writeIfUnchanged(writes) }
    }

    func revoke(
        _ user: String,
        as identifier: String,
        except lockIdentifier: String?,
        after previous: SessionRevocation?
    ) async throws -> Bool {
        try await SessionError.translating {
            try await storage.revoke(user, as: identifier, except: lockIdentifier, after: previous)
        }
    }

    func purge() async throws {
        try await SessionError.translating { try await storage.purge() }
    }
}
