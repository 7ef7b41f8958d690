// SPDX-License-Identifier: Apache-2.0

import Crypto
import FoundationSubset

/// What a browser keeps as its cookie: 192 bits of chance, in 32 characters.
struct SessionSecret: Hashable, Sendable {
    private static let length = 32

    let text: String

    /// Nil for bytes that are no such secret.
    init?(_ bytes: some Collection<UInt8>) {
        guard bytes.count == Self.length, bytes.allSatisfy({ Base64URL.digits.contains($0) }) else { return nil }
        text = String(decoding: bytes, as: UTF8.self)
    }

    init(random: () -> UInt64) {
        text = Base64URL.text(of: (0..<3).flatMap { _ in withUnsafeBytes(of: random()) { Array($0) } })
    }

    /// What takes its place when the session is renewed.
    ///
    /// Each request that still comes with this secret can find it, with the salt that the store has. So the browser gets its new cookie
    /// even if the first answer with it is lost. The store alone cannot find it.
    func successor(salt: String) -> SessionSecret {
        SessionSecret(hashOf: "successor \(salt) \(text)")
    }

    /// A text from which the secret cannot be found.
    func derivedText(_ purpose: String, length: Int) -> String {
        String(SessionSecret(hashOf: "\(purpose) \(text)").text.prefix(length))
    }

    private init(hashOf text: String) {
        self.text = Base64URL.text(of: Array(SHA256.hash(data: Data(text.utf8)).prefix(24)))
    }

    /// What stores know the session by: half of its SHA-256, from which the secret cannot be found.
    var digest: SessionDigest {
        let digits = Array("0123456789abcdef".utf8)
        let bytes = Array(SHA256.hash(data: Data(text.utf8)).prefix(16))
        return SessionDigest(
            text: String(decoding: bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
        )
    }
}

/// Letters, digits, - and _ for six bits each (https://www.rfc-editor.org/rfc/rfc4648#section-5).
enum Base64URL {
    static let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)

    /// The text of bytes whose number can be divided by 3.
    static func text(of bytes: [UInt8]) -> String {
        Data(bytes).base64EncodedString().replacing("+", with: "-").replacing("/", with: "_")
    }
}
