// SPDX-License-Identifier: Apache-2.0

import Hiredis

/// A lock that readers share.
///
/// The readers are the members of a sorted set, each with the time at which its share ends. The key ends with the last
/// share, so that it is there as long as a reader has one.
extension LockScripts {
    static let shared = LockScripts(
        acquire: .acquireShared,
        extend: .extendShared,
        repair: .repairShared,
        keep: .keepShared,
        release: .releaseShared,
        enqueue: .enqueueShared
    )
}

extension Lua {
    /// Removes the readers whose time is over at `now`; before anything is added, as the Redis user may lack the right
    /// to remove.
    fileprivate static let purgeReaders = "redis.call('ZREMRANGEBYSCORE', readers, '-inf', now)"

    /// Gives `ownerToken` a share for `ttl` from `now`, and has the key end with the last share.
    ///
    /// Removes the new share again if the key would not end.
    fileprivate static let addReader = """
        redis.call('ZADD', readers, now + ttl, ownerToken)
        local last = redis.call('ZRANGE', readers, -1, -1, 'WITHSCORES')
        local isEnding = redis.pcall('PEXPIREAT', readers, last[2])
        if type(isEnding) ~= 'number' then
            redis.call('ZREM', readers, ownerToken)
            return isEnding
        end
        """
}

extension CommandScript<Acquire> {
    /// Adds a reader, unless a writer has the lock, or waits for it and has waited for longer.
    ///
    /// Answers 1 if it is added, 0 if the record is not the admitted one, or a refusal. A waiting writer that may have
    /// the lock now is woken; a writer that no longer hears its messages does not count.
    package static let acquireShared = CommandScript(
        keys: [.record, .key(.lock), .key(.readers)] + ScriptParameter.queueKeys,
        arguments: [.ownerToken, .ttl, .admission] + ScriptParameter.turn,
        body: """
            \(Lua.requireAdmission)
            if redis.call('EXISTS', lock) == 1 then
                local left = redis.call('PTTL', lock)
                return \(Lua.refusal)
            end
            \(Lua.tell)
            local current = redis.call('GET', turn)
            if current and not \(Lua.isReader("current")) then return -1 - redis.call('PTTL', turn) end
            if current ~= member then
                local waiting = redis.call('ZRANGE', queue, 0, 63, 'WITHSCORES')
                for place = 1, #waiting, 2 do
                    local other = waiting[place]
                    if tonumber(waiting[place + 1]) >= tonumber(ticket) then break end
                    if not \(Lua.isReader("other")) then
                        local left = redis.call('PTTL', readers)
                        if tell(queue, other, left > 0 and \(Lua.notYet) or 0) ~= 0 then
                            if left > 0 then return -1 - left end
                            redis.call('ZREM', queue, other)
                            redis.call('SET', turn, other, 'PX', turnTime)
                            return -1 - turnTime
                        end
                        redis.call('ZREM', queue, other)
                    end
                end
            end
            \(Lua.readClock)
            \(Lua.purgeReaders)
            \(Lua.addReader)
            \(Lua.endPlace)
            for _ = 1, 8 do
                local next = redis.pcall('ZRANGE', queue, 0, 0)[1]
                if not next or not \(Lua.isReader("next")) then break end
                redis.pcall('ZREM', queue, next)
                if tell(queue, next, 0) ~= 0 then break end
            end
            return 1
            """
    )
}

extension CommandScript<Extend> {
    /// Answers how long the share still had, -2 if there is none, or a `StopRequest`.
    package static let extendShared = CommandScript(
        keys: [.stop, .key(.readers)],
        arguments: [.ownerToken, .number("ttl") { $0.ttlMilliseconds }],
        body: """
            \(Lua.obeyStopRequest)
            local ends = redis.call('ZSCORE', readers, ownerToken)
            if not ends then return -2 end
            \(Lua.readClock)
            local left = ends - now
            if left <= 0 then return -2 end
            if left < tonumber(ttl) then
                \(Lua.addReader)
            end
            return left
            """
    )
}

extension CommandScript<Repair> {
    /// Answers 1 if the reader is added again, 0 if a writer has the lock.
    package static let repairShared = CommandScript(
        keys: [.key(.lock), .key(.readers)],
        arguments: [.ownerToken, .number("ttl") { $0.ttlMilliseconds }],
        body: """
            if redis.call('EXISTS', lock) == 1 then return 0 end
            \(Lua.readClock)
            \(Lua.purgeReaders)
            \(Lua.addReader)
            return 1
            """
    )
}

extension CommandScript<Keep> {
    /// Answers 1 if the share has the life now, 0 if there is none.
    package static let keepShared = CommandScript(
        keys: [.key(.readers), .key(.queue)],
        arguments: [.ownerToken, .number("ttl") { $0.lifeMilliseconds }, .channels],
        body: """
            local ends = redis.call('ZSCORE', readers, ownerToken)
            if not ends then return 0 end
            \(Lua.readClock)
            if ends - now <= 0 then return 0 end
            \(Lua.addReader)
            \(Lua.hint)
            hint(queue)
            return 1
            """
    )
}

extension CommandScript<Release> {
    /// Answers 2 if the last reader is removed and a waiter is woken, 1 if the reader is removed, 0 if it had no share.
    package static let releaseShared = CommandScript(
        keys: [.key(.readers), .key(.queue), .key(.turn)],
        arguments: [.ownerToken, .channels, .turnTime],
        body: """
            if redis.call('ZREM', readers, ownerToken) == 0 then return 0 end
            \(Lua.readClock)
            \(Lua.purgeReaders)
            local last = redis.call('ZRANGE', readers, -1, -1, 'WITHSCORES')
            if last[1] then
                redis.call('PEXPIREAT', readers, last[2])
                return 1
            end
            \(Lua.wake)
            return 1 + wake()
            """
    )
}

extension CommandScript<Enqueue> {
    /// Answers as `Lua.enqueue` does.
    ///
    /// The present readers keep the lock from the client as long as a writer waits that has waited for longer and still
    /// hears its messages.
    package static let enqueueShared = CommandScript(
        keys: [.key(.lock), .key(.readers)] + ScriptParameter.queueKeys,
        arguments: ScriptParameter.place + [.channels],
        body: """
            \(Lua.purgeQueue)
            local left = redis.call('PTTL', lock)
            if left == -2 then
                local current = redis.call('GET', turn)
                if current and not \(Lua.isReader("current")) then
                    left = redis.call('PTTL', turn)
                elseif current ~= member then
                    \(Lua.tell)
                    local waiting = redis.call('ZRANGE', queue, 0, 63, 'WITHSCORES')
                    for place = 1, #waiting, 2 do
                        local other = waiting[place]
                        if tonumber(waiting[place + 1]) >= tonumber(ticket) then break end
                        if not \(Lua.isReader("other")) then
                            if tell(queue, other, \(Lua.notYet)) ~= 0 then
                                left = redis.call('PTTL', readers)
                                break
                            end
                            redis.call('ZREM', queue, other)
                            redis.call('ZREM', queueExpiry, other)
                        end
                    end
                end
            end
            \(Lua.enqueue)
            """
    )
}
