// SPDX-License-Identifier: Apache-2.0

/// The name of what is locked, checked.
///
/// Two names are one if their bytes are, as the nodes have it. Texts of Swift are also equal if they look alike: an accented
/// letter, and the same letter followed by its accent.
package struct ResourceName: Hashable, Comparable, Sendable {
    static let maximumByteCount = 512

    package let text: String
    /// Computed once by the caller, for the bucket and for every lookup on the event loop.
    let digest: StableHash

    /// A name that was checked before, or that no caller gave.
    package init(_ text: String) {
        var digest: StableHash = StableHash()
        digest.combine(text)
        (self.text, self.digest) = (text, digest)
    }

    /// A name that a caller gave.
    init(validating text: String) throws(RedlockError) {
        try Self.validate(text)
        self.init(text)
    }

    package static func == (one: ResourceName, other: ResourceName) -> Bool {
        one.digest.state == other.digest.state && one.text.hasSameBytes(as: other.text)
    }

    package static func < (one: ResourceName, other: ResourceName) -> Bool {
        one.text.precedesByBytes(other.text)
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(digest.state)
    }

    static func validate(_ name: String) throws(RedlockError) {
        guard !name.isEmpty else { throw RedlockError(.invalidArgument, "the name of the lock is empty") }
        guard name.utf8.count <= maximumByteCount else {
            throw RedlockError(
                .invalidArgument,
                "the name of the lock is \(name.utf8.count) bytes long, and at most \(maximumByteCount) are allowed"
            )
        }
        guard !name.containsControlCharacters else {
            throw RedlockError(.invalidArgument, "the name of the lock has control characters")
        }
    }
}
