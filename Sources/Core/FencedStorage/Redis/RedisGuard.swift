// SPDX-License-Identifier: Apache-2.0

public import Hiredis
public import Logging
public import NIOCore
public import NIOPosix
public import RedisTransport
public import RedlockSupport

/// A fenced store for the data in one Redis server.
///
/// ```swift
/// let store = try RedisGuard("redis://data.example.com")
/// try await redlock.withLock("stock/42") { lease in
///     try await store.write(lease, .command("SET", "stock/42", "7"))
/// }
/// ```
///
/// One script checks and records the token, then runs your command or script. Redis does not roll back: a failed
/// command keeps its token, which rejects only stale holders.
///
/// The server need not be a lock node. Token keys never expire, so it must report `maxmemory-policy noeviction` or a
/// `volatile-` policy. Acknowledged writes and their tokens can be lost in a failover, or without `appendfsync always`.
/// For a cluster, see ``Configuration/tokenPrefix``.
public final class RedisGuard: FencedStore {
    /// The timeouts, key prefix and reply limit of a Redis guard.
    public struct Configuration: Sendable {
        /// The time limit for one connection attempt, 5 seconds by default.
        public var connectTimeout = Duration.seconds(5)
        /// The time limit for a reply, 5 seconds by default.
        ///
        /// A write that exceeds it throws `outcomeUnknown`, so allow for your slowest script.
        public var replyTimeout = Duration.seconds(5)
        /// The prefix of the keys that hold the tokens, `fencing-token:` by default.
        ///
        /// All writers must use the same prefix. In a cluster it must contain the hash tag of the data, such as
        /// `{orders}fencing-token:`.
        public var tokenPrefix = "fencing-token:"
        /// The maximum size of a reply, 16 MiB by default.
        ///
        /// Use at least 64 KiB. It also limits an array to one element for every 16 bytes of this value.
        public var maximumReplyBytes = 16 * 1024 * 1024

        /// Creates the default configuration.
        public init() {}

        fileprivate var connection: RedisDataConnection.Configuration {
            var connection = RedisDataConnection.Configuration(name: "redlock-guard")
            connection.routingKey = tokenPrefix
            connection.refusesEviction = true
            connection.connectTimeout = connectTimeout
            connection.replyTimeout = replyTimeout
            connection.maximumReplyBytes = maximumReplyBytes
            return connection
        }
    }

    private let connection: RedisDataConnection
    private let tokenPrefix: String

    /// Creates a guard that connects, and reconnects, to a server automatically.
    ///
    /// - Parameters:
    ///   - url: The server's URL, in the format of a lock node: `redis://`, `rediss://` or `redis+unix://`.
    ///   - configuration: The timeouts, key prefix and reply limit.
    ///   - eventLoopGroup: The group that runs the connection.
    ///   - logger: Receives connection events, without secrets.
    /// - Throws: `RedisEndpointError` for an invalid URL; `NodeFailure` for unusable TLS files.
    public convenience init(
        _ url: String,
        configuration: Configuration = Configuration(),
        eventLoopGroup: any EventLoopGroup = .singletonMultiThreadedEventLoopGroup,
        logger: Logger? = nil
    ) throws {
        try self.init(
            RedisEndpoint(url: url),
            configuration: configuration,
            eventLoopGroup: eventLoopGroup,
            logger: logger
        )
    }

    /// Creates a guard that connects, and reconnects, to an endpoint automatically.
    ///
    /// - Throws: `NodeFailure` for unusable TLS files.
    public init(
        _ endpoint: RedisEndpoint,
        configuration: Configuration = Configuration(),
        eventLoopGroup: any EventLoopGroup = .singletonMultiThreadedEventLoopGroup,
        logger: Logger? = nil
    ) throws {
        tokenPrefix = configuration.tokenPrefix
        connection = try RedisDataConnection(
            endpoint,
            configuration: configuration.connection,
            eventLoopGroup: eventLoopGroup,
            logger: logger ?? .silent
        )
    }

    deinit {
        connection.close()
    }

    /// Checks the fencing token and runs a command or script atomically.
    ///
    /// - Returns: The reply of the command or script.
    /// - Throws: `StaleGrantError`; ``StorageError``, with `outcomeUnknown` if the server may have run the write or may
    ///   still run it, or `refused` for an error reply, after which a script may be partly applied; `CancellationError`
    ///   if the task is cancelled before the write is sent.
    @discardableResult
    public func write(_ grant: some FencedGrant, _ write: RedisWrite) async throws -> RESPValue {
        try grant.validate()
        try write.validate()
        let resources = grant.fencedResources
        let reply = try await connection.sendCommand(
            write.fenced(by: resources.map(tokenKey(of:)), floorKey, grant.fencingToken)
        )
        guard let error = reply.error else { return reply }
        if let stale = StaleGrantError(error, resources: resources, token: grant.fencingToken) { throw stale }
        throw StorageError(.refused, "\(connection.endpoint) refused the write: \(error.printable())")
    }

    /// Checks the fencing token and applies a write atomically; see ``FencedStore``.
    public func apply(_ write: RedisWrite, under grant: some FencedGrant) async throws {
        try await self.write(grant, write)
    }

    /// Returns the highest token recorded for a resource, or `nil` if there is none.
    public func highestToken(of resource: FencedResource) async throws -> FencingToken? {
        let reply = try await connection.sendCommand(["GET", tokenKey(of: resource)], isRead: true)
        if case .null = reply { return nil }
        guard let token = reply.string.flatMap({ FencingToken($0) }) else {
            throw StorageError(.refused, "\(connection.endpoint): the key of a token holds something else")
        }
        return token
    }

    /// Deletes old fencing tokens, and rejects them from then on, like ``SQLDatabase/purgeTokens(olderThan:)``.
    ///
    /// The user needs `SCAN`, `TIME` and `DEL`.
    ///
    /// - Returns: The number of tokens deleted.
    /// - Throws: ``StorageError``, with `invalidArgument` for an age below 15 days or an empty token prefix.
    @discardableResult
    public func purgeTokens(olderThan age: Duration) async throws -> Int {
        try FencingToken.requirePurgeable(age: age)
        guard !tokenPrefix.isEmpty else { throw StorageError(.invalidArgument, "a purge needs a token prefix") }
        var count: Int = 0
        try await forEachPageOfTokenKeys { keys in
            let command: [String] =
                ["EVAL", Self.purgeScript, "\(keys.count + 1)", floorKey] + keys + ["\(age.milliseconds)"]
            count += Int(try await send(command, isRead: false).integer ?? 0)
            return true
        }
        return count
    }

    /// Returns whether the server has any token.
    package func hasTokens() async throws -> Bool {
        var isFound: Bool = false
        try await forEachPageOfTokenKeys { _ in
            isFound = true
            return false
        }
        return isFound
    }

    /// Passes the keys of the tokens to the body, until it returns false; no page is empty.
    private func forEachPageOfTokenKeys(_ body: ([String]) async throws -> Bool) async throws {
        let pattern: String = tokenPrefix.replacing(/[\\*?\[]/) { "\\" + $0.output } + "*"
        var cursor: String = "0"
        repeat {
            let page: [RESPValue] = try await send(["SCAN", cursor, "MATCH", pattern, "COUNT", "1000"], isRead: true)
                .parts(count: 2)
            cursor = try page[0].text ?? "0"
            let keys: [String] = try page[1].texts.filter { $0 != floorKey }
            if !keys.isEmpty, try await !body(keys) { return }
        } while cursor != "0"
    }

    private func send(_ command: [String], isRead: Bool) async throws -> RESPValue {
        let reply: RESPValue = try await connection.sendCommand(command, isRead: isRead)
        guard let error = reply.error else { return reply }
        throw StorageError(.refused, "\(connection.endpoint) refused the purge: \(error.printable())")
    }

    /// Raises the floor in `KEYS[1]` to the age in `ARGV[1]`, and deletes those of the other keys that it covers.
    private static let purgeScript: String =
        RedisDataServer.clockPreamble + """
            local floor, count = math.max((now - ARGV[1]) * 1000, tonumber(redis.call('GET', KEYS[1]) or 0)), 0
            redis.call('SET', KEYS[1], string.format('%.0f', floor))
            for i = 2, #KEYS do
                local token = tonumber(redis.pcall('GET', KEYS[i]))
                if token and token <= floor then count = count + redis.call('DEL', KEYS[i]) end
            end
            return count
            """

    private var floorKey: String { tokenPrefix + FencingToken.purgeFloorKey }

    private func tokenKey(of resource: FencedResource) -> String { tokenPrefix + resource.storageKey }

    /// Closes the connection, failing any requests that await a reply.
    public func shutdown() {
        connection.close()
    }
}

/// A command or script that a ``RedisGuard`` runs.
@nonexhaustive(warn) public enum RedisWrite: Sendable {
    /// A command and its arguments, at most 7,000 words in total.
    case command([String])
    /// A Lua script, which receives `KEYS` and `ARGV` as with `EVAL`.
    case script(String, keys: [String], arguments: [String])

    /// Creates a write from a command and its arguments.
    public static func command(_ words: String...) -> RedisWrite { .command(words) }

    /// Rejects a write that the server would reject only after it had stored the token.
    func validate() throws(StorageError) {
        switch self {
        case .command(let words):
            guard !words.isEmpty else { throw StorageError(.refused, "the command is empty") }
            guard words.count <= Self.maximumWordCount else {
                throw StorageError(
                    .refused,
                    "a guarded command has at most \(Self.maximumWordCount) words, not \(words.count); use a script for more"
                )
            }
        case .script(let text, _, _):
            guard !text.isEmpty else { throw StorageError(.refused, "the script is empty") }
        }
    }

    /// The maximum length of a command; Lua's `unpack` is limited to about 8,000 values.
    private static let maximumWordCount = 7_000

    /// Returns an `EVAL` command that checks and stores the token, and then performs this write.
    func fenced(by tokenKeys: [String], _ floorKey: String, _ token: FencingToken) -> [String] {
        let (script, keys, arguments): (String, [String], [String]) =
            switch self {
            case .command(let words): ("return redis.pcall(unpack(ARGV))", [], words)
            case .script(let text, let keys, let arguments): (text, keys, arguments)
            }
        let allKeys: [String] = tokenKeys + [floorKey] + keys
        return ["EVAL", Self.tokenCheckScript + script, "\(allKeys.count)"] + allKeys + [
            "\(tokenKeys.count)", "\(token)",
        ]
            + arguments
    }

    /// The prefix of the error reply for a stale token, followed by the resource's 1-based index and the highest token.
    static let staleCode = "REDLOCKSTALE"

    /// A Lua preamble that rejects a stale token, stores a valid one, and removes the guard's keys and arguments.
    private static let tokenCheckScript = """
        do
            local count, token = tonumber(ARGV[1]), ARGV[2]
            for i = 1, count do
                local kept = redis.call('GET', KEYS[i])
                if kept and not tonumber(kept) then
                    return redis.error_reply('ERR the key of a fencing token holds something else')
                end
                if kept and tonumber(kept) > tonumber(token) then
                    return redis.error_reply('\(staleCode) ' .. i .. ' ' .. kept)
                end
                local floor = not kept and redis.call('GET', KEYS[count + 1])
                if floor and tonumber(floor) >= tonumber(token) then
                    return redis.error_reply('\(staleCode) ' .. i .. ' ' .. floor)
                end
            end
            for i = 1, count do redis.call('SET', KEYS[i], token) end
            for i = 0, count do table.remove(KEYS, 1) end
            table.remove(ARGV, 1)
            table.remove(ARGV, 1)
        end

        """
}

extension StaleGrantError {
    /// Parses the script's error reply, or returns nil if it does not report a stale token.
    fileprivate init?(_ error: String, resources: [FencedResource], token: FencingToken) {
        let words = error.split(separator: " ")
        guard words.count == 3, words[0] == RedisWrite.staleCode, let position = Int(words[1]),
            resources.indices.contains(position - 1), let highest = FencingToken(String(words[2]))
        else { return nil }
        self.init(resource: resources[position - 1], token: token, highestToken: highest)
    }
}
