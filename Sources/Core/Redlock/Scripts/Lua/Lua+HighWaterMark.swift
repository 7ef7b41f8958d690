// SPDX-License-Identifier: Apache-2.0

/// How a node keeps new counters above expired ones after its clock was set back.
///
/// The key `high-water` holds `mark`, the latest second with a seed; `floor`, the lowest seed; and `span`, the longest automatic life.
/// Its copy, `high-water-recent`, expires before any counter, and so reveals time that passed while the node was idle.
extension Lua {
    /// Leaves the key of the copy in `recentKey`, and its value or an error in `recent`.
    ///
    /// The keys are derived from another, and not declared, so that an ACL which does not cover them still permits the script.
    static func readRecentMark(beside key: String, endingIn infix: String) -> String {
        """
        local recentKey = \(prefix(of: key, endingIn: infix)) .. '\(LockProfile.highWaterInfix)\(recentSuffix)'
        local recent = redis.pcall('GET', recentKey)
        """
    }

    /// Leaves in `floor` a bound of the expired counters if the clock `now` was set back; nil if the mark is unusable.
    ///
    /// The margin covers the increments since the seed, and raises by nodes with faster clocks. Tokens far ahead of the clock would
    /// not survive a loss of data, so only a long step gets a whole refresh interval. A missing copy may have been evicted, and gets
    /// at most the maximum TTL, which the quarantine outlasts.
    static let computeFloor: String = """
        local highWater = \(prefix(of: "recentKey", endingIn: recentSuffix))
        local stored = type(recent) == 'table' or redis.pcall('GET', highWater) or '0 0 0'
        local mark, floor, span = string.match(type(stored) == 'string' and stored or '', '^(%d+) (%d+) (%d+)$')
        if mark then
            mark, floor, span = mark * 1000000, floor + 0, span + 0
            local margin = \(refreshInterval("span"))
            if mark - now <= margin then
                local maximumTTL = math.max(0, span - \(TokenCounter.idleMilliseconds)) / 2
                margin = recent and 0 or 1000 * math.min(maximumTTL, \(TokenCounter.recentMarkLifeMilliseconds / 2))
            end
            if now < mark or not recent then floor = math.max(floor, mark + 1000000 + tolerance + margin) end
        end
        """

    /// Keeps `seed` above the floor, and advances the mark.
    ///
    /// A clock that the client contradicts must not move the mark. An automatic life becomes the longest where the mark would
    /// not bound the counter: without a mark, and for a seed from the floor.
    static let applyHighWaterMark: String = """
        \(readRecentMark(beside: "record", endingIn: LockKeys.recordInfix))
        if recent ~= time[1] .. ' 0 ' .. wanted then
            \(computeFloor)
            local isMarked = false
            if floor then
                if refreshBelow > 0 and life > span then span = life end
                if floor > seed then seed, floor = floor, floor + count elseif floor < now - 1000000 then floor = 0 end
                isMarked = span > 0 and skew <= \(refreshInterval("span"))
            end
            if isMarked then
                local updated = string.format('%.0f %.0f %d', math.max(time[1] + 0, mark / 1000000), floor, span)
                if updated ~= recent or updated ~= stored then
                    isMarked = redis.pcall('SET', highWater, updated).ok
                        and redis.pcall('SET', recentKey, updated, 'PX', '\(TokenCounter.recentMarkLifeMilliseconds)').ok
                end
                if isMarked and floor == 0 and now - mark >= 1000000 then
                    \(pruneRaisedFences)
                end
            end
            if refreshBelow > 0 and (not isMarked or floor > seed) then life = \(TokenCounter.lifeMilliseconds) end
        end
        """

    static let recentSuffix: String = "-recent"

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
}
