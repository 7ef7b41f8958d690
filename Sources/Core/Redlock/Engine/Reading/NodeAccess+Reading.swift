// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore

/// Looking at locks, without changing them.
extension NodeAccess {
    /// Looks at one lock, or one slot, on every node that can be asked; completes when all have answered or the time is over.
    func read(_ lock: LockKind, within nanoseconds: Int64, completion: @escaping (LockStatus) -> Void) {
        context.throttle.run(.acquire) {
            ReadExchange(lock, nodes: self, completion: completion).send(within: nanoseconds)
        }
    }

    /// Looks at the first slots of a name side by side; completes with what is known of each, in their order.
    func readSlots(
        of name: ResourceName,
        count: Int,
        within nanoseconds: Int64,
        completion: @escaping ([LockStatus]) -> Void
    ) {
        let numbers: Range<Int> = 0..<min(count, LockStatus.mostSlotsLookedAt)
        read(LockKind.slots(numbers, of: name), within: nanoseconds, completion: completion)
    }

    /// Reads one or more locks concurrently; completes with their statuses, in order.
    func read(_ locks: [LockKind], within nanoseconds: Int64, completion: @escaping ([LockStatus]) -> Void) {
        var statuses: [LockStatus?] = Array(repeating: nil, count: locks.count)
        var awaited = locks.count
        for (index, lock) in locks.enumerated() {
            read(lock, within: nanoseconds) { status in
                statuses[index] = status
                awaited -= 1
                if awaited == 0 { completion(statuses.compactMap { $0 }) }
            }
        }
    }

    /// The connected nodes on which a lock can be.
    var nodesWithLocks: NodeSet { NodeSet(sender.connectedNodes.filter(electorate.canHaveLocks)) }

    /// Why each of the nodes outside a set was left out.
    func problems(ofNodesOutside nodes: NodeSet) -> [Int: String] {
        electorate.problems(of: context.allNodes.subtracting(nodes))
    }

    /// Why a reply is none of those that the command gives: what the server is, where no lock can be on it.
    ///
    /// - Parameter rights: see `RESPValue.problem(rights:)`.
    func problem(_ reply: RESPValue, of node: Int, rights: String? = nil) -> String {
        electorate.canHaveLocks(node) ? reply.problem(rights: rights) : electorate.problem(of: node)
    }
}
