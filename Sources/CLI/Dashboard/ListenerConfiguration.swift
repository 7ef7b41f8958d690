// SPDX-License-Identifier: Apache-2.0

import Foundation

/// The listening address and TLS settings of an HTTP server.
package struct ListenerConfiguration: Sendable {
    package let bind: String
    let port: Int
    /// The host names that a reverse proxy may send in the `Host` header.
    let hostNames: [String]
    let certificateFile: String?
    let keyFile: String?

    package init(bind: String, port: Int, hostNames: [String], certificateFile: String?, keyFile: String?) {
        self.bind = bind
        self.port = port
        self.hostNames = hostNames
        self.certificateFile = certificateFile
        self.keyFile = keyFile
    }

    /// Whether the system chooses the port.
    package var hasAnyPort: Bool { port == 0 }

    package var isLoopback: Bool {
        ["localhost", "::1"].contains(bind) || bind.hasPrefix("127.") && bind.allSatisfy { $0.isNumber || $0 == "." }
    }

    /// Returns whether to serve a request with this `Host` header.
    ///
    /// This prevents DNS rebinding, in which another site points its name at the loopback address and reads the page
    /// through an operator's browser. That attack needs a name, so IP addresses, which scrapers and probes send, are
    /// accepted.
    func accepts(host: String) -> Bool {
        let name = host.hasPrefix("[") ? host.dropFirst().prefix { $0 != "]" } : host.prefix { $0 != ":" }
        var address = in6_addr()
        let isAddress: Bool = [AF_INET, AF_INET6].contains { inet_pton($0, String(name), &address) == 1 }
        guard !isAddress, isLoopback || !hostNames.isEmpty else { return true }
        return (["localhost", bind] + hostNames).contains { $0.lowercased() == name.lowercased() }
    }
}
