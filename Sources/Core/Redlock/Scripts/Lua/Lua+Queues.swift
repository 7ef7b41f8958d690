// SPDX-License-Identifier: Apache-2.0

/// How clients wait at the nodes, and are woken. `QueueMember` has the form of members and messages.
extension Lua {
    /// Declares `hint`, which has the first waiters in a queue look for themselves, one after the other, as the lock
    /// ends sooner than they were told.
    ///
    /// Needs `channels`.
    static let hint = """
        \(tell)
        local function hint(queue)
            for rank, member in ipairs(redis.pcall('ZRANGE', queue, 0, 3)) do tell(queue, member, rank) end
        end
        """

    /// Declares `wake`, which wakes the first waiter in `queue`, and tells the next three to look for themselves if the
    /// waiters before them take their time.
    ///
    /// Needs `queue`, `turn`, `channels` and `turnTime`.
    ///
    /// A woken client has left the queue, but for the time at which it would be taken for gone; if it still waits, it
    /// takes its place again. It has its turn for a while, in which fair clients do not take the lock. Waiting readers
    /// are woken together. A client that is gone does not hear its message, so that the next one is woken instead, a
    /// few times at most. If the Redis user may not do all this, no waiter is woken, and the waiters look for themselves.
    ///
    /// A hinted waiter polls within three turns, and needs no other hint until then. Half a microsecond on its ticket records that,
    /// and the poll restores the ticket.
    ///
    /// With a member and a ticket, only waiters before the two are woken. An heir is woken instead of the first, if it
    /// waits. It returns 1 if a waiter is woken, 0 if none is.
    static let wake = """
        \(tell)
        local function wake(member, ticket, heir)
            for _ = 1, 8 do
                local waiting = redis.pcall('ZRANGE', queue, 0, 3)
                local first = waiting[1]
                if not first or first == member then return 0 end
                if heir and type(redis.pcall('ZSCORE', queue, heir)) == 'string' then first = heir end
                heir = nil
                if ticket then
                    local score = redis.pcall('ZSCORE', queue, first)
                    if type(score) ~= 'string' or tonumber(score) >= ticket then return 0 end
                end
                if type(redis.pcall('ZREM', queue, first)) ~= 'number' then return 0 end
                local receivers = tell(queue, first, 0)
                if not receivers then return 0 end
                if receivers > 0 then
                    redis.pcall('SET', turn, first, 'PX', turnTime)
                    local mailbox = \(mailbox(of: "first"))
                    \(ring)
                    local areReaders = \(isReader("first"))
                    local rank = 0
                    for _, other in ipairs(waiting) do
                        if other ~= first then
                            rank = rank + 1
                            areReaders = areReaders and \(isReader("other"))
                            local score = tonumber(redis.pcall('ZSCORE', queue, other))
                            if areReaders then
                                tell(queue, other, 0)
                            elseif not score or score % 1 == 0 then
                                tell(queue, other, rank)
                                if score then redis.pcall('ZADD', queue, score + 0.5, other) end
                            end
                        end
                    end
                    return 1
                end
            end
            return 0
        end
        """

    /// Lets an attempt go on that is parked on `mailbox`.
    ///
    /// Needs `turnTime`.
    static let ring: String =
        "if redis.pcall('RPUSH', mailbox, '') == 1 then redis.pcall('PEXPIRE', mailbox, turnTime) end"

    /// Calls `wake` for a release.
    ///
    /// Needs `heir`.
    static let wakeSuccessor = "wake(nil, nil, heir ~= '\(ScriptParameter<Release>.noHeir)' and heir)"

    /// Ends with a refusal if a fair client would go before its turn, and leaves the member whose turn it is in `current`.
    ///
    /// If no client has the turn and others have waited for longer, the first of them is woken. So every client that asks
    /// moves the queue on: a client that does not come keeps the others waiting for one turn and no longer.
    ///
    /// - Parameter answer: makes the answer of the script from the code of a refusal.
    static func requireTurn(answer: (String) -> String = { $0 }) -> String {
        """
        local current = redis.call('GET', turn)
        if isFair == '1' and current ~= member then
            if current then return \(answer("-1 - redis.call('PTTL', turn)")) end
            \(wake)
            if wake(member, tonumber(ticket)) == 1 then return \(answer("-1 - turnTime")) end
        end
        """
    }

    /// Ends the place and the turn of `member`, which has got the lock.
    ///
    /// A Redis user that may not use queues gets the lock all the same. Needs `current`.
    static let endPlace = """
        if current == member then redis.call('DEL', turn) end
        redis.pcall('ZREM', queue, member)
        redis.pcall('ZREM', queueExpiry, member)
        """

    /// Removes from the queue the clients that did not renew their places in time, a few at once.
    ///
    /// Leaves `now`.
    static let purgeQueue = """
        \(readClock)
        for _, gone in ipairs(redis.call('ZRANGEBYSCORE', queueExpiry, '-inf', now, 'LIMIT', 0, 8)) do
            redis.call('ZREM', queue, gone)
            redis.call('ZREM', queueExpiry, gone)
        end
        """

    /// Has a free lock count as held in `left`, as long as it is the turn of another member.
    static let countTurnAsHeld = """
        if left == -2 then
            local current = redis.call('GET', turn)
            if current and current ~= member then left = redis.call('PTTL', turn) end
        end
        """

    /// Takes a place in the queue, or renews it.
    ///
    /// Needs `now`, and in `left` for how many milliseconds the client cannot have the lock: -1 for ever, -2 if it is
    /// free.
    ///
    /// Answers 0 if the lock is free and there is no place; otherwise `left`, and how many wait before the client.
    static let enqueue = """
        if left == -2 and isEvenIfFree == '0' then
            redis.call('ZREM', queue, member)
            redis.call('ZREM', queueExpiry, member)
            return 0
        end
        redis.call('ZADD', queue, ticket, member)
        redis.call('ZADD', queueExpiry, now + placeLife, member)
        redis.call('PEXPIRE', queue, placeLife)
        redis.call('PEXPIRE', queueExpiry, placeLife)
        return {left, redis.call('ZRANK', queue, member)}
        """

    /// Takes `member` out of the queue, and its turn from it.
    ///
    /// Leaves in `wasQueued` whether it had not been woken.
    static let leaveQueue = """
        redis.call('ZREM', queueExpiry, member)
        if redis.call('GET', turn) == member then redis.call('DEL', turn) end
        local wasQueued = redis.call('ZREM', queue, member) == 1
        """
}
