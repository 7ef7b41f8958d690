// SPDX-License-Identifier: Apache-2.0

/// How nodes take fencing tokens, and restart counters that are lost or have expired. See `TokenCounter`.
extension Lua {
    /// Declares the state that all counters of one call share.
    ///
    /// A counter below `enrolled` was lost, expired or restored from an old file. One below `threshold` is due for a refresh.
    /// Adding 0 converts a string once, where `tonumber` parses it twice.
    static let prepareCounters: String = """
        local count, enrolled = tokenCount + 0, tonumber(\(enrolmentTime))
        local refreshBelow = string.match(admission, '^%d+') + 0
        local threshold = enrolled and refreshBelow > enrolled and refreshBelow or enrolled
        local now, seed, refreshed, life, freshValue, freshLife
        """

    /// Sets `seed` for a missing counter, `refreshed` for a counter that is due, their `life`, and `now` in microseconds.
    ///
    /// The seed is the time that the client proposes to all nodes, or the node's own time if the two are far apart.
    static let computeSeed: String = """
        local time = redis.call('TIME')
        now = time[1] * 1000000 + time[2]
        local proposal, tolerance, wanted = string.match(admission, '^%d+ (%d+) (%d+) (%d+)')
        proposal, tolerance, life = proposal + 0, tolerance + 0, wanted + 0
        local skew = proposal > now and proposal - now or now - proposal
        seed = skew > tolerance and now or proposal
        if seed < enrolled then seed = enrolled end
        refreshed = seed < proposal and seed or proposal
        if refreshBelow > 0 or life == \(TokenCounter.lifeMilliseconds) then
            \(applyHighWaterMark)
        end
        """

    /// Leaves the key of the high-water mark in `highWater`, and its value or an error in `stored`.
    ///
    /// The key is derived from another, and not declared, so that an ACL which does not cover it still permits the script.
    static func readHighWaterMark(beside key: String, endingIn infix: String) -> String {
        """
        local highWater = \(prefix(of: key, endingIn: infix)) .. 'high-water'
        local stored = redis.pcall('GET', highWater) or '0 0 0'
        """
    }

    /// Leaves in `floor` a bound of the expired counters if the clock `now` was set back; nil if `stored` is unusable.
    ///
    /// The value holds `mark`, the second of the last seed; the floor; and `span`, the longest automatic life. After a long step, a
    /// refresh interval covers the increments since the seed, and raises by nodes with faster clocks. A short step adds only the
    /// error of the mark, because tokens far ahead of the clock would not survive a loss of data.
    static let computeFloor: String = """
        local mark, floor, span = string.match(type(stored) == 'string' and stored or '', '^(%d+) (%d+) (%d+)$')
        if mark then
            mark, floor, span = mark * 1000000, floor + 0, span + 0
            local interval = \(refreshInterval("span"))
            if now < mark then
                floor = math.max(floor, mark + 1000000 + tolerance + (mark - now > interval and interval or 0))
            end
        end
        """

    /// Keeps `seed` above the floor, and advances the mark.
    ///
    /// A clock that the client contradicts must not move the mark. Without a mark, counters get the longest life.
    private static let applyHighWaterMark: String = """
        \(readHighWaterMark(beside: "record", endingIn: LockKeys.recordInfix))
        if stored ~= time[1] .. ' 0 ' .. wanted then
            \(computeFloor)
            local isMarked = false
            if floor then
                if refreshBelow > 0 and life > span then span = life end
                if floor > seed then seed, floor = floor, floor + count elseif floor < now - 1000000 then floor = 0 end
                local updated = string.format('%s %.0f %d', time[1], floor, span)
                isMarked = span > 0 and skew <= \(refreshInterval("span"))
                if isMarked and updated ~= stored then isMarked = redis.pcall('SET', highWater, updated).ok end
                if isMarked and floor == 0 and now - mark >= 1000000 then
                    \(pruneRaisedFences)
                end
            end
            if not isMarked then life = \(TokenCounter.lifeMilliseconds) end
        end
        """

    /// Removes a page of raised fences that the clock has passed; after a clock step, every new name is listed.
    ///
    /// A missing counter stays listed, because it may have been evicted.
    private static let pruneRaisedFences: String = """
        local raised = \(prefix(of: "record", endingIn: LockKeys.recordInfix)) .. '\(LockProfile.raisedFencesInfix)'
        local listed = tonumber(redis.pcall('ZCARD', raised)) or 0
        if listed > 0 then
            local first = time[1] % math.ceil(listed / 64) * 64
            for _, key in ipairs(redis.pcall('ZRANGE', raised, first, first + 63)) do
                local counter = tonumber(redis.pcall('GET', key)) or 0
                if counter >= enrolled and counter < now - \(refreshInterval("span")) then redis.pcall('ZREM', raised, key) end
            end
        end
        """

    private static func prefix(of key: String, endingIn infix: String) -> String {
        "string.sub(\(key), 1, -\(infix.utf8.count + 1))"
    }

    /// In microseconds, for a life in milliseconds.
    static func refreshInterval(_ life: String) -> String {
        "\(life) * \(TokenCounter.refreshMicroseconds(life: 1))"
    }

    /// Leaves in `counterLife` how long a counter lives that is set to `last`: its life begins when the clock has passed it.
    static let computeCounterLife: String = """
        local lead = last > now and last - now or 0
        local isRaised = refreshBelow > 0 and lead > \(refreshInterval("life"))
        local counterLife = (isRaised and \(TokenCounter.lifeMilliseconds) or life) + math.floor(lead / 1000)
        """

    /// Gives an explicit life to a counter that was created with a shorter one; its value `last` approximates the time of creation.
    static let ensureExplicitLife: String = """
        local proposal, wanted = string.match(admission, '^0 (%d+) %d+ (%d+)')
        local rest, left = wanted - math.floor(math.max(0, proposal - last) / 1000), \(remainingLife(of: "fence"))
        if left >= 0 and left < rest - \(TokenCounter.shortestLifeMilliseconds) then
            redis.call('PEXPIRE', fence, string.format('%d', rest))
        end
        """

    /// Takes the next `count` tokens from `fence`, and leaves the last of them in `last`.
    ///
    /// In a batch, a missing counter predicts that the next is missing too, so either kind of name usually takes one call.
    static let takeTokens: String = """
        local last
        if freshValue and redis.call('SET', fence, freshValue, 'NX', 'PX', freshLife) then
            last = seed + count
        else
            last, freshValue = redis.call('INCRBY', fence, tokenCount), nil
            local former = last - count
            if former < threshold then
                if not seed then
                    \(computeSeed)
                end
                last = (former < enrolled and seed or math.max(former, refreshed)) + count
                \(computeCounterLife)
                if former >= enrolled then counterLife = math.max(counterLife, \(remainingLife(of: "fence"))) end
                local value, expiry = \(digits("last")), \(digits("counterLife"))
                redis.call('SET', fence, value, 'PX', expiry)
                if former == 0 then freshValue, freshLife = value, expiry end
            elseif refreshBelow == 0 then
                \(ensureExplicitLife)
            end
        end
        \(requireTokensLeft)
        """

    /// The milliseconds that a key has left; the longest life if the Redis user may not ask.
    static func remainingLife(of key: String) -> String {
        "tonumber(redis.pcall('PTTL', \(key))) or \(TokenCounter.lifeMilliseconds)"
    }

    /// Formats a natural number in parts that a 32-bit server can print; `%.0f` costs almost as much as a call.
    private static func digits(_ number: String) -> String {
        "\(number) < 1e9 and string.format('%d', \(number)) or "
            + "string.format('%d%09d', (\(number) - \(number) % 1e9) / 1e9, \(number) % 1e9)"
    }

    /// Ends with an error if `last` is beyond the highest token.
    static let requireTokensLeft: String = """
        if last > \(FencingToken.highest) then
            return redis.error_reply('ERR the counter of fencing tokens is used up')
        end
        """
}
