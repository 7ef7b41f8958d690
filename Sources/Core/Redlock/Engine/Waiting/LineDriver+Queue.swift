// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// What the nodes know the place of a line by.
struct PlaceIdentity {
    /// Of the lock in whose queue it is.
    let keys: LockKeys
    let member: QueueMember
    /// The same on every node, so that all queues have one order.
    let ticket: Int64

    var address: QueueMember.Address { member.address(in: keys[.queue]) }
}

/// The place of a line in the queues of the nodes, and the messages for it.
extension LineDriver {
    /// How much earlier a ticket is for each priority: more than a year, and so little that the nodes, which count in
    /// doubles, tell microseconds apart at all priorities.
    private static let priorityMicroseconds: Int64 = 40_000_000_000_000

    /// The place of an operation among all waiters for the same lock: when it came, by the clocks of the nodes.
    ///
    /// The clocks of clients may be apart by much more. They count only where no node has a vote, so that there is
    /// nothing to be had.
    private func ticket(of operation: AcquireOperation) -> Int64 {
        let waited = operation.begun.nanoseconds(until: context.now) / 1_000
        if operation.arrivalMicroseconds == nil {
            operation.arrivalMicroseconds = room.nodes.electorate.medianMicroseconds.map { $0 - waited }
        }
        let arrival = operation.arrivalMicroseconds ?? context.surroundings.wallMicroseconds - waited
        return arrival - Int64(operation.terms.priority) * Self.priorityMicroseconds
    }

    /// What an attempt says of its turn; nil if it has no place, and takes the lock even if others wait.
    func turn(of operation: AcquireOperation) -> Acquire.Turn? {
        // A reader must not pass a writer that has waited for longer; the scripts of slots always take a turn.
        guard operation.terms.isFair || !lock.isForOneHolder || place != nil, lock.nameCount == 1 else { return nil }
        return Acquire.Turn(
            member: QueueMember(client: context.identifier, waitingFor: lock),
            ticket: place?.ticket ?? ticket(of: operation),
            isFair: operation.terms.isFair,
            milliseconds: context.turnMilliseconds
        )
    }

    // MARK: Actions

    func makePlace(inQueueOf queued: LockKind) {
        guard let operation = waiters.first else { return }
        let place = PlaceIdentity(
            keys: context.profile.keys(of: queued),
            member: room.wakeUps.makeMember(waitingFor: lock),
            ticket: ticket(of: operation)
        )
        self.place = place
        room.wakeUps.add(self, at: place)
    }

    func enqueue(_ round: PlaceRound) {
        guard let place else { return }
        let command = NodeCommand.enqueue(
            Enqueue(
                keys: place.keys,
                member: place.member,
                ticket: place.ticket,
                lifeMilliseconds: WaitingLine.placeLifeNanoseconds / 1_000_000,
                isEvenIfFree: round.isEvenIfFree
            )
        )
        context.throttle.run(.acquire) { [self] in
            room.nodes.send(command, to: round.awaited, receiver: PlaceExchange(command, round: round, driver: self))
        }
    }

    func leaveQueue(on nodes: NodeSet) {
        guard let place = place.take() else { return }
        room.wakeUps.remove(place)
        let command = NodeCommand.leaveQueue(
            LeaveQueue(keys: place.keys, member: place.member, turnMilliseconds: context.turnMilliseconds)
        )
        let sender = room.nodes.sender
        context.throttle.run(.acquire) { [self] in
            sender.send(
                command,
                to: nodes.intersection(sender.connectedNodes),
                receiver: LeaveExchange(command, place, wakeUps: room.wakeUps),
                // During a shutdown, this client does not hear any more that a node lacks the script.
                form: context.isShuttingDown ? .whole : .digest
            )
        }
    }

    // MARK: Events

    func received(_ wakeUp: QueueMember.WakeUp, from node: Int) {
        guard wakeUp.rank == 0 else { return perform(line.hinted(rank: wakeUp.rank, in: situation)) }
        let actions = line.woken(by: node, in: situation, chance: chance)
        if actions.contains(.beginAttempt) {
            context.reporter.wokenUp()
            if lock.isExclusive { room.wakeUps.lane.noteWakeUp() }
        }
        perform(actions)
    }

    func subscribed(to node: Int) {
        perform(line.subscribed(to: node, in: situation))
    }

    func unsubscribed(from node: Int) {
        perform(line.unsubscribed(from: node, at: context.now, chance: chance))
    }
}

/// One round of sending a place, on its way to the nodes.
private final class PlaceExchange: ScriptReplyReceiver {
    private let command: NodeCommand
    private let driver: LineDriver
    private var round: PlaceRound

    init(_ command: NodeCommand, round: PlaceRound, driver: LineDriver) {
        self.command = command
        self.round = round
        self.driver = driver
    }

    /// Not any more once the place was given up: it would be taken behind that.
    func commandToResend(to node: Int) -> NodeCommand? { driver.line.hasPlace(of: round) ? command : nil }

    func received(_ reply: RESPValue, from node: Int) {
        let answer = PlaceRound.Answer(reply)
        if answer == .refused { driver.room.wakeUps.placeRefused(by: node, reply.problem) }
        count(answer, by: node)
    }

    func failed(_ failure: NodeFailure, at node: Int) {
        count(.unknown, by: node)
    }

    private func count(_ answer: PlaceRound.Answer, by node: Int) {
        driver.perform(driver.line.placeAnswered(answer, by: node, in: &round, driver.situation, chance: driver.chance))
    }
}

/// Gives up a place; nothing waits for the answer, as the place ends by itself.
private final class LeaveExchange: ScriptReplyReceiver {
    private let command: NodeCommand
    private let place: PlaceIdentity
    private let wakeUps: WakeUps

    init(_ command: NodeCommand, _ place: PlaceIdentity, wakeUps: WakeUps) {
        self.command = command
        self.place = place
        self.wakeUps = wakeUps
    }

    /// Not any more once the client has the same place anew.
    func commandToResend(to node: Int) -> NodeCommand? { wakeUps.hasLine(at: place.address) ? nil : command }

    func received(_ reply: RESPValue, from node: Int) {}

    func failed(_ failure: NodeFailure, at node: Int) {}
}
