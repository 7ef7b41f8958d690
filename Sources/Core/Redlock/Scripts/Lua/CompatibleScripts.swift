// SPDX-License-Identifier: Apache-2.0

import Hiredis

/// The compatible profile has the key and the commands of the published algorithm, so that any other client that follows it
/// excludes and is excluded: https://redis.io/docs/latest/develop/use/patterns/distributed-locks/
///
/// It extends as the standard profile does.
extension Acquire {
    /// Sets the key to the owner token, for the time of the TTL, if the key is not there.
    func encodePlain(into encoder: inout CommandEncoder) {
        encoder.append("SET")
        keys.append(.lock, to: &encoder)
        encoder.append(ownerToken.secretText)
        encoder.append("NX")
        encoder.append("PX")
        encoder.append(ttlMilliseconds)
    }
}

extension CommandScript<Release> {
    /// Answers 1 if the lock was deleted, 0 if it was not held.
    package static let releasePlain = CommandScript(
        keys: [.key(.lock)],
        arguments: [.ownerToken],
        body: """
            if redis.call('GET', lock) == ownerToken then return redis.call('DEL', lock) end
            return 0
            """
    )
}

extension CommandScript<Keep> {
    /// Answers 1 if the lock has the life now, 0 if it is not held.
    package static let keepPlain = CommandScript(
        keys: [.key(.lock)],
        arguments: [.ownerToken, .number("life") { $0.lifeMilliseconds }],
        body: """
            if redis.call('GET', lock) == ownerToken then return redis.call('PEXPIRE', lock, life) end
            return 0
            """
    )
}

extension CommandScript<LockKeys> {
    /// Answers as `read` does, without tokens, a queue and readers.
    package static let readPlain = CommandScript(
        keys: [.key(.lock)],
        body: """
            local left = redis.pcall('PTTL', lock)
            if type(left) ~= 'number' then left = -3 end
            return {redis.call('GET', lock), left, false, false, {}, false}
            """
    )
}
