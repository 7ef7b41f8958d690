// SPDX-License-Identifier: Apache-2.0

import Hiredis

/// A lock that one holder has alone. Its scripts for holders go through all locks of a command, and so serve several names
/// and a slot as well.
extension LockScripts {
    static let exclusive = LockScripts(acquire: .acquire, acquireInTurn: .acquireInTurn)
}

extension Lua {
    /// Ends with a refusal if a holder has `lock`, or a reader has a share: the key of the readers ends with the last one.
    ///
    /// - Parameter answer: makes the answer of the script from the code of the refusal.
    static func requireFreeLock(answer: (String) -> String = { $0 }) -> String {
        """
        if redis.call('EXISTS', lock, readers) > 0 then
            local left = math.max(redis.call('PTTL', lock), redis.call('PTTL', readers))
            return \(answer(refusal))
        end
        """
    }
}

extension CommandScript<Acquire> {
    /// Answers the first token of the block that is granted, 0 if the record is not the admitted one, or a refusal.
    ///
    /// Add no call for a free lock: each one slows the server down.
    package static let acquire = CommandScript(
        keys: [.record, .key(.lock), .tokens, .key(.readers), .optionalHolderToken],
        arguments: [.ownerToken, .ttl, .admission, .bucket],
        body: """
            \(Lua.requireAdmission)
            \(Lua.requireFreeLock())
            \(Lua.grant)
            return token
            """
    )

    /// The same for a client that has a place in the queue, which ends with the grant, or that is fair.
    package static let acquireInTurn = CommandScript(
        keys: [.record, .key(.lock), .tokens, .key(.readers)] + ScriptParameter.queueKeys + [.optionalHolderToken],
        arguments: [.ownerToken, .ttl, .admission, .bucket] + ScriptParameter.turn,
        body: """
            \(Lua.requireAdmission)
            \(Lua.requireFreeLock())
            \(Lua.requireTurn())
            \(Lua.grant)
            \(Lua.endPlace)
            return token
            """
    )
}

extension Lua {
    fileprivate static let grant: String = """
        \(takeTokens())
        if holderToken ~= '' then \(noteToken("first")) end
        redis.call('SET', lock, ownerToken, 'PX', ttl)
        """
}

extension CommandScript<Raise> {
    /// Answers 1 if the buckets stand at the end of the block or above, 0 if not all locks are held.
    package static let raise = CommandScript(
        keys: [.tokens, .key(.holderToken), .eachLock(.lock)],
        arguments: [
            .ownerToken, .number("blockEnd") { $0.blockEnd }, .number("noteLife") { $0.noteMilliseconds ?? 0 },
            .eachBucket,
        ],
        body: """
            for each lock do
                if redis.call('GET', lock) ~= ownerToken then return 0 end
            end
            for each lock do
                \(Lua.raiseBucket)
            end
            if noteLife ~= '0' then \(Lua.noteToken("blockEnd", life: "noteLife")) end
            return 1
            """
    )
}

extension CommandScript<Extend> {
    /// Answers how long the first lock to end still lived, or -1: for ever, -2: one is missing, -3: one is foreign, -4:
    /// the Redis user may not know; or a `StopRequest`.
    ///
    /// Where one is missing or foreign, none is touched.
    package static let extend = CommandScript(
        keys: [.stop, .eachLock(.lock)],
        arguments: [.ownerToken, .number("ttl") { $0.ttlMilliseconds }],
        body: """
            \(Lua.obeyStopRequest)
            local worst = 0
            for each lock do
                local owner = redis.call('GET', lock)
                if not owner then worst = math.min(worst, -2) elseif owner ~= ownerToken then worst = -3 end
            end
            if worst < 0 then return worst end
            local least
            for each lock do
                local left = redis.pcall('PTTL', lock)
                if type(left) ~= 'number' then left = -4 end
                if left < tonumber(ttl) then redis.call('PEXPIRE', lock, ttl) end
                least = math.min(least or left, left)
            end
            return least
            """
    )
}

extension CommandScript<Repair> {
    /// Answers 1 if one lock at least was set, 0 if none was missing or another holder has one of them.
    ///
    /// The locks that were there live as long as the others afterwards.
    package static let repair = CommandScript(
        keys: [.tokens, .eachLock(.lock, .readers)],
        arguments: ScriptParameter.repair + [.eachBucket],
        body: """
            \(Lua.repair)
            return outcome
            """
    )
}

extension ScriptParameter<Repair> {
    /// What `Lua.repair` needs.
    static let repair: [Self] = [
        .ownerToken,
        .number("ttl") { $0.ttlMilliseconds },
        .number("blockEnd") { $0.blockEnd },
    ]
}

extension Lua {
    /// Returns 0 if another holder has one of the locks; otherwise sets those that are missing, and leaves the answer in `outcome`.
    static let repair = """
        for each lock do
            local owner = redis.call('GET', lock)
            if owner and owner ~= ownerToken or redis.call('EXISTS', readers) == 1 then return 0 end
        end
        local outcome = 0
        for each lock do
            \(raiseBucket)
            local left = redis.call('PTTL', lock)
            if left == -2 then
                redis.call('SET', lock, ownerToken, 'PX', ttl)
                outcome = 1
            elseif left < tonumber(ttl) then
                redis.call('PEXPIRE', lock, ttl)
            end
        end
        """
}

extension CommandScript<Keep> {
    /// Answers 1 if all locks have the life now, 0 if one is missing or foreign; that one is left as it is.
    package static let keep = CommandScript(
        keys: [.eachLock(.lock, .queue)],
        arguments: [.ownerToken, .number("life") { $0.lifeMilliseconds }, .channels],
        body: """
            local outcome = 1
            \(Lua.hint)
            for each lock do
                if redis.call('GET', lock) == ownerToken then
                    redis.call('PEXPIRE', lock, life)
                    hint(queue)
                else
                    outcome = 0
                end
            end
            return outcome
            """
    )
}

extension CommandScript<Release> {
    /// Answers 2 if a lock was deleted and a waiter is woken, 1 if one was deleted, 0 if none was held.
    ///
    /// Adds 2 if only some of several locks were held.
    package static let release = CommandScript(
        keys: [.eachLock(.lock, .queue, .turn)],
        arguments: [.ownerToken, .optionalWaking],
        body: """
            local missing = 0
            local outcome = 0
            for each lock do
                if redis.call('GET', lock) == ownerToken then
                    redis.call('DEL', lock)
                    if outcome == 0 then outcome = 1 end
                    if redis.pcall('EXISTS', queue) == 1 then
                        \(Lua.wakeAfterRelease)
                    end
                else
                    missing = 2
                end
            end
            return outcome > 0 and outcome + missing or 0
            """
    )
}

extension ScriptParameter<Release> {
    /// What `Lua.wakeAfterRelease` takes; in one argument, as only a release with waiters needs it.
    static let waking = encoded("waking") { command, encoder in
        let heir = command.heir?.text ?? noHeir
        encoder.append(command.turnMilliseconds, heir, command.keys.profile.keyPrefix, QueueMember.channelInfix)
    }

    /// The same, omitted with the default settings.
    static let optionalWaking: Self = Self(
        binding: .optional("waking", default: "50 \(noHeir) redlock:\(QueueMember.channelInfix)"),
        count: { $0.turnMilliseconds == 50 && $0.heir == nil && $0.keys.profile.keyPrefix == "redlock:" ? 0 : 1 },
        encode: waking.encode
    )
}

extension Lua {
    /// Wakes the successor in `queue`, and leaves 2 in `outcome` if there is one.
    static let wakeAfterRelease = """
        local turnTime, heir, channels = string.match(waking, '^(%d+) (%S+) (.*)$')
        \(wake)
        if \(wakeSuccessor) == 1 then outcome = 2 end
        """
}

extension CommandScript<Enqueue> {
    /// Answers as `Lua.enqueue` does.
    package static let enqueue = CommandScript(
        keys: [.key(.lock), .key(.readers)] + ScriptParameter.queueKeys,
        arguments: ScriptParameter.place,
        body: """
            \(Lua.purgeQueue)
            local left = math.max(redis.call('PTTL', lock), redis.call('PTTL', readers))
            \(Lua.countTurnAsHeld)
            \(Lua.enqueue)
            """
    )
}

extension CommandScript<LeaveQueue> {
    /// Answers 1 if another waiter is woken, 0 if none is.
    ///
    /// A client that was woken, and does not take a lock that is free, wakes the next. So does a waiting writer that kept
    /// readers out.
    package static let leaveQueue = CommandScript(
        keys: [.key(.lock)] + ScriptParameter.queueKeys,
        arguments: ScriptParameter.leaving,
        body: """
            \(Lua.leaveQueue)
            if redis.call('EXISTS', lock) == 1 then return 0 end
            if wasQueued then
                local first = redis.call('ZRANGE', queue, 0, 0)[1]
                if not first or not \(Lua.isReader("first")) then return 0 end
            end
            \(Lua.wake)
            return wake()
            """
    )
}
