// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The notice of a forced release, which an owner receives in place of its next extension.
struct StopRequest: Equatable, Sendable {
    /// Who forces the release.
    let requester: String
    /// Whether the lock is deleted without waiting for the owner.
    let isImmediate: Bool

    /// The value of its key.
    var text: String { "\(isImmediate ? "now" : "wait") \(requester)" }

    var description: String { "\(requester) forced its release" }
}

extension StopRequest {
    init(text: String) {
        self.init(
            requester: String(text.drop { $0 != " " }.dropFirst()).printable(limit: 256),
            isImmediate: !text.hasPrefix("wait ")
        )
    }
}

extension OwnerCommand {
    /// The key of the request to this owner.
    ///
    /// The compatible profile has no key but the lock's.
    var stopKey: String? { keys.profile.isStandard ? keys.profile.stopKey(for: ownerToken) : nil }
}

extension LockProfile {
    /// Named after the second half of the token's random part, which the spare token shares.
    package func stopKey(for owner: OwnerToken) -> String {
        keyPrefix + "stop:" + String(decoding: owner.secretText.utf8.dropFirst(16).prefix(16), as: UTF8.self)
    }
}

extension ScriptParameter<Extend> {
    static let stop: Self = text("stop") { $0.stopKey ?? $0.keys[.lock] }
}

extension Lua {
    /// Ends with the text of the request in `stop`, if there is one; the compatible profile passes the lock's key instead.
    static let obeyStopRequest: String = """
        local request = redis.pcall('GET', stop)
        if type(request) == 'string' and (string.find(request, '^now ') or string.find(request, '^wait ')) then
            return request
        end
        """
}
