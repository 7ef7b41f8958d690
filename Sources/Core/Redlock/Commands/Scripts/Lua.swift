// SPDX-License-Identifier: Apache-2.0

import LockCore

/// Pieces of Lua that more than one script has.
///
/// Each names the parameters and variables that it needs.
enum Lua {
    /// Leaves the time of the node in `now`, in milliseconds.
    static let readClock = """
        local time = redis.call('TIME')
        local now = time[1] * 1000 + math.floor(time[2] / 1000)
        """

    /// The answer for a lock that is held for another `left` milliseconds: -1 - left, or `heldForEver`.
    static let refusal = "left < 0 and \(heldForEver) or -1 - left"

    /// The lowest number that Lua, which counts in doubles, tells from its neighbours.
    static let heldForEver = 1 - FencingToken.highestOnNodes

    /// Ends with 0 unless the node's record is the admitted one, and leaves the record in `admitted`.
    ///
    /// Needs `record` and `admission`.
    static let requireAdmission = """
        local admitted = redis.call('GET', record)
        if not admitted or string.sub(admitted, 1, \(idLength)) ~= string.sub(admission, -\(idLength)) then return 0 end
        """

    /// When the node was enrolled, in microseconds: the 16 digits behind the id in `admitted`.
    static let enrolmentTime = "string.sub(admitted, \(idLength + 2), \(idLength + 17))"

    private static let idLength = RecordID.digitCount

    /// Leaves in `proposal` the time that the client proposes to all nodes for a lost counter, or the node's own time
    /// `now` if the two are far apart, both in microseconds; and in `life` how long a new counter lives.
    ///
    /// Needs `admission`.
    static let proposeSeed = """
        local time = redis.call('TIME')
        local now = time[1] * 1000000 + time[2]
        local proposal, tolerance, life = string.match(admission, '^(%d+) (%d+) (%d+)')
        proposal = tonumber(proposal)
        if math.abs(proposal - now) > tonumber(tolerance) then proposal = now end
        """

    /// Takes the next `tokenCount` tokens from `fence`, and leaves the last of them in `last`.
    ///
    /// A counter below the time of the enrolment was lost, expired or restored from an old file. It goes on from the
    /// highest of what it says, that time, and the time that is proposed.
    static let takeTokens = takeTokens(countAsNumber: "tokenCount", enrolmentTime: enrolmentTime)

    /// The same for a script that has `tokenCount` and that time as numbers, too: Lua reads a text anew each time it counts with it.
    static func takeTokens(countAsNumber count: String, enrolmentTime: String) -> String {
        """
        local last = redis.call('INCRBY', fence, tokenCount)
        if last - \(count) - \(enrolmentTime) < 0 then
            \(proposeSeed)
            last = math.max(last - \(count), proposal, tonumber(\(enrolmentTime))) + \(count)
            redis.call('SET', fence, string.format('%.0f', last), 'PX', life)
        end
        \(requireTokensLeft)
        """
    }

    /// Ends with an error if `last` is beyond the highest token.
    static let requireTokensLeft = """
        if last > \(FencingToken.highest) then
            return redis.error_reply('ERR the counter of fencing tokens is used up')
        end
        """
}
