// SPDX-License-Identifier: Apache-2.0

/// How nodes take fencing tokens, and restart counters that are lost or have expired. See `TokenCounter`.
extension Lua {
    /// Declares the state that all counters of one call share.
    ///
    /// A counter below `enrolled` was lost, expired or restored from an old file. One below `threshold` is due for a refresh.
    static let prepareCounters: String = """
        local count, enrolled = tonumber(tokenCount), tonumber(\(enrolmentTime))
        local refreshBelow = tonumber(string.match(admission, '^%d+'))
        local threshold = refreshBelow > enrolled and refreshBelow or enrolled
        local now, seed, refreshed, life, freshValue, freshLife
        """

    /// Sets `seed` for a missing counter, `refreshed` for one that is due, their `life`, and `now` in microseconds.
    ///
    /// The seed is the time that the client proposes to all nodes, or the node's own time if the two are far apart.
    static let computeSeed: String = """
        local time = redis.call('TIME')
        now = time[1] * 1000000 + time[2]
        local proposal, tolerance, wanted = string.match(admission, '^%d+ (%d+) (%d+) (%d+)')
        proposal, tolerance, life = tonumber(proposal), tonumber(tolerance), tonumber(wanted)
        local skew = math.abs(proposal - now)
        seed = math.max(skew > tolerance and now or proposal, enrolled)
        refreshed = math.min(seed, proposal)
        if refreshBelow > 0 or life == \(TokenCounter.lifeMilliseconds) then
            \(applyHighWaterMark)
        end
        """

    /// Keeps `seed` above the expired counters after the node's clock was set back.
    ///
    /// The key holds `mark`, the time of the last seed; `floor`, the lowest seed; and `span`, the longest automatic life. A counter
    /// grows more slowly than the clock, so none exceeded mark + span, whichever client incremented it. A short step adds only the
    /// error of the mark, because tokens far ahead of the clock would not survive a loss of data.
    ///
    /// A clock that the client contradicts must not move the mark. Without a mark, counters get the longest life.
    private static let applyHighWaterMark: String = """
        local highWater = string.sub(record, 1, -\(LockKeys.recordInfix.utf8.count + 1)) .. '\(LockProfile.highWaterInfix)'
        local stored = redis.pcall('GET', highWater) or '0 0 0'
        local mark, floor, span = string.match(type(stored) == 'string' and stored or '', '^(%d+) (%d+) (%d+)$')
        local isMarked = false
        if mark then
            mark, floor, span = tonumber(mark), tonumber(floor), tonumber(span)
            if now < mark then
                local isLongStep = mark - now > \(refreshInterval("span"))
                floor = math.max(floor, mark + (isLongStep and span * 1000 or \(markIntervalMicroseconds)) + tolerance)
            end
            local isDue = refreshBelow > 0 and (now - mark > \(markIntervalMicroseconds) or life > span)
            if refreshBelow > 0 and life > span then span = life end
            if floor > seed then seed, floor, isDue = floor, floor + count, true end
            isMarked = skew <= \(refreshInterval("span"))
            if isMarked and isDue then
                isMarked = redis.pcall('SET', highWater, string.format('%.0f %.0f %.0f', now, floor, span)).ok
            end
        end
        if not isMarked then life = \(TokenCounter.lifeMilliseconds) end
        """

    private static let markIntervalMicroseconds: Int = 100_000

    /// In microseconds, for a life in milliseconds.
    private static func refreshInterval(_ life: String) -> String {
        "\(life) * \(TokenCounter.refreshMicroseconds(life: 1))"
    }

    /// Leaves in `counterLife` how long a counter lives that is set to `last`: its life begins when the clock has passed it.
    static let computeCounterLife: String = """
        local lead = math.max(0, last - now)
        local isRaised = refreshBelow > 0 and lead > \(refreshInterval("life"))
        local counterLife = (isRaised and \(TokenCounter.lifeMilliseconds) or life) + math.floor(lead / 1000)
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
                if former >= enrolled then counterLife = math.max(counterLife, redis.call('PTTL', fence)) end
                local value, expiry = string.format('%.0f', last), string.format('%.0f', counterLife)
                redis.call('SET', fence, value, 'PX', expiry)
                if former == 0 then freshValue, freshLife = value, expiry end
            end
        end
        \(requireTokensLeft)
        """

    /// Ends with an error if `last` is beyond the highest token.
    static let requireTokensLeft: String = """
        if last > \(FencingToken.highest) then
            return redis.error_reply('ERR the counter of fencing tokens is used up')
        end
        """
}

extension Acquire {
    /// The key of the high-water mark, where a hash tag shows that keys are sharded.
    ///
    /// Elsewhere the scripts derive it, so that an ACL which does not cover it still permits the lock.
    var declaredHighWaterKey: String? {
        let prefix: String = keys.profile.keyPrefix
        return prefix.utf8.contains(UInt8(ascii: "{")) ? prefix + LockProfile.highWaterInfix : nil
    }
}
