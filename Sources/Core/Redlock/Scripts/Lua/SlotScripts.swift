// SPDX-License-Identifier: Apache-2.0

import Hiredis
import RedisTransport

/// One of several slots, each of which is a lock of its own.
///
/// The key of a slot has its number in its middle. As there may be many, scripts are given what stands before and behind
/// the number, and not the keys.
extension LockScripts {
    static let slot = LockScripts(
        acquire: .acquireSlot,
        repair: .repairSlot,
        release: .releaseSlot,
        enqueue: .enqueueForSlot,
        leaveQueue: .leaveQueueForSlot
    )
}

extension ScriptParameter where Command: LockCommand {
    /// Declares the keys that the script derives from the slot numbers, where a hash tag shows that keys are sharded.
    ///
    /// Other servers are spared the cost of up to 512 keys in each call.
    fileprivate static func slotKeys(
        _ roles: LockKeys.Role...,
        all: @escaping @Sendable (Command) -> Bool = { _ in false }
    ) -> Self {
        @Sendable func count(_ command: Command) -> Int {
            guard HashSlot.tag(of: command.keys.profile.keyPrefix) != nil else { return 0 }
            return all(command) ? LockKind.maximumSlotCount : command.keys.lock.slotCount ?? 1
        }
        return Self(binding: .eachLock([]), count: { roles.count * count($0) }) { command, encoder in
            for number in 0..<count(command) {
                let keys: LockKeys = command.keys.profile.keys(of: command.keys.lock.withSlotNumber(number))
                for role in roles { keys.append(role, to: &encoder) }
            }
        }
    }

    fileprivate static var slots: [Self] {
        [
            text("slotStart") { $0.keys.slotStart(of: .lock) },
            text("slotEnd") { $0.keys.slotEnd },
            number("slotCount") { Int64($0.keys.lock.slotCount ?? 1) },
        ]
    }
}

extension Lua {
    /// The error by which a script asks for the keys of all slots.
    static let undeclaredSlots: String = "UNDECLARED slots"

    /// The key of the slot with a number.
    fileprivate static func slotKey(_ number: String) -> String {
        "slotStart .. string.format('%0\(LockKeys.slotDigitCount)d', \(number)) .. slotEnd"
    }

    /// Returns the answer if a slot is held under another number of slots, which is `agreed`.
    fileprivate static func requireAgreement(otherwise answer: String) -> String {
        """
        local agreed = tonumber(redis.call('GET', agreement) or slotCount)
        if agreed and agreed ~= tonumber(slotCount) and agreed >= 1 and agreed <= 1000 then
            for slot = 0, agreed - 1 do
                if redis.call('EXISTS', \(slotKey("slot"))) == 1 then return \(answer) end
            end
        end
        """
    }

    /// Notes how many slots there are; only behind `requireAgreement`, as a command may arrive late.
    ///
    /// It never shortens the life, on which a holder with a longer maximum TTL may depend.
    fileprivate static func agree(life: String) -> String {
        """
        local longestLife = math.max(\(life) + 0, redis.call('PTTL', agreement))
        redis.call('SET', agreement, slotCount, 'PX', \(digits("longestLife")))
        """
    }

    /// Leaves in `free` the first slot that is free, from a number on and round, and -2 in `left`.
    ///
    /// If all are held, `left` is how long the first to end still lives; -1 for ever.
    fileprivate static func findFreeSlot(from first: String = "0") -> String {
        """
        local free
        local left = -1
        for step = 0, slotCount - 1 do
            local slot = (\(first) + step) % slotCount
            local life = redis.call('PTTL', \(slotKey("slot")))
            if life == -2 then
                free = slot
                left = -2
                break
            end
            if life >= 0 and (left < 0 or life < left) then left = life end
        end
        """
    }
}

extension CommandScript<Acquire> {
    private static var fixedSlotKeys: [ScriptParameter<Acquire>] {
        [.record, .tokens, .key(.agreement)] + ScriptParameter.queueKeys
    }

    /// Grants the first slot that is free.
    ///
    /// The first client to hold a slot sets how many there are; another number is refused as long as one slot is held.
    ///
    /// Answers the first token of the block and the number of the slot, from 0; 0 alone if the record is not the
    /// admitted one; the number of slots that was agreed on, alone, if it is another; or a refusal and 0.
    package static let acquireSlot = CommandScript(
        keys: fixedSlotKeys + [
            .slotKeys(.lock) { $0.declaresAllSlots }
        ],
        arguments: [.ownerToken, .ttl, .admission] + ScriptParameter.slots + ScriptParameter.turn + [
            .number("firstBucket") { Int64($0.keys.lock.withSlotNumber(0).bucket) },
            .number("firstSlot") { Int64($0.firstSlot) },
            .number("agreementLife") { $0.agreementMilliseconds },
        ],
        body: """
            \(Lua.requireAdmission)
            local declared = KEYS[\(fixedSlotKeys.count + 1)] and #KEYS - \(fixedSlotKeys.count)
            if declared and declared < math.min(tonumber(redis.call('GET', agreement) or 0) or 0, \(LockKind.maximumSlotCount)) then
                return {err = '\(Lua.undeclaredSlots)'}
            end
            \(Lua.requireAgreement(otherwise: "agreed"))
            \(Lua.findFreeSlot(from: "firstSlot"))
            if not free then return {\(Lua.refusal), 0} end
            \(Lua.requireTurn { "{\($0), 0}" })
            local bucket = string.format('%d', (firstBucket + free) % \(TokenBuckets.count))
            \(Lua.takeTokens(above: "bucket, firstBucket"))
            redis.call('SET', \(Lua.slotKey("free")), ownerToken, 'PX', ttl)
            \(Lua.agree(life: "agreementLife"))
            \(Lua.endPlace)
            return {token, free}
            """
    )
}

extension CommandScript<Repair> {
    /// Answers as `repair` does; 0 also if a slot is held under another number of slots.
    package static let repairSlot = CommandScript(
        keys: [.key(.agreement), .key(.lock), .tokens, .key(.readers), .slotKeys(.lock) { _ in true }],
        arguments: ScriptParameter.repair + ScriptParameter.slots + [
            .bucket, .number("agreementLife") { $0.agreementMilliseconds },
        ],
        body: """
            \(Lua.requireAgreement(otherwise: "0"))
            \(Lua.repair.replacing("for each lock do", with: "do"))
            \(Lua.agree(life: "agreementLife"))
            return outcome
            """
    )
}

extension CommandScript<Release> {
    /// Deletes every slot that is held under the owner token, whichever that is.
    ///
    /// Other slots may hold data that is no lock.
    ///
    /// Answers 2 if one was deleted and a waiter is woken, 1 if one was deleted, 0 if none was held.
    package static let releaseSlot = CommandScript(
        keys: [.key(.queue), .key(.turn), .slotKeys(.lock)],
        arguments: [
            .ownerToken, .channels, .turnTime, .text("heir") { $0.heir?.text ?? ScriptParameter<Release>.noHeir },
        ]
            + ScriptParameter.slots,
        body: """
            local outcome = 0
            for slot = 0, slotCount - 1 do
                local lock = \(Lua.slotKey("slot"))
                if redis.pcall('GET', lock) == ownerToken then
                    redis.call('DEL', lock)
                    outcome = 1
                end
            end
            if outcome == 0 then return 0 end
            \(Lua.wake)
            return 1 + \(Lua.wakeSuccessor)
            """
    )
}

extension CommandScript<Enqueue> {
    /// Answers as `Lua.enqueue` does.
    package static let enqueueForSlot = CommandScript(
        keys: ScriptParameter.queueKeys + [.slotKeys(.lock)],
        arguments: ScriptParameter.place + ScriptParameter.slots,
        body: """
            \(Lua.purgeQueue)
            \(Lua.findFreeSlot())
            \(Lua.countTurnAsHeld)
            \(Lua.enqueue)
            """
    )
}

extension CommandScript<LeaveQueue> {
    /// Answers 1 if another waiter is woken, 0 if none is: a client that was woken, and does not take a free slot, wakes
    /// the next.
    package static let leaveQueueForSlot = CommandScript(
        keys: ScriptParameter.queueKeys + [.slotKeys(.lock)],
        arguments: ScriptParameter.leaving + ScriptParameter.slots,
        body: """
            \(Lua.leaveQueue)
            if wasQueued then return 0 end
            \(Lua.findFreeSlot())
            if not free then return 0 end
            \(Lua.wake)
            return wake()
            """
    )
}
