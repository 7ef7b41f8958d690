// SPDX-License-Identifier: Apache-2.0

package import Hiredis
import LockCore
import Logging
package import RedisTransport
package import RedlockSupport
import Synchronization

/// Runs the scripts by which a use case keeps its data in Redis: on a server, or on one of a simulated world.
package protocol RedisScriptRunner: Sendable {
    /// Runs a script in Lua.
    ///
    /// - Parameter isRead: whether it changes nothing, so that nothing is in doubt when no answer comes.
    /// - Throws: `StorageError`, also for an answer that is an error; `CancellationError` if nothing was sent.
    func run(_ script: String, keys: [String], _ arguments: [String], isRead: Bool) async throws -> RESPValue
}

/// A Redis server that has the data of a use case: Redis 5 or later, or Valkey.
package final class RedisDataServer: RedisScriptRunner {
    package let connection: RedisDataConnection
    /// What it has, as in `the ledger of a scheduler`, for people.
    private let contents: String
    /// What the server knows each script by, so that it is not sent every time.
    private let digests = Mutex<[String: String]>([:])
    /// Whether the ACL last allowed scripts only as `EVAL_RO`.
    private let isUserReadOnly: Atomic<Bool> = Atomic(false)

    /// The connection on which the server was found fit last, and for what; nil if it never was examined.
    private let examination = Mutex<(connection: Int, hasKeysThatExpire: Bool)?>(nil)

    /// Connects to a server.
    ///
    /// - Throws: `StorageError` with `invalidConnectionString`.
    package init(
        _ url: String,
        credentials: RedisCredentialsProvider? = nil,
        for contents: String,
        configuration: RedisDataConnection.Configuration
    ) throws(StorageError) {
        self.contents = contents
        do {
            var endpoint: RedisEndpoint = try RedisEndpoint(url: url)
            endpoint.credentialsProvider = credentials ?? endpoint.credentialsProvider
            connection = try RedisDataConnection(
                endpoint,
                configuration: configuration,
                logger: .silent
            )
        } catch {
            throw StorageError(.invalidConnectionString, "\(error)")
        }
    }

    deinit { connection.close() }

    /// What scripts begin with that need the time of the server, in milliseconds: `now`.
    package static let clock = """
        local time = redis.call('TIME')
        local now = time[1] * 1000 + math.floor(time[2] / 1000)

        """

    // MARK: Asking

    package func run(
        _ script: String,
        keys: [String],
        _ arguments: [String],
        isRead: Bool = false
    ) async throws -> RESPValue {
        // It may have been started again with other settings.
        if let last = examination.withLock({ $0 }), last.connection != connectionNumber {
            try await examine(hasKeysThatExpire: last.hasKeysThatExpire)
        }
        let digest = digests.withLock { digests in
            if let digest = digests[script] { return digest }
            let digest = SHA1.hexDigest(of: script)
            digests[script] = digest
            return digest
        }
        let rest = ["\(keys.count)"] + keys.map { connection.keyTag + $0 } + arguments
        if isRead, isUserReadOnly.load(ordering: .relaxed) {
            let reply: RESPValue = try await connection.ask(["EVAL_RO", script] + rest, isRead: true)
            guard reply.refusesScripts else { return try understood(reply) }
            isUserReadOnly.store(false, ordering: .relaxed)
        }
        let reply = try await connection.ask(["EVALSHA", digest] + rest, isRead: isRead)
        if isRead, reply.refusesScripts {
            let fallback: RESPValue = try await connection.ask(["EVAL_RO", script] + rest, isRead: true)
            guard !fallback.refusesScripts else { return try understood(reply) }
            isUserReadOnly.store(true, ordering: .relaxed)
            return try understood(fallback)
        }
        guard reply.error?.hasPrefix("NOSCRIPT") == true else { return try understood(reply) }
        // It keeps the script from then on, until it is started again.
        return try await ask(["EVAL", script] + rest, isRead: isRead)
    }

    /// Sends a command.
    ///
    /// - Throws: `StorageError`, also for an answer that is an error; `CancellationError` if nothing was sent.
    package func ask(_ command: [String], isRead: Bool = false) async throws -> RESPValue {
        try understood(try await connection.ask(command, isRead: isRead))
    }

    /// The keys that match a pattern; the server serves other clients between the steps of the search.
    ///
    /// - Parameter limit: the search ends when it has so many.
    package func keys(matching pattern: String, limit: Int = .max) async throws -> Set<String> {
        var (cursor, keys) = ("0", Set<String>())
        repeat {
            let parts = try await ask(
                ["SCAN", cursor, "MATCH", connection.keyTag + pattern, "COUNT", "1000"],
                isRead: true
            ).parts(count: 2)
            cursor = try parts[0].text ?? "0"
            keys.formUnion(try parts[1].texts.map { String($0.dropFirst(connection.keyTag.count)) })
        } while cursor != "0" && keys.count < limit
        return keys
    }

    /// Uses `GET`, which the ACL of every store allows.
    package func hasString(at key: String) async throws -> Bool {
        try await ask(["GET", connection.keyTag + key], isRead: true) != .null
    }

    package func mayRead(_ key: String) async throws -> Bool {
        do { _ = try await hasString(at: key) } catch let error as StorageError where error.cause == .permission {
            return false
        }
        return true
    }

    /// - Throws: `StorageError` for an answer that is an error.
    private func understood(_ reply: RESPValue) throws -> RESPValue {
        guard let error = reply.error else { return reply }
        // Before Redis 7, the code of an error in a script stands behind the place.
        let passing = error.split { " :-".contains($0) }.first(where: Self.passingErrors.contains)
        throw StorageError(
            passing == nil ? .refused : .unreachable,
            cause: error.hasPrefix("NOPERM") ? .permission : nil,
            "\(contents) in \(connection.endpoint) answered: \(error.printable())"
                + (error.hasPrefix("CROSSSLOT") ? "; \(Self.shardingRemedy)" : "")
        )
    }

    static let unshardingRemedy: String = "remove sharded=true from the URL"
    static let shardingRemedy: String = "it spreads keys over shards: add ?sharded=true to the URL"

    /// What a server answers that cannot serve now, and may do so later; nothing was written then.
    private static let passingErrors: Set<Substring> = [
        "BUSY", "LOADING", "MASTERDOWN", "MISCONF", "NOREPLICAS", "OOM", "READONLY", "ASK", "CLUSTERDOWN", "MOVED",
        "TRYAGAIN",
    ]

    // MARK: Which servers will do

    /// Refuses a server that loses data without a fault; from then on, scripts do so again after each new connection.
    ///
    /// - Parameter hasKeysThatExpire: whether some of the data ends by itself, which servers may be set to delete earlier.
    /// - Throws: `StorageError` with `refused`, which tells what to change.
    package func examine(hasKeysThatExpire: Bool = false) async throws {
        let facts: ServerFacts = ServerFacts(info: try await ask(["INFO"], isRead: true).text ?? "")
        if let problem = facts.problemForStore(at: connection.endpoint, hasKeysThatExpire: hasKeysThatExpire) {
            // The address may lead to the primary again after a failover.
            if facts.isMaster == false { connection.reconnect() }
            throw StorageError(.refused, "\(connection.endpoint) cannot store \(contents): \(problem)")
        }
        if try await isShardedByMistake() {
            throw StorageError(
                .refused,
                "\(connection.endpoint) does not spread keys over shards: \(Self.unshardingRemedy)"
            )
        }
        examination.withLock { $0 = (connectionNumber, hasKeysThatExpire) }
    }

    /// The option renames every key, so by mistake it would start an empty store.
    func isShardedByMistake() async throws -> Bool {
        guard connection.endpoint.isSharded, connection.endpoint.topology != .cluster else { return false }
        return try await connection.ask(["EVAL", "return 1", "2", "a", "b"], isRead: true) == .integer(1)
    }

    private var connectionNumber: Int { connection.connectionCount.load(ordering: .relaxed) }
}

// MARK: - Answers

extension RESPValue {
    /// Whether the server or the ACL refuses the command that runs a script, as opposed to the script's keys or commands.
    fileprivate var refusesScripts: Bool { error?.lowercased().contains(#/['`]eval(sha|_ro)['`]/#) == true }

    /// The text; nil where there is none.
    package var text: String? {
        get throws {
            if case .null = self { return nil }
            return try understood(string)
        }
    }

    /// The texts of a list, without those that are missing.
    package var texts: [String] {
        get throws { try understood(array).compactMap { try $0.text } }
    }

    /// The clock of the server, in milliseconds.
    package var time: UnixTime {
        get throws { UnixTime(milliseconds: try understood(integer)) }
    }

    /// The parts of an answer that has so many.
    package func parts(count: Int) throws -> [RESPValue] {
        try understood(array.flatMap { $0.count == count ? $0 : nil })
    }

    private func understood<Value>(_ value: Value?) throws(StorageError) -> Value {
        guard let value else {
            throw StorageError(.unexpectedValue, "a key of this package holds foreign data")
        }
        return value
    }
}
