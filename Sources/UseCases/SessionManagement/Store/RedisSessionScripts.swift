// SPDX-License-Identifier: Apache-2.0

import FencedStorage

/// What ``RedisSessionStorage`` runs on its server.
package struct RedisSessionScripts: Sendable {
    /// Answers the time, a session, and the last revocation of its user.
    ///
    /// KEYS: session. ARGV: how the keys of revocations begin.
    let read =
        RedisDataServer.clock + """
            local kept = redis.call('GET', KEYS[1])
            if not kept then return {now, false, false} end
            local user = string.match(kept, '^%S+ (%S+)')
            if string.sub(ARGV[1], 1, 1) == '{' and KEYS[2] ~= ARGV[1] .. user then return user end
            return {now, kept, redis.call('GET', ARGV[1] .. user)}
            """

    /// Returns the time, and the value of each key.
    let values: String =
        RedisDataServer.clock + """
            local reply = {now}
            for place, key in ipairs(KEYS) do reply[place + 1] = redis.call('GET', key) end
            return reply
            """

    /// Answers the time, and the last revocation of a user's sessions.
    ///
    /// KEYS: revocation.
    let readRevocation =
        RedisDataServer.clock + """
            return {now, redis.call('GET', KEYS[1])}
            """

    /// Keeps sessions if all of them are as they were read, and their users have not been signed out since: 1, otherwise 0.
    ///
    /// KEYS: sessions. ARGV: how the keys of revocations begin, and those of users; then for each session the version and the
    /// revocation that were read, what to keep, until when, the user, the digest, and the latest end if the user's list is to have it.
    package var write =
        RedisDataServer.clock + """
            for place, key in ipairs({unpack(KEYS, 1, #KEYS / 3)}) do
                local version, revocation = unpack(ARGV, 7 * place - 4, 7 * place - 3)
                local kept = redis.call('GET', key)
                if (kept and string.match(kept, '^%S+') or '') ~= version then return 0 end
                if (redis.call('GET', ARGV[1] .. ARGV[7 * place]) or '') ~= revocation then return 0 end
            end
            for place, key in ipairs({unpack(KEYS, 1, #KEYS / 3)}) do
                local value, life, user, digest, latest = unpack(ARGV, 7 * place - 2, 7 * place + 2)
                redis.call('SET', key, value)
                redis.call('PEXPIREAT', key, life)
                local list = ARGV[2] .. user
                if latest ~= '' then
                    redis.call('ZADD', list, latest, digest)
                    redis.call('ZREMRANGEBYSCORE', list, '-inf', string.format('%.0f', now))
                    -- The list ends with the session that may live longest.
                    local last = redis.call('ZRANGE', list, -1, -1)[1]
                    if last then redis.call('PEXPIREAT', list, redis.call('ZSCORE', list, last)) end
                elseif user ~= '-' then
                    redis.call('ZREM', list, digest)
                end
            end
            return 1
            """

    /// Notes that all sessions of a user are over, but for one, if no other revocation came since the last was read: 1, otherwise 0.
    ///
    /// KEYS: revocation. ARGV: the last one, what is to stand behind the time, for how long it is remembered.
    let revoke =
        RedisDataServer.clock + """
            if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end
            redis.call('SET', KEYS[1], string.format('%.0f ', now) .. ARGV[2])
            redis.call('PEXPIRE', KEYS[1], ARGV[3])
            return 1
            """

    /// Answers the digests of a user's sessions that may live.
    ///
    /// KEYS: the list of the user.
    let list =
        RedisDataServer.clock + """
            return redis.call('ZRANGEBYSCORE', KEYS[1], string.format('%.0f', now), '+inf')
            """

    /// Answers some keys, and where to go on.
    ///
    /// ARGV: where to go on, the pattern of the keys.
    let scan = "return redis.call('SCAN', ARGV[1], 'MATCH', ARGV[2], 'COUNT', 1000)"

    package init() {}
}
