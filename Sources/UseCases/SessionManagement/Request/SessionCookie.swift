// SPDX-License-Identifier: Apache-2.0

import Redlock

/// How browsers keep the secret of a session (https://www.rfc-editor.org/rfc/rfc6265).
///
/// Users who are signed in have a cookie of their own, and visitors another one. So an answer that comes late, and begins a session for
/// a visitor, leaves alone that of a user who has signed in meanwhile.
public struct SessionCookie: Hashable, Sendable {
    /// When browsers send the cookie with requests that come from other sites.
    @nonexhaustive public enum SameSite: String, Hashable, Sendable {
        /// Only when the user follows a link.
        case lax = "Lax"
        /// Never.
        case strict = "Strict"
        /// Always: for services that others show in a frame, or that send users back by a form, as some sign-ins do.
        ///
        /// Each route that changes something must then call ``Session/requireCSRFToken(_:)``.
        case none = "None"
    }

    /// The name of the cookie of users; `__Host-session` by default.
    ///
    /// The cookie of visitors has `-visitor` behind it.
    ///
    /// Browsers accept `__Host-` only from the host itself, over HTTPS, for all of its paths: no other host of the domain can plant
    /// such a cookie. So the name begins like that, unless the cookie is not secure.
    public var name = "__Host-session"

    /// Whether browsers send it over HTTPS only; true by default.
    ///
    /// False is for trying a service without HTTPS.
    public var isSecure = true

    /// Whether it stays when the browser is closed; true by default.
    ///
    /// False is for computers that many people use.
    public var isPersistent = true

    /// Lax by default.
    public var sameSite = SameSite.lax
    /// The domain whose hosts all receive the cookie; nil, the default, restricts it to the host that set it.
    ///
    /// Any host of the domain can then read or plant a session. Browsers refuse a domain with the prefix `__Host-`, so `__Secure-`
    /// replaces it.
    public var domain: String?

    /// The defaults.
    public init() {}

    /// Creates settings in which each omitted argument keeps its default.
    public init(
        name: String? = nil,
        isSecure: Bool? = nil,
        isPersistent: Bool? = nil,
        sameSite: SameSite? = nil,
        domain: String? = nil
    ) {
        if let name { self.name = name }
        if let isSecure { self.isSecure = isSecure }
        if let isPersistent { self.isPersistent = isPersistent }
        if let sameSite { self.sameSite = sameSite }
        self.domain = domain
    }

    func validate() throws(SessionError) {
        guard !name.isEmpty, name.utf8.allSatisfy({ Self.isNameByte($0) }) else {
            throw SessionError(.invalidArgument, "the name of a cookie has letters, digits, - and _ only")
        }
        let labels: [Substring.UTF8View] =
            domain?.trimmingPrefix(".").utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false) ?? []
        guard labels.allSatisfy({ !$0.isEmpty && $0.allSatisfy(Self.isNameByte) }) else {
            throw SessionError(
                .invalidArgument,
                "the cookie domain must be an ASCII host name such as example.com, without a scheme or port"
            )
        }
        guard isSecure == (name.hasPrefix("__Host-") || domain != nil && name.hasPrefix("__Secure-")) else {
            throw SessionError(
                .invalidArgument,
                isSecure
                    ? "the name of a secure cookie begins with __Host-, so that no other host can plant it: not \(name)"
                    : "browsers refuse a cookie \(name) that is not secure: give it a name without __Host-"
            )
        }
        guard isSecure || sameSite != .none else {
            throw SessionError(.invalidArgument, "browsers send a cookie to other sites only if it is secure")
        }
    }

    private static func isNameByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"):
            true
        default: false
        }
    }

    // MARK: Headers

    /// Reads the secrets from the headers `Cookie` of a request.
    ///
    /// - Throws: ``SessionError`` with `malformedCookie` if two of one name differ, or one is none that this package gives out.
    func secrets(in headers: [String]) throws(SessionError) -> SessionSecrets {
        SessionSecrets(
            user: try secret(named: name(isUser: true), in: headers),
            visitor: try secret(named: name(isUser: false), in: headers)
        )
    }

    func isMalformed(ofUser isUser: Bool, in headers: [String]) -> Bool {
        do {
            _ = try secret(named: name(isUser: isUser), in: headers)
            return false
        } catch {
            return true
        }
    }

    private func name(isUser: Bool) -> String {
        let base: String =
            domain != nil && name.hasPrefix("__Host-") ? "__Secure-" + name.trimmingPrefix("__Host-") : name
        return isUser ? base : base + "-visitor"
    }

    /// Byte by byte, as characters can be more than one byte, and swallow the `;` behind them.
    private func secret(named name: String, in headers: [String]) throws(SessionError) -> SessionSecret? {
        let start = Array("\(name)=".utf8)
        var values: [Substring.UTF8View] = []
        for header in headers {
            for pair in header.utf8.split(separator: UInt8(ascii: ";")) {
                var pair: Substring.UTF8View = pair.drop(while: " \t".utf8.contains)
                while let last = pair.last, " \t".utf8.contains(last) { pair.removeLast() }
                if pair.starts(with: start) { values.append(pair.dropFirst(start.count)) }
            }
        }
        guard let value = values.first else { return nil }
        guard values.allSatisfy({ $0.elementsEqual(value) }) else {
            throw SessionError(
                .malformedCookie,
                "the request has \(values.count) cookies \(name): another host of the domain, or another path, has set one"
            )
        }
        guard let secret = SessionSecret(value) else {
            throw SessionError(.malformedCookie, "the cookie \(name) was not issued by this service")
        }
        return secret
    }

    /// The value of a header `Set-Cookie` by which a browser keeps a secret for some time.
    func header(setting secret: SessionSecret, ofUser isUser: Bool, for life: Duration) -> String {
        let age = isPersistent ? "; Max-Age=\(life.components.seconds)" : ""
        return "\(name(isUser: isUser))=\(secret.text)\(age)\(attributes)"
    }

    /// The value of a header `Set-Cookie` by which a browser forgets a cookie.
    func headerForRemoval(ofUser isUser: Bool) -> String { "\(name(isUser: isUser))=; Max-Age=0\(attributes)" }

    private var attributes: String {
        "; Path=/; HttpOnly; SameSite=\(sameSite.rawValue)" + (isSecure ? "; Secure" : "")
            + (domain.map { "; Domain=\($0)" } ?? "")
    }
}

/// What a browser shows: the secret of a user's session, and that of a visitor's.
struct SessionSecrets: Sendable {
    var user: SessionSecret?
    var visitor: SessionSecret?
}
