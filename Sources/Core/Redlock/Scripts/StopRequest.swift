// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The notice of a forced release, which an owner receives in place of its next extension.
struct StopRequest: Equatable, Sendable {
    /// The name of the operator or client that forces the release.
    let requester: String
    /// Whether the lock is deleted without waiting for the owner.
    let isImmediate: Bool

    /// The request as it is stored in Redis.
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
    /// The key of a stop request for this owner; nil in the compatible profile, which uses only the lock's key.
    var stopKey: String? { keys.profile.isStandard ? keys.profile.stopKey(for: ownerToken) : nil }
}

extension LockProfile {
    /// Returns the key of a stop request for an owner.
    ///
    /// It contains the second half of the token's random part, which is the same in the spare token.
    package func stopKey(for owner: OwnerToken) -> String {
        keyPrefix + "stop:" + String(decoding: owner.secretText.utf8.dropFirst(16).prefix(16), as: UTF8.self)
    }
}

extension ScriptParameter<Extend> {
    static let stop: Self = text("stop") { ($0.obeysStopRequest ? $0.stopKey : nil) ?? $0.keys[.lock] }
}

extension Lua {
    /// Lua code that exits with the text of the stop request in the key `stop`, if there is one.
    ///
    /// The compatible profile, and a holder that cannot stop, pass the lock's key as `stop`.
    static let obeyStopRequest: String = """
        local request = redis.pcall('GET', stop)
        if type(request) == 'string' and (string.find(request, '^now ') or string.find(request, '^wait ')) then
            return request
        end
        """
}
