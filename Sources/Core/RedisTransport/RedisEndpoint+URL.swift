// SPDX-License-Identifier: Apache-2.0

import PlatformLibc
import RedlockSupport

extension RedisEndpoint {
    /// The endpoint that a URL names.
    ///
    /// - Parameter defaultPassword: the password for a URL without one.
    /// - Throws: `RedisEndpointError` that says what is wrong with the URL, without its password.
    package init(url: String, defaultPassword: String?) throws(RedisEndpointError) {
        do throws(Problem) {
            let text = RedisURLText(url)
            guard !text.canonicalScheme.isEmpty else { throw Problem("it is not a URL such as redis://127.0.0.1:6379") }
            guard !text.isList else {
                throw Problem(
                    "it names several servers where one URL is expected; only the command's lock servers are a list, separated by commas"
                )
            }
            let user = try Self.userInformation(of: text)
            let name = try Self.name(of: text)
            switch text.canonicalScheme {
            case "redis", "rediss", "redis+sentinel", "rediss+sentinel", "redis+cluster", "rediss+cluster":
                self = try Self.host(of: text)
            case "redis+unix": self = try Self.socket(of: text)
            default:
                throw Problem(
                    "the scheme must be redis, rediss or redis+unix, or redis or rediss with +sentinel or +cluster (valkey, valkeys and unix are aliases)"
                )
            }
            if let query = text.query { try apply(query: query) }
            self.name = name
            username = user.name
            password = user.password ?? defaultPassword
            guard username == nil || password != nil || credentialsProvider != nil else {
                throw Problem("it names a user without a password")
            }
            try checkAddress()
        } catch {
            throw RedisEndpointError(url: url, problem: error.text)
        }
    }

    /// What is wrong with an endpoint, without any part of its password.
    package struct Problem: Error {
        package let text: String

        init(_ text: String) { self.text = text }
    }

    /// Checks what no connection can be made with, however the endpoint was made.
    package func checkAddress() throws(Problem) {
        for address in seeds { try Self.check(address) }
        // The server reads the number into as many bits.
        guard (0...Int(Int32.max)).contains(database) else { throw Self.wrongDatabase }
        guard topology != .cluster || database == 0 else { throw Problem("a cluster has only database 0") }
    }

    private static func check(_ address: Address) throws(Problem) {
        switch address {
        case .host(let host, let port):
            guard !host.isEmpty else { throw Problem("it names no host") }
            guard (1...65535).contains(port) else { throw Problem("the port must be from 1 to 65535") }
        case .unixSocket(let path):
            guard !path.isEmpty else { throw Problem("it names no socket path") }
            let longest = Self.longestSocketPath
            guard path.utf8.count <= longest else {
                throw Problem(
                    "the socket path has \(path.utf8.count) bytes, and the system allows \(longest); use a shorter one, "
                        + "such as a symbolic link in /tmp"
                )
            }
        }
    }

    private static var wrongDatabase: Problem { Problem("the database must be a number from 0 to \(Int32.max)") }

    /// The zero that ends the path takes a byte as well.
    private static var longestSocketPath: Int { MemoryLayout.size(ofValue: sockaddr_un().sun_path) - 1 }

    // MARK: The parts of a URL

    private static func userInformation(
        of text: RedisURLText
    ) throws(Problem) -> (name: String?, password: String?) {
        guard let information = text.userInformation else { return (nil, nil) }
        let parts = information.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        do throws(RedisURLText.WrongCharacter) {
            var decoded: [String] = []
            for part in parts { decoded.append(try RedisURLText.decoded(part, reserved: "#?/@[] ")) }
            return (decoded[0].isEmpty ? nil : decoded[0], decoded.count > 1 ? decoded[1] : nil)
        } catch {
            // A name behind # or a socket path with an @ looks the same.
            throw Problem("in a user name or password, \(error.advice); all before the last @ is taken for them")
        }
    }

    private static func name(of text: RedisURLText) throws(Problem) -> String? {
        guard let fragment = text.fragment else { return nil }
        let name: String
        do throws(RedisURLText.WrongCharacter) {
            name = try RedisURLText.decoded(fragment, reserved: "@ ")
        } catch {
            throw Problem("in the name after #, \(error.advice)")
        }
        // The default name of a node is its address, which can be longer.
        let limit: Int = name.contains { $0 == ":" || $0 == "/" } ? 272 : 64
        guard (1...limit).contains(name.utf8.count), !name.containsControlCharacters else {
            throw Problem("the name after # must have 1 to 64 bytes without control characters")
        }
        return name
    }

    private static func host(of text: RedisURLText) throws(Problem) -> RedisEndpoint {
        let scheme: String = text.canonicalScheme
        var endpoint: RedisEndpoint = RedisEndpoint(address: .host("", port: 0))
        endpoint.tls = scheme.hasPrefix("rediss") ? TLSSettings() : nil
        var path: Substring = text.path.dropFirst()
        if scheme.hasSuffix("+cluster") { endpoint.topology = .cluster }
        if scheme.hasSuffix("+sentinel") {
            let name: Substring = path.prefix { $0 != "/" }
            guard let service = try? RedisURLText.decoded(name, reserved: " "), !service.isEmpty else {
                throw Problem("it names no service; write \(scheme)://HOST:26379/SERVICE")
            }
            endpoint.topology = .sentinel(service: service)
            path = path[name.endIndex...].dropFirst()
        }
        endpoint.address = try endpoint.address(in: text.authority)
        endpoint.database = try database(path.isEmpty ? "0" : path)
        return endpoint
    }

    func address(in authority: Substring) throws(Problem) -> Address {
        let isBracketed = authority.first == "["
        let end = authority.firstIndex(of: isBracketed ? "]" : ":") ?? authority.endIndex
        let written = isBracketed ? authority[..<end].dropFirst() : authority[..<end]
        let behindHost = isBracketed ? authority[end...].dropFirst() : authority[end...]
        guard let host = try? RedisURLText.decoded(written, reserved: " "),
            host.allSatisfy({ Self.canStandInHost($0) || isBracketed && ":%".contains($0) }),
            !isBracketed || end < authority.endIndex, behindHost.isEmpty || behindHost.first == ":"
        else { throw Problem("the host has characters that no host name or address has") }
        let defaultPort: Int = if case .sentinel = topology { 26379 } else { 6379 }
        return .host(
            host.lowercased(),
            port: behindHost.count <= 1 ? defaultPort : Self.number(behindHost.dropFirst()) ?? 0
        )
    }

    private static func socket(of text: RedisURLText) throws(Problem) -> RedisEndpoint {
        guard text.authority.isEmpty else {
            throw Problem("a socket path needs three slashes: redis+unix:///path/to/socket")
        }
        guard text.path.count > 1 else { throw Problem("it names no socket path") }
        let path: String
        do throws(RedisURLText.WrongCharacter) {
            path = try RedisURLText.decoded(text.path, reserved: " ")
        } catch {
            throw Problem("in a socket path, \(error.advice)")
        }
        guard !path.containsControlCharacters else { throw Problem("the socket path has control characters") }
        return RedisEndpoint(address: .unixSocket(path: path))
    }

    /// Letters and digits of any script, and what stands between them in names and addresses.
    static func canStandInHost(_ character: Character) -> Bool {
        character.isLetter || character.isNumber || "-._".contains(character)
    }

    static func database(_ text: Substring) throws(Problem) -> Int {
        guard let number = number(text) else { throw wrongDatabase }
        return number
    }

    /// Digits and nothing else.
    private static func number(_ text: Substring) -> Int? {
        text.utf8.allSatisfy { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) } ? Int(text) : nil
    }
}
