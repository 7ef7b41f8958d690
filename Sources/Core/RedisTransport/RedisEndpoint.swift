// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import RedlockSupport

/// The address, credentials and connection settings of a Redis node.
///
/// The URL form is `redis://[user[:password]@]host[:port][/database]`, `rediss://` for TLS, or
/// `redis+unix://[user[:password]@]/path/to/socket[?database=n]`. Put IPv6 addresses in brackets, and a node name after
/// `#`. Percent-encode `#`, `?`, `/`, `@`, `[`, `]`, `%` and spaces in the user, password and name.
public struct RedisEndpoint: Hashable, Sendable {
    /// The ways to reach a server.
    @nonexhaustive(warn) public enum Address: Hashable, Sendable {
        /// A host name or IP address, and a TCP port.
        case host(String, port: Int)
        /// The path of a Unix domain socket.
        case unixSocket(path: String)
    }

    /// The address of the server.
    public var address: Address

    /// The ACL user; nil, the default, selects the server's default user.
    public var username: String?

    /// The password, which is never printed; nil, the default, skips authentication.
    public var password: String?

    /// The database number, from 0; 0 by default.
    public var database: Int

    /// The TLS settings; nil, the default, uses a plain connection.
    public var tls: TLSSettings?

    /// The node's name, which all clients must share; nil, the default, derives it from the address or topology.
    ///
    /// Set it if clients reach the node at different addresses.
    public var name: String?

    /// The way in which the primary is discovered; ``Topology/direct`` by default.
    public var topology: Topology = .direct

    /// Further Sentinels or cluster members to query besides ``address``; none by default.
    public var additionalAddresses: [Address] = []

    /// The credentials of the Sentinels; nil, the default, tries those of the servers.
    public var sentinelCredentials: RedisCredentials?

    /// A source of rotating credentials that replaces ``password``; none by default.
    public var credentialsProvider: RedisCredentialsProvider?

    /// Whether a store may use this server although it can lose data; false by default.
    ///
    /// If true, it accepts a server without an append-only file, or with a `volatile-` or hidden eviction policy.
    public var allowsDataLoss: Bool = false

    /// Whether the address shards keys, so that a store must keep its keys in one hash slot; false by default.
    public var isSharded: Bool = false

    /// Creates an endpoint without TLS.
    public init(address: Address, username: String? = nil, password: String? = nil, database: Int = 0) {
        self.address = address
        self.username = username
        self.password = password
        self.database = database
    }

    /// Creates an endpoint from a URL.
    ///
    /// - Throws: `RedisEndpointError` that says what is wrong with the URL, without its password.
    public init(url: String) throws(RedisEndpointError) {
        try self.init(url: url, defaultPassword: nil)
    }
}

extension RedisEndpoint: CustomStringConvertible {
    /// The address, without credentials.
    public var description: String { address.text }
}

extension RedisEndpoint: CustomReflectable {
    /// Shows the address alone, so that dumping a value that contains an endpoint shows no password.
    public var customMirror: Mirror { Mirror(self, children: ["address": description]) }
}

/// The error for an invalid Redis URL, which omits the credentials.
public struct RedisEndpointError: DescribedError, Hashable {
    /// The URL without any text that could be part of the credentials.
    public let redactedURL: String

    /// The reason why the URL is invalid.
    public let problem: String

    init(url: String, problem: String) {
        redactedURL = RedisURLText(url).redacted
        self.problem = problem
    }

    /// The URL and what is wrong with it.
    public var description: String { "the Redis URL \"\(redactedURL)\" cannot be used: \(problem)" }
}
