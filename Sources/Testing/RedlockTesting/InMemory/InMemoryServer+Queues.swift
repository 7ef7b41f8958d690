// SPDX-License-Identifier: Apache-2.0

import Hiredis
import Redlock

extension InMemoryServer {
    struct Queue {
        /// In the order of their tickets.
        var places: [(member: QueueMember, ticket: Int64, expiry: Int64)] = []
        /// The member that was woken last.
        var turn: (member: QueueMember, expiry: Int64)?

        mutating func remove(_ member: QueueMember) {
            places.removeAll { $0.member == member }
            if turn?.member == member { turn = nil }
        }
    }

    subscript(keys: LockKeys) -> Queue {
        get {
            let queue: Queue = queues[Key(keys[.queue])] ?? Queue()
            return Queue(
                places: queue.places.filter { $0.expiry > now },
                turn: queue.turn.flatMap { $0.expiry > now ? $0 : nil }
            )
        }
        set { queues[Key(keys[.queue])] = newValue }
    }

    /// Removes a member that is about to be granted the lock, or returns for how long others have precedence.
    func take(_ turn: Acquire.Turn, in keys: LockKeys) -> Int64? {
        if turn.isFair || turn.member.isReader, self[keys].turn?.member != turn.member {
            if let delay = precedence(over: turn.member, turn.ticket, in: keys) { return delay }
            let hasPredecessor: Bool = turn.isFair || hasWriter(before: turn.ticket, in: keys)
            if hasPredecessor, wake(keys, for: turn.milliseconds, before: turn.ticket) { return turn.milliseconds }
        }
        self[keys].remove(turn.member)
        return nil
    }

    /// The rest of another member's turn, or the wait of an earlier writer for the current readers.
    private func precedence(over member: QueueMember, _ ticket: Int64, in keys: LockKeys) -> Int64? {
        if let turn = self[keys].turn, turn.member != member, !(member.isReader && turn.member.isReader) {
            return max(0, turn.expiry - now)
        }
        return member.isReader && hasWriter(before: ticket, in: keys) ? life(of: Key(keys[.readers])) : nil
    }

    private func hasWriter(before ticket: Int64, in keys: LockKeys) -> Bool {
        self[keys].places.contains { $0.ticket < ticket && !$0.member.isReader }
    }

    func enqueue(_ command: Enqueue) -> RESPValue {
        let keys: LockKeys = command.keys
        let life: Int64? = exclusion(of: keys) ?? precedence(over: command.member, command.ticket, in: keys)
        var queue: Queue = self[keys]
        defer { self[keys] = queue }
        queue.places.removeAll { $0.member == command.member }
        guard life != nil || command.isEvenIfFree else { return .integer(0) }
        let rank: Int = queue.places.count { $0.ticket <= command.ticket }
        queue.places.insert((command.member, command.ticket, now + command.lifeMilliseconds), at: rank)
        return .array([.integer(life ?? -2), .integer(Int64(rank))])
    }

    func leaveQueue(_ command: LeaveQueue) -> Bool {
        let keys: LockKeys = command.keys
        self[keys].remove(command.member)
        let isFree: Bool =
            (self[keys].places.first?.member.isReader == true ? life(of: Key(keys[.lock])) : exclusion(of: keys)) == nil
        return isFree && self[keys].turn == nil && wake(keys, for: command.turnMilliseconds)
    }

    /// Gives the turn to the first waiter that is subscribed, and returns whether there was one.
    func wake(_ keys: LockKeys, for time: Int64, heir: QueueMember? = nil, before ticket: Int64 = .max) -> Bool {
        let members: [QueueMember] = self[keys].places.filter { $0.ticket < ticket }.map(\.member)
        for member in members.filter({ $0 == heir }) + members {
            self[keys].remove(member)
            guard notify(member, rank: 0, keys) else { continue }
            self[keys].turn = (member, now + time)
            hint(keys, wakingReaders: member.isReader)
            return true
        }
        return false
    }

    /// Has the first waiters poll the lock, one after another.
    func hint(_ keys: LockKeys, wakingReaders: Bool = false) {
        let members: [QueueMember] = self[keys].places.map(\.member)
        let readerCount: Int = wakingReaders ? members.prefix(while: \.isReader).count : 0
        for (rank, member) in zip(1...(readerCount + 4), members) {
            _ = notify(member, rank: rank <= readerCount ? 0 : rank, keys)
        }
    }

    private func notify(_ member: QueueMember, rank: Int, _ keys: LockKeys) -> Bool {
        let wakeUp: (channel: String, message: String) = member.wakeUp(rank: rank, in: keys)
        return publish(wakeUp.channel, wakeUp.message)
    }
}
