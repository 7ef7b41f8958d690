// SPDX-License-Identifier: Apache-2.0

/// What operators see of a lock, and do to it.
extension CommandScript<LockKeys> {
    /// Answers the owner token, its life in milliseconds (-1: for ever, -3: the Redis user may not know), the counter,
    /// how many clients wait, and the owner tokens of the first readers, each before its life; null for what is not
    /// there or may not be known.
    ///
    /// A counter of another type is an empty string.
    /// Ends with an error if the key of the lock or of the readers holds something else.
    package static let read = CommandScript(
        keys: [.key(.lock), .key(.fence), .key(.readers), .key(.queue)],
        body: """
            local left = redis.pcall('PTTL', lock)
            if type(left) ~= 'number' then left = -3 end
            local counter = redis.pcall('GET', fence)
            if type(counter) == 'table' then counter = string.find(counter.err, 'WRONGTYPE') and '' or false end
            local waiting = redis.pcall('ZCARD', queue)
            if type(waiting) ~= 'number' then waiting = false end
            local shares = {}
            if redis.call('EXISTS', readers) == 1 then
                \(Lua.readClock)
                local found = redis.call(
                    'ZRANGEBYSCORE', readers, '(' .. now, '+inf', 'WITHSCORES', 'LIMIT', 0, \(LockStatus.mostSharers))
                for place = 1, #found, 2 do
                    shares[place] = found[place]
                    shares[place + 1] = found[place + 1] - now
                end
                if #found == 0 and redis.pcall('PTTL', readers) == -1 then
                    return redis.error_reply('WRONGTYPE the key of the readers has no end')
                end
            end
            return {redis.call('GET', lock), left, counter, waiting, shares}
            """
    )

    /// Answers how many keys were deleted.
    ///
    /// A real lock, which may have been taken meanwhile, stays. Shares always have an end, so that those without one
    /// are none.
    package static let removeForeign = CommandScript(
        keys: [.key(.lock), .key(.readers)],
        body: """
            local removed = 0
            for _, probe in ipairs({{'GET', lock}, {'ZCARD', readers}}) do
                local command, key = unpack(probe)
                local value = redis.pcall(command, key)
                if type(value) == 'table' and value.err then
                    if not string.find(value.err, 'WRONGTYPE', 1, true) then return value end
                    removed = removed + redis.call('DEL', key)
                elseif command == 'ZCARD' and value ~= 0 and redis.pcall('PTTL', key) == -1 then
                    removed = removed + redis.call('DEL', key)
                end
            end
            return removed
            """
    )

    /// Answers the first command that is refused, and why; null if none is.
    ///
    /// It is run on a lock that no client has, with arguments that write nothing.
    package static let rehearse = CommandScript(
        keys: [.key(.lock)],
        body: """
            local commands = {
                {'GET', lock}, {'EXISTS', lock}, {'DEL', lock}, {'PEXPIRE', lock, '1'},
                {'SET', lock, '', 'NX', 'XX'}, {'INCRBY', lock, ''}, {'TIME'}}
            for _, command in ipairs(commands) do
                local answer = redis.pcall(unpack(command))
                local problem = type(answer) == 'table' and answer.err or ''
                local isHarmless = string.find(problem, 'syntax error') or string.find(problem, 'not an integer')
                if problem ~= '' and not isHarmless then return command[1] .. ': ' .. problem end
            end
            return false
            """
    )
}

/// Raise the counter of a lock, even if a client holds the lock.
package struct RaiseByHand: Sendable {
    package var counterKey: String
    package var raisedFencesKey: String
    package var atLeast: Int64
    package var counterLifeMilliseconds: Int64
    /// The time of the nodes, from which the lead of the counter is measured.
    package var nowMicroseconds: Int64
    /// A smaller lead is not listed: a quarantine outlasts it.
    package var minimumLeadMicroseconds: Int64
}

extension CommandScript<RaiseByHand> {
    /// Returns the counter, and lists it among the raised fences if it is ahead of the clock.
    ///
    /// A missing counter may have expired at a higher value, so it restarts from its seed at the least.
    package static let raiseByHand = CommandScript(
        keys: [.text("fence") { $0.counterKey }, .text("raised") { $0.raisedFencesKey }],
        arguments: [
            .number("atLeast") { $0.atLeast }, .number("counterLife") { $0.counterLifeMilliseconds },
            .number("now") { $0.nowMicroseconds }, .number("minimumLead") { $0.minimumLeadMicroseconds },
        ],
        body: """
            local counter = tonumber(redis.call('GET', fence) or '0')
            local now, tolerance = now + 0, 0
            \(Lua.readRecentMark(beside: "raised", endingIn: LockProfile.raisedFencesInfix))
            \(Lua.computeFloor)
            local seed = math.max(now, floor or 0)
            if counter < \(TokenCounter.earliestSeed) and tonumber(atLeast) >= \(TokenCounter.earliestSeed) and atLeast - seed < 0 then
                atLeast = string.format('%.0f', seed)
                counterLife = string.format('%.0f', \(TokenCounter.lifeMilliseconds) + (seed - now) / 1000)
            end
            if counter < tonumber(atLeast) then
                redis.call('SET', fence, atLeast, 'PX', counterLife)
                counter = tonumber(atLeast)
            end
            local listed = tonumber(redis.pcall('ZSCORE', raised, fence) or '0') or 0
            if counter - now > math.max(listed, tonumber(minimumLead)) then
                redis.pcall('ZADD', raised, string.format('%.0f', counter - now), fence)
            end
            return counter
            """
    )
}
