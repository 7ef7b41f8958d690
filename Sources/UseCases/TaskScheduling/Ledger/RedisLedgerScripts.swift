// SPDX-License-Identifier: Apache-2.0

import FencedStorage

/// What a ``RedisLedger`` runs on its server.
///
/// Redis undoes nothing if a script fails in the middle, as when the user lacks a right: so the version of a record is written
/// last but one, and the record last. What stands before them is then written again with the next decision.
struct RedisLedgerScripts: Sendable {
    /// Answers the version of the layout: the given one, if the ledger is new.
    ///
    /// KEYS: layout. ARGV: version.
    let layout = """
        redis.call('SET', KEYS[1], ARGV[1], 'NX')
        return redis.call('GET', KEYS[1])
        """

    /// Answers the time, the version of a record, the record, the newest attempt of an occurrence that has ended, and the time of the
    /// last `forget`.
    ///
    /// That time is the version of a missing record, so that a `forget` makes a pending decision fail.
    ///
    /// KEYS: tasks, versions, entries, attempts. ARGV: task, occurrence.
    let read =
        RedisDataServer.clock + """
            local attempt = redis.call('HGET', KEYS[4], ARGV[2])
            local forgotten = redis.call('HGET', KEYS[2], '/forgotten')
            return {
                now,
                redis.call('HGET', KEYS[2], ARGV[1]) or forgotten,
                redis.call('HGET', KEYS[1], ARGV[1]),
                attempt and redis.call('HGET', KEYS[3], attempt),
                forgotten
            }
            """

    /// Keeps a record with its news if no other decision was kept since it was read: 1, otherwise 0.
    ///
    /// KEYS: tasks, versions, entries, attempts, times, ends. ARGV: task, the version that was read, the new one, the record, the
    /// channel to tell of it; then for each entry its name, its occurrence if it is an attempt, the time that it is about, its
    /// end, and the entry itself.
    var keep = """
        if (redis.call('HGET', KEYS[2], ARGV[1]) or redis.call('HGET', KEYS[2], '/forgotten') or '') ~= ARGV[2] then return 0 end
        if ARGV[5] ~= '' then redis.call('PUBLISH', ARGV[5], '') end
        for place = 6, #ARGV, 5 do
            local name, occurrence, time, ended, entry = unpack(ARGV, place, place + 4)
            redis.call('HSET', KEYS[3], name, entry)
            if occurrence ~= '' then redis.call('HSET', KEYS[4], occurrence, name) end
            redis.call('ZADD', KEYS[5], time, name)
            redis.call('ZADD', KEYS[6], ended, name)
        end
        redis.call('HSET', KEYS[2], ARGV[1], ARGV[3])
        redis.call('HSET', KEYS[1], ARGV[1], ARGV[4])
        return 1
        """

    /// Answers the time, and the names of tasks, each with its record.
    ///
    /// KEYS: tasks. ARGV: `all`, or `some` and their names.
    let tasks =
        RedisDataServer.clock + """
            if ARGV[1] == 'all' then return {now, redis.call('HGETALL', KEYS[1])} end
            local records = {}
            for place = 2, #ARGV do
                local record = redis.call('HGET', KEYS[1], ARGV[place])
                if record then
                    table.insert(records, ARGV[place])
                    table.insert(records, record)
                end
            end
            return {now, records}
            """

    /// Answers the record of a task and the newest entries of its account.
    ///
    /// KEYS: tasks, entries, times. ARGV: task, the earliest time, how many entries, the latest time.
    let account = """
        local entries = redis.call('ZREVRANGEBYSCORE', KEYS[3], ARGV[4], ARGV[2], 'LIMIT', 0, ARGV[3])
        for place, name in ipairs(entries) do entries[place] = redis.call('HGET', KEYS[2], name) end
        return {redis.call('HGET', KEYS[1], ARGV[1]), entries}
        """

    /// Deletes a task and its account, stores the time, and returns how many tasks there were.
    ///
    /// A server that is out of memory accepts the `HSET` only because a deletion precedes it.
    ///
    /// KEYS: tasks, versions, entries, attempts, times, ends. ARGV: task, the channel to tell of it.
    let forget =
        RedisDataServer.clock + """
            redis.call('PUBLISH', ARGV[2], '')
            redis.call('UNLINK', KEYS[3], KEYS[4], KEYS[5], KEYS[6])
            if not redis.call('HGET', KEYS[1], ARGV[1]) then return 0 end
            redis.call('HSET', KEYS[2], '/forgotten', string.format('%.0f', now))
            redis.call('HDEL', KEYS[2], ARGV[1])
            return redis.call('HDEL', KEYS[1], ARGV[1])
            """

    /// Deletes entries that ended before a time, 1,000 at most, and answers how many there were.
    ///
    /// KEYS: entries, attempts, times, ends. ARGV: time.
    let purge = """
        local names = redis.call('ZRANGEBYSCORE', KEYS[4], '-inf', '(' .. ARGV[1], 'LIMIT', 0, 1000)
        for _, name in ipairs(names) do
            local occurrence = string.match(name, '^(.*)/')
            if redis.call('HGET', KEYS[2], occurrence) == name then redis.call('HDEL', KEYS[2], occurrence) end
            redis.call('HDEL', KEYS[1], name)
            redis.call('ZREM', KEYS[3], name)
            redis.call('ZREM', KEYS[4], name)
        end
        return #names
        """

    /// Answers the time, what workers have said, each behind its time, and the time of the last `forget`.
    ///
    /// KEYS: workers, versions.
    let workers =
        RedisDataServer.clock + """
            local reports = redis.call('HGETALL', KEYS[1])
            local said = {}
            for place = 2, #reports, 2 do table.insert(said, reports[place]) end
            return {now, said, redis.call('HGET', KEYS[2], '/forgotten')}
            """

    /// Writes down what a worker says, and returns the same as ``workers`` for the last hour.
    ///
    /// It also restores the layout key after a loss of data, because readers find the ledger by that key.
    ///
    /// KEYS: workers, layout, versions. ARGV: worker, its report, the version of the layout, the time of the report if known.
    let report =
        RedisDataServer.clock + """
            redis.call('SET', KEYS[2], ARGV[3], 'NX')
            local seen = math.min(tonumber(ARGV[4]) or now, now)
            redis.call('HSET', KEYS[1], ARGV[1], string.format('%.0f ', seen) .. ARGV[2])
            local reports = redis.call('HGETALL', KEYS[1])
            local recent = {}
            for place = 1, #reports, 2 do
                local age = now - string.match(reports[place + 1], '^%d+')
                if age > 86400000 then
                    redis.call('HDEL', KEYS[1], reports[place])
                elseif age <= 3600000 then
                    table.insert(recent, reports[place + 1])
                end
            end
            return {now, recent, redis.call('HGET', KEYS[3], '/forgotten')}
            """
}
