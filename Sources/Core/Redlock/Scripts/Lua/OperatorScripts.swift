// SPDX-License-Identifier: Apache-2.0

/// What operators see of a lock, and do to it.
extension CommandScript<LockKeys> {
    /// Answers the owner token, its life in milliseconds (-1: for ever, -3: the Redis user may not know), the bucket,
    /// how many clients wait, the owner tokens of the first readers, each before its life, and the holder's token; null
    /// for what is not there or may not be known.
    ///
    /// The bucket is an empty string if the key of the buckets has another type.
    /// Ends with an error if the key of the lock or of the readers holds something else.
    package static let read = CommandScript(
        keys: [.key(.lock), .tokens, .key(.readers), .key(.queue), .key(.holderToken)],
        arguments: [.bucket],
        body: """
            local left = redis.pcall('PTTL', lock)
            if type(left) ~= 'number' then left = -3 end
            local marks = redis.pcall('HMGET', tokens, bucket)
            local mark = marks.err and string.find(marks.err, 'WRONGTYPE') and '' or tonumber(marks[1]) or false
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
            local owner, noted, token = redis.call('GET', lock), redis.pcall('GET', holderToken), false
            if owner and type(noted) == 'string' then
                local digits, id = string.match(noted, '^(%d+) (.*)$')
                token = id == \(Lua.ownerID(of: "owner")) and digits + 0
            end
            return {owner, left, mark, waiting, shares, token}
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

}
