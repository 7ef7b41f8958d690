// SPDX-License-Identifier: Apache-2.0

/// How nodes take fencing tokens; see `TokenBuckets`.
///
/// Tokens stay strings where possible, because converting 16 digits costs a third of a call.
extension Lua {
    /// The error by which a script asks for the restoration of the buckets.
    package static let tokensLost: String = "NOTOKENS its token buckets are missing"

    static let tokensUsedUp: String = "{err = 'ERR the fencing tokens are used up'}"

    /// Leaves the proposed block in `token`, as a number, and in `first` and `blockEnd`; its time is in `written`.
    ///
    /// Needs `admission`.
    static let propose: String = """
        local first, blockEnd, tolerance, count = string.match(admission, '^(%d+) (%d+) (%d+) (%d+)')
        local time = redis.call('TIME')
        local token, now = first + 0, time[1] * 1000000 + time[2]
        if math.abs(token - now) > tolerance + 0 then
            token = now
            \(formatBlock)
        end
        local written = first
        """

    /// Moves the block above the first `count` of `marks`, of which the first is the floor.
    static func passMarks(count: String = "#marks") -> String {
        """
        if not marks[1] then return {err = '\(tokensLost)'} end
        for place = 1, \(count) do
            local mark = marks[place]
            if \(isMarkAhead) then
                token = mark + 1
                if token + count - 1 > \(FencingToken.highest) then return \(tokensUsedUp) end
                \(formatBlock)
            end
        end
        """
    }

    /// Whether `mark` has reached the block; a bucket that is missing, or is no number, has not.
    static let isMarkAhead: String = "mark and (#mark ~= #first or mark >= first) and (tonumber(mark) or 0) >= token"

    /// Reserves the block in `bucket`, and leaves its first token in `token`.
    ///
    /// - Parameter buckets: those that the block must pass.
    static func takeTokens(above buckets: String = "bucket") -> String {
        """
        \(propose)
        local marks = redis.call('HMGET', tokens, '\(TokenBuckets.floorField)', \(buckets))
        \(passMarks())
        redis.call('HSET', tokens, '\(TokenBuckets.timeField)', written, bucket, blockEnd)
        """
    }

    /// Raises `bucket` to `blockEnd`.
    static let raiseBucket: String = """
        if (tonumber(redis.call('HMGET', tokens, bucket)[1]) or 0) < blockEnd + 0 then
            redis.call('HSET', tokens, bucket, blockEnd)
        end
        """

    /// Stores the holder's token in the key `holderToken`, with the part of the owner token that its spare shares.
    static func noteToken(_ token: String, life: String = "ttl") -> String {
        "redis.call('SET', holderToken, \(token) .. ' ' .. \(ownerID(of: "ownerToken")), 'PX', \(life))"
    }

    static func ownerID(of ownerToken: String) -> String { "string.sub(\(ownerToken), 17, 32)" }

    static func digits(_ number: String) -> String { "string.format('%.0f', \(number))" }

    private static let formatBlock: String = "first, blockEnd = \(digits("token")), \(digits("token + count - 1"))"
}
