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
        \(applyHighWaterMark)
        """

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
