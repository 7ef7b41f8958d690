// SPDX-License-Identifier: Apache-2.0

/// Several names at once, for one holder alone. A waiter stands in the queue of one name that is held.
extension LockScripts {
    static let several = LockScripts(acquire: .acquireSeveral)
}

extension CommandScript<Acquire> {
    /// Sets all locks or none.
    ///
    /// All of them get the same block of tokens, which begins above the highest of their buckets.
    ///
    /// Answers the first token of the block and 0; 0 alone if the record is not the admitted one; or a refusal and the
    /// number of the first lock that is held, from 1.
    package static let acquireSeveral = CommandScript(
        keys: [.record, .tokens, .eachLock(.lock, .readers)],
        arguments: [.ownerToken, .ttl, .admission, .eachBucket],
        body: """
            \(Lua.requireAdmission)
            \(Lua.propose)
            local fields, writes = {'\(TokenBuckets.floorField)'}, {'\(TokenBuckets.timeField)', written}
            for each lock do
                \(Lua.requireFreeLock { "{\($0), number}" })
                fields[number + 1] = bucket
            end
            local marks = redis.call('HMGET', tokens, unpack(fields))
            \(Lua.passMarks())
            for each lock do
                writes[2 * number + 1], writes[2 * number + 2] = bucket, blockEnd
            end
            redis.call('HSET', tokens, unpack(writes))
            for each lock do
                redis.call('SET', lock, ownerToken, 'PX', ttl)
            end
            return {token, 0}
            """
    )
}
