// SPDX-License-Identifier: Apache-2.0

extension RedisEndpoint {
    /// How the primary of a node is found.
    @nonexhaustive public enum Topology: Hashable, Sendable {
        /// The address is that of the primary, or of a proxy in front of it.
        case direct
        /// The addresses are Sentinels that monitor the named service.
        case sentinel(service: String)
        /// The addresses are members of a Redis Cluster.
        case cluster
    }

    /// All addresses to query for the primary.
    package var seeds: [Address] { [address] + additionalAddresses }

    /// The URL to suggest when a plain one reaches a Sentinel or a cluster.
    package static func url(of endpoint: RedisEndpoint?, as kind: String) -> String {
        "redis\(endpoint?.tls == nil ? "" : "s")+\(kind)://\(endpoint?.description ?? "HOST:PORT")"
    }

    /// The URL of a plain server with a node name, without credentials and options; nil for a group or a cluster.
    package func url(named name: String) -> String? {
        guard topology == .direct else { return nil }
        let fragment: String = RedisURLText.encoded(name)
        switch address {
        case .host: return "redis\(tls == nil ? "" : "s")://\(self)\(database == 0 ? "" : "/\(database)")#\(fragment)"
        case .unixSocket(let path):
            return "redis+unix://\(RedisURLText.encoded(path))\(database == 0 ? "" : "?db=\(database)")#\(fragment)"
        }
    }

    /// Applies the options after the `?` of a URL.
    mutating func apply(query: Substring) throws(Problem) {
        let isSentinel: Bool = if case .sentinel = topology { true } else { false }
        var sentinelUser: String?
        for option in query.split(separator: "&", omittingEmptySubsequences: false) {
            let parts: [Substring] = option.split(separator: "=", maxSplits: 1)
            guard parts.count == 2, let value = try? RedisURLText.decoded(parts[1], reserved: " ") else {
                throw Problem("each query option must be NAME=VALUE, with a percent-encoded value")
            }
            switch parts[0] {
            case "addr" where topology != .direct: additionalAddresses.append(try address(in: parts[1]))
            case "database", "db": database = try Self.database(parts[1])
            case "password-file": credentialsProvider = .passwordFile(value)
            case "sentinel-user" where isSentinel: sentinelUser = value
            case "sentinel-password" where isSentinel: sentinelCredentials = RedisCredentials(password: value)
            case "tls-ca" where tls != nil: tls?.certificateAuthorityFile = value
            case "tls-pin" where tls != nil: tls?.pinnedCertificateFile = value
            case "tls-server-name" where tls != nil: tls?.serverName = value
            case "allow-data-loss" where Bool(value) != nil: allowsDataLoss = value == "true"
            default:
                // The name is not repeated: it may be part of a password with an unescaped character.
                throw Problem(
                    "a query option is not valid here; use database, password-file, allow-data-loss=true, "
                        + "addr (Sentinel and Cluster), sentinel-user, sentinel-password, "
                        + "or with TLS tls-ca, tls-pin and tls-server-name"
                )
            }
        }
        guard sentinelUser == nil || sentinelCredentials != nil else {
            throw Problem("sentinel-user needs sentinel-password")
        }
        sentinelCredentials?.username = sentinelUser
    }
}

extension RedisEndpoint.Address {
    /// The inverse of ``text`` for a TCP address.
    init?(hostAndPort text: String) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[colon...].dropFirst()), port > 0 else {
            return nil
        }
        let host: Substring = text[..<colon].first == "[" ? text[..<colon].dropFirst().dropLast() : text[..<colon]
        guard !host.isEmpty else { return nil }
        self = .host(String(host), port: Int(port))
    }

    package var text: String {
        switch self {
        case .host(let host, let port): host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        case .unixSocket(let path): path
        }
    }
}
