// SPDX-License-Identifier: Apache-2.0
// swift-format-ignore-file: AllPublicDeclarationsHaveDocumentation

import Synchronization

/// A browser: keeps the cookies that it is given, and shows them with each request.
public final class Browser: Sendable {
    /// By their names.
    private let cookies = Mutex<[Substring: String]>([:])

    public init(cookie: String? = nil) {
        for pair in cookie?.split(separator: "; ") ?? [] { take(String(pair)) }
    }

    /// As in the header `Cookie`; nil if it has none.
    public var cookie: String? {
        cookies.withLock { $0.isEmpty ? nil : $0.values.sorted().joined(separator: "; ") }
    }

    /// A browser with the same cookies, as a thief of them has, and each request that is under way.
    public var copy: Browser { Browser(cookie: cookie) }

    /// Does what a header `Set-Cookie` says.
    public func take(_ header: String) {
        let pair = String(header.prefix { $0 != ";" })
        let name = pair.prefix { $0 != "=" }
        cookies.withLock { $0[name] = header.contains("Max-Age=0") ? nil : pair }
    }
}
