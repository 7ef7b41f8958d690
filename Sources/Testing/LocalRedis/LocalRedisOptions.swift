// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset

/// The options for starting a set of local Redis servers.
public struct LocalRedisOptions: Sendable {
    /// The persistence mode, which determines whether data survives a restart; defaults to `.off`.
    public var persistence: LocalRedisPersistence = .off
    /// The lifetime of the servers relative to this process; defaults to `.boundToThisProcess`.
    public var lifetime: LocalRedisLifetime = .boundToThisProcess
    /// The ports on 127.0.0.1 that the servers listen on; defaults to `.free`.
    public var ports: LocalRedisPorts = .free
    /// The TLS settings for the TCP port; defaults to `nil`, which disables TLS.
    ///
    /// When set, the port accepts only TLS; the Unix socket stays unencrypted. Requires the `.independent` topology.
    public var tls: LocalRedisTLS?
    /// Additional `redis.conf` lines for every server except Sentinels; empty by default.
    ///
    /// For example, `requirepass ...` or `maxmemory 64mb`. They are written to a file that only its owner can read.
    public var extraConfiguration: [String] = []
    /// Additional environment variables for each server, keyed by its number (from 1); empty by default.
    ///
    /// They apply at every start, override the few inherited variables such as `PATH`, and are saved in the set's files
    /// for processes that load the set.
    public var additionalEnvironment: [Int: [String: String]] = [:]
    /// The root directory of the set; defaults to `nil`, which creates a temporary directory.
    ///
    /// The directory must be empty or absent, and its path short enough for Unix sockets (about 80 bytes).
    public var directory: String?
    /// The server executable, as a path or a name to find in `PATH`; defaults to `redis-server`.
    public var executable = "redis-server"
    /// The maximum time to wait for each server to respond after it starts; defaults to 15 seconds.
    public var startTimeout: Duration = .seconds(15)

    /// The replication topology of the servers; defaults to `.independent`.
    public var topology: LocalRedisTopology = .independent

    var isSentinel: Bool = false

    /// Creates the default options.
    public init() {}

    /// Creates the default options with the given persistence mode.
    public init(persistence: LocalRedisPersistence) {
        self.persistence = persistence
    }
}

/// The persistence mode of a local server.
@nonexhaustive(warn) public enum LocalRedisPersistence: String, Sendable, Codable, CaseIterable {
    /// No persistence, so a restarted server is empty.
    case off = "none"
    /// An append-only file synced before every reply, so acknowledged writes and the node's vote survive a restart.
    case appendOnlyAlways
}

/// The lifetime of local servers relative to the process that starts them.
@nonexhaustive(warn) public enum LocalRedisLifetime: Sendable {
    /// The servers exit with the process that started them.
    ///
    /// On Linux, this holds even after `SIGKILL`. On macOS, which has no parent-death signal, they then keep running.
    case boundToThisProcess
    /// The servers run in their own sessions until stopped; find them again with ``LocalRedisSet/load(directory:)``.
    case detached
}

/// The choice of ports on 127.0.0.1 for local servers.
@nonexhaustive(warn) public enum LocalRedisPorts: Sendable {
    /// Any free ports below the ephemeral range, so that a reconnecting client cannot take a killed server's port.
    case free
    /// Consecutive ports from the given port, with any free port replacing a port that is in use.
    case preferred(startingAt: Int)
    /// Exactly these ports, one per server; starting fails with `portTaken` if any is in use.
    case exactly([Int])
}

/// The TLS settings of a local server, with all files in PEM format.
public struct LocalRedisTLS: Sendable, Codable {
    /// The path of the server's certificate.
    public var certificateFile: String
    /// The path of the server's private key.
    public var keyFile: String
    /// The path of the CA certificates that verify client certificates.
    public var certificateAuthorityFile: String
    /// Whether clients must present a certificate; defaults to `false`.
    public var requiresClientCertificate: Bool

    /// Creates TLS settings from PEM files.
    public init(
        certificateFile: String,
        keyFile: String,
        certificateAuthorityFile: String,
        requiresClientCertificate: Bool = false
    ) {
        self.certificateFile = certificateFile
        self.keyFile = keyFile
        self.certificateAuthorityFile = certificateAuthorityFile
        self.requiresClientCertificate = requiresClientCertificate
    }
}

/// An error from a local Redis server or set.
public struct LocalRedisError: LocalizedError, CustomStringConvertible {
    /// The same text as the description.
    public var errorDescription: String? { description }

    /// The kind of failure.
    @nonexhaustive(warn) public enum Code: Sendable {
        /// The server executable was not found.
        case notInstalled
        /// A server failed to start, or a start or failover timed out.
        case notStarted
        /// A requested port is in use.
        case portTaken
        /// A directory cannot be used, or holds no set.
        case directory
        /// An option or argument is invalid.
        case invalidArgument
        /// The server is not running, or not in the state the operation needs.
        case notRunning
        /// A server returned an error reply, or did not respond.
        case command
    }

    /// The kind of failure.
    public let code: Code
    /// A description of the failure.
    public let description: String

    init(_ code: Code, _ description: String) {
        self.code = code
        self.description = description
    }
}
