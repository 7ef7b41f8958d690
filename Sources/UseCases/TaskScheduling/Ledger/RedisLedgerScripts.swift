// SPDX-License-Identifier: Apache-2.0

import FencedStorage

/// What a ``RedisLedger`` runs on its server.
///
/// Redis undoes nothing if a script fails in the middle, as when the user lacks a right: so the version of a record is written
/// last but one, and the record last. What stands before them is then written again with the next decision.
struct RedisLedgerScripts: Sendable {
    /// Answers the time, the scheduler's state, the newest attempt of an occurrence that has ended, and the ID, record and version
    /// of each task.
    ///
    /// KEYS: tasks, versions, state, queue, entries, attempts. ARGV: the occurrence; `all`, how long the tasks have been overdue
    /// that are read as well, or nothing; the IDs.
    let read =
        RedisDataServer.clock + """
            local identifiers = {}
            if ARGV[2] == 'all' then
                identifiers = redis.call('HKEYS', KEYS[1])
            elseif ARGV[2] ~= '' then
                identifiers = redis.call('ZRANGEBYSCORE', KEYS[4], '-inf', string.format('%.0f', now - ARGV[2]))
            end
            for place = 3, #ARGV do table.insert(identifiers, ARGV[place]) end
            local tasks = {}
            for place, id in ipairs(identifiers) do
                tasks[place] = {id, redis.call('HGET', KEYS[1], id), redis.call('HGET', KEYS[2], id)}
            end
            local attempt = KEYS[6] and redis.call('HGET', KEYS[6], ARGV[1]) or false
            return {now, redis.call('HGET', KEYS[3], 'value'), attempt and redis.call('HGET', KEYS[5], attempt), tasks}
            """

    /// Keeps records with their news if no other decision was kept since they were read: 1, otherwise 0.
    ///
    /// A deploy that finds a task changed suspends reservations, so that busy tasks cannot defeat it again and again.
    ///
    /// KEYS: tasks, versions, queue, state, layout; then the four keys of each task's account. ARGV: the channel to tell of it, the
    /// new version, the version of the layout, the state that was read and the new one or nothing; then for each task its ID, the
    /// version that was read, the record or nothing to delete it, its wake time, `=` to keep that or nothing, and the number of
    /// entries; then for each entry its name, its occurrence if it is an attempt, the time that it is about, its end, and itself.
    var keep =
        RedisDataServer.clock + """
            local isDeploy = ARGV[5] ~= ''
            if isDeploy and (redis.call('HGET', KEYS[4], 'value') or '') ~= ARGV[4] then return 0 end
            local starts = {}
            local start = 6
            while start <= #ARGV do
                if (redis.call('HGET', KEYS[2], ARGV[start]) or '') ~= ARGV[start + 1] then
                    if isDeploy then redis.call('HSET', KEYS[4], 'hold', string.format('%.0f', now)) end
                    return 0
                end
                table.insert(starts, start)
                start = start + 5 + 5 * ARGV[start + 4]
            end
            if ARGV[1] ~= '' then redis.call('PUBLISH', ARGV[1], '') end
            for number, start in ipairs(starts) do
                local id, _, record, wake, count = unpack(ARGV, start, start + 4)
                local entries, attempts, times, ends = unpack(KEYS, 2 + 4 * number, 5 + 4 * number)
                for place = start + 5, start + 5 * count, 5 do
                    local name, occurrence, time, ended, entry = unpack(ARGV, place, place + 4)
                    redis.call('HSET', entries, name, entry)
                    if occurrence ~= '' then redis.call('HSET', attempts, occurrence, name) end
                    redis.call('ZADD', times, time, name)
                    redis.call('ZADD', ends, ended, name)
                end
                if wake == '' then redis.call('ZREM', KEYS[3], id) elseif wake ~= '=' then redis.call('ZADD', KEYS[3], wake, id) end
                if record == '' then
                    redis.call('HDEL', KEYS[2], id)
                    redis.call('HDEL', KEYS[1], id)
                else
                    redis.call('HSET', KEYS[2], id, ARGV[2])
                    redis.call('HSET', KEYS[1], id, record)
                end
            end
            if isDeploy then
                redis.call('HSET', KEYS[4], 'value', ARGV[5], 'hold', 0)
                redis.call('SET', KEYS[5], ARGV[3])
            end
            return 1
            """

    /// Answers the time, the ID and record of each task that it reserves, and when the next one is due.
    ///
    /// KEYS: tasks, queue, state. ARGV: the fields of a ``ReservationRequest``, with the excluded IDs last.
    let reserve =
        RedisDataServer.clock + """
            local excluded = {}
            for place = 5, #ARGV do excluded[ARGV[place]] = true end
            local count = tonumber(ARGV[1])
            local counter, hold = redis.call('HGET', KEYS[3], 'counter') or 0, redis.call('HGET', KEYS[3], 'hold') or 0
            if tonumber(counter) < tonumber(ARGV[3]) or now > tonumber(ARGV[4]) or math.abs(now - hold) < 3000 then count = 0 end
            local queue = redis.call('ZRANGEBYSCORE', KEYS[2], '-inf', '+inf', 'WITHSCORES', 'LIMIT', 0, count + #ARGV - 3)
            local tasks, next = {}, false
            for place = 1, #queue, 2 do
                local id, time = queue[place], tonumber(queue[place + 1])
                if not excluded[id] then
                    if time <= now and #tasks < count then
                        time = now + ARGV[2]
                        redis.call('ZADD', KEYS[2], string.format('%.0f', time), id)
                        table.insert(tasks, {id, redis.call('HGET', KEYS[1], id), false})
                    end
                    next = math.min(next or time, time)
                end
            end
            return {now, tasks, next}
            """

    /// Answers the record of a task and the newest entries of its account.
    ///
    /// KEYS: tasks, and the four of the account. ARGV: task, the earliest time, how many entries, the latest time.
    let account = """
        local entries = redis.call('ZREVRANGEBYSCORE', KEYS[4], ARGV[4], ARGV[2], 'LIMIT', 0, ARGV[3])
        for place, name in ipairs(entries) do entries[place] = redis.call('HGET', KEYS[2], name) end
        return {redis.call('HGET', KEYS[1], ARGV[1]), entries}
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

    /// Answers the time, and the heartbeat and offer of each worker that was seen within a time.
    ///
    /// KEYS: workers, offers. ARGV: that time.
    let workers =
        RedisDataServer.clock + """
            local reports = redis.call('HGETALL', KEYS[1])
            local recent = {}
            for place = 1, #reports, 2 do
                if now - string.match(reports[place + 1], '^%d+') <= tonumber(ARGV[1]) then
                    table.insert(recent, {reports[place + 1], redis.call('HGET', KEYS[2], reports[place])})
                end
            end
            return {now, recent}
            """

    /// Stores a heartbeat, and answers the time, the heartbeats of the last hour, the scheduler's state and its counter.
    ///
    /// KEYS: workers, offers, state. ARGV: worker, its report, its offer or nothing, the ID of that offer, the lowest counter that rises.
    let report =
        RedisDataServer.clock + """
            if ARGV[3] ~= '' then redis.call('HSET', KEYS[2], ARGV[1], ARGV[3]) end
            if ARGV[3] ~= '' or string.find(redis.call('HGET', KEYS[1], ARGV[1]) or '', ARGV[4], 1, true) then
                redis.call('HSET', KEYS[1], ARGV[1], string.format('%.0f ', now) .. ARGV[2])
            end
            local counter = tonumber(redis.call('HGET', KEYS[3], 'counter') or 0)
            if counter >= tonumber(ARGV[5]) then
                counter = counter + 1
                redis.call('HSET', KEYS[3], 'counter', string.format('%.0f', counter))
            end
            local reports = redis.call('HGETALL', KEYS[1])
            local recent = {}
            for place = 1, #reports, 2 do
                local age = now - string.match(reports[place + 1], '^%d+')
                if age > 86400000 then
                    redis.call('HDEL', KEYS[1], reports[place])
                    redis.call('HDEL', KEYS[2], reports[place])
                elseif age <= 3600000 then
                    table.insert(recent, {reports[place + 1], false})
                end
            end
            return {now, recent, redis.call('HGET', KEYS[3], 'value'), counter}
            """
}
