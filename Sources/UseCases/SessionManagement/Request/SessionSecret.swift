// SPDX-License-Identifier: Apache-2.0

import FoundationSubset

/// The value of a session cookie: 192 random bits, encoded as 32 characters.
struct SessionSecret: Hashable, Sendable {
    private static let length = 32

    let text: String

    /// Parses a secret, or returns `nil` unless the bytes are 32 base64url digits.
    init?(_ bytes: some Collection<UInt8>) {
        guard bytes.count == Self.length, bytes.allSatisfy({ Base64URL.digits.contains($0) }) else { return nil }
        text = String(decoding: bytes, as: UTF8.self)
    }

    init(random: () -> UInt64) {
        text = Base64URL.text(of: (0..<3).flatMap { _ in withUnsafeBytes(of: random()) { Array($0) } })
    }

    /// Returns the secret that replaces this one when the session is renewed.
    ///
    /// Any request with the old secret can derive it from the stored salt, so the browser gets its new cookie even if
    /// the first response is lost. The store's contents alone are not enough to derive it.
    func successor(salt: String) -> SessionSecret {
        SessionSecret(hashOf: "successor \(salt) \(text)")
    }

    /// Derives an identifier for the given purpose with a one-way hash, so that it does not reveal the secret.
    func derivedText(_ purpose: String, length: Int) -> String {
        String(SessionSecret(hashOf: "\(purpose) \(text)").text.prefix(length))
    }

    private init(hashOf text: String) {
        self.text = Base64URL.text(of: Array(SHA256.hash(text).prefix(24)))
    }

    /// The session's key in the store: the first half of the secret's SHA-256 hash.
    var digest: SessionDigest {
        let digits = Array("0123456789abcdef".utf8)
        let bytes = Array(SHA256.hash(text).prefix(16))
        return SessionDigest(
            text: String(decoding: bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
        )
    }
}

/// The URL-safe Base64 encoding (https://www.rfc-editor.org/rfc/rfc4648#section-5).
enum Base64URL {
    static let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)

    /// Encodes bytes whose count is a multiple of 3, so that there is no padding.
    static func text(of bytes: [UInt8]) -> String {
        Data(bytes).base64EncodedString().replacing("+", with: "-").replacing("/", with: "_")
    }
}
