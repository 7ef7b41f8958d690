// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import Redlock
import RedlockSimulation

/// Looks at the keys of a node before and after each command.
extension Simulation: SimulatedNodeObserver {
    func keyBefore(_ command: NodeCommand, on node: SimulatedNode) -> FormerKey? {
        if case .release(let release) = command,
            operatorState?.forcedOwners.contains(release.ownerToken.secretText) == true
        {
            judge.waive(
                waivers(forLocksOn: node).filter { $0.name == release.keys.lock.resource },
                because: "a forced release"
            )
        }
        return Self.change(by: command).map { FormerKey($0.lock, on: node.server) }
    }

    func carriedOut(
        _ command: NodeCommand,
        in call: NodeCommand,
        on node: SimulatedNode,
        former: FormerKey?,
        reply: RESPValue
    ) {
        switch command {
        case .acquire, .extend, .repair, .keep: waiveFastClock(of: node)
        default: break
        }
        if let lock = Self.change(by: command)?.lock {
            // A batch may have the release of the holder beside that of a former holder.
            let tokens = call.parts.compactMap(Self.change).filter { $0.lock == lock }.map(\.ownerToken.secretText)
            lookAtChange(of: lock, by: tokens, on: node, former: former)
        }
        switch command {
        case .acquire(let command):
            guard let code = reply.integer ?? reply.array?.first?.integer, code > 0 else { return }
            lookAtGrant(of: command.keys, on: node)
        case .repair(let command) where !command.keys.lock.isShared:
            lookAtLife(of: command.keys[.lock], on: node, before: nil)
        case .extend(let command): lookAtLockCount(of: command.keys, on: node)
        case .keep(let command): lookAtLockCount(of: command.keys, on: node)
        default: break
        }
    }

    /// The key that a command of a holder may change, if it is one with a single owner token; of several, the first.
    private static func change(by command: NodeCommand) -> (lock: String, ownerToken: OwnerToken)? {
        let change: (keys: LockKeys, ownerToken: OwnerToken)? =
            switch command {
            case .release(let command): (command.keys, command.ownerToken)
            case .extend(let command): (command.keys, command.ownerToken)
            case .keep(let command): (command.keys, command.ownerToken)
            case .repair(let command): (command.keys, command.ownerToken)
            default: nil
            }
        guard let change, !change.keys.lock.isShared, change.keys.lockCount > 0 else { return nil }
        return (change.keys[.lock], change.ownerToken)
    }

    private func lookAtGrant(of keys: LockKeys, on node: SimulatedNode) {
        guard keys.lock.isShared else {
            // What is granted was not there before.
            for index in 0..<keys.lockCount { lookAtLife(of: keys.part(index)[.lock], on: node, before: nil) }
            return
        }
        // The key ends with the last share; without an end, it would keep writers out for ever.
        if node.server.lifeMilliseconds(at: keys[.readers]) == .max {
            judge.violated(.endlessKey, "node \(node.number) keeps \(keys[.readers]) for ever")
        }
    }

    private func lookAtLockCount(of keys: LockKeys, on node: SimulatedNode) {
        if keys.lockCount == 0 {
            judge.violated(.emptyExtension, "node \(node.number) was asked to keep no lock at all")
        }
    }

    private func lookAtChange(of lock: String, by tokens: [String], on node: SimulatedNode, former: FormerKey?) {
        if let before = former?.value, !tokens.contains(before), node.server.value(at: lock) != before {
            judge.violated(.foreignKey, "node \(node.number) changed \(lock) for an owner that did not hold it")
        }
        lookAtLife(of: lock, on: node, before: former?.lifeMilliseconds)
    }

    /// A key lives no longer than the longest TTL, unless it already did when the clock was set back.
    private func lookAtLife(of lock: String, on node: SimulatedNode, before: Int64?) {
        let longest = max(max(scenario.maximumTTL, longestTTL(ofMember: 1)) / .millisecond, before ?? 0)
        guard let life = node.server.lifeMilliseconds(at: lock), life > longest else { return }
        judge.violated(.endlessKey, "node \(node.number) keeps \(lock) for \(life) ms")
    }
}
