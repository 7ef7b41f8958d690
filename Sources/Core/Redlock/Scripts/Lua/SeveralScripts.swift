// SPDX-License-Identifier: Apache-2.0

/// Several names at once, for one holder alone. A waiter stands in the queue of one name that is held.
extension LockScripts {
    static let several = LockScripts(acquire: .acquireSeveral)
}

extension CommandScript<Acquire> {
    /// Sets all locks or none.
    ///
    /// All of them get the same block of tokens: it begins behind the highest of their counters, to which the others are
    /// raised. A raised counter lives until the time has passed it, as a new one begins with the time. It is never more
    /// than a life behind the time, as the counters would lag more and more otherwise.
    ///
    /// Answers the first token of the block and 0; 0 alone if the record is not the admitted one; or a refusal and the
    /// number of the first lock that is held, from 1.
    package static let acquireSeveral = CommandScript(
        keys: [.record, .eachLock(.lock, .fence, .readers)],
        arguments: [.ownerToken, .ttl, .admission, .optionalTokenCount],
        body: """
            \(Lua.requireAdmission)
            for each lock do
                \(Lua.requireFreeLock { "{\($0), number}" })
            end
            \(Lua.prepareCounters)
            \(Lua.computeSeed)
            local start = refreshed - life * 1000
            local counters = {}
            for each lock do
                local counter = tonumber(redis.call('GET', fence) or '0')
                counters[number] = counter
                start = math.max(start, counter, enrolled)
                if counter < threshold then start = math.max(start, counter < enrolled and seed or refreshed) end
            end
            local last = start + count
            \(Lua.requireTokensLeft)
            \(Lua.computeCounterLife)
            for each lock do
                if counters[number] == start then
                    redis.call('INCRBY', fence, tokenCount)
                    if refreshBelow == 0 then
                        \(Lua.ensureExplicitLife)
                    end
                else
                    local life = math.max(counterLife, refreshBelow > 0 and (\(Lua.remainingLife(of: "fence"))) or 0)
                    redis.call('SET', fence, string.format('%.0f', last), 'PX', string.format('%.0f', life))
                end
            end
            for each lock do
                redis.call('SET', lock, ownerToken, 'PX', ttl)
            end
            return {last - count + 1, 0}
            """
    )
}
