// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation

/// What must be when faults have ended.
extension Simulation {
    /// By then the quarantines are over, and clients that were told not to try again soon have tried again.
    var longestRecovery: Int64 { 4 * (scenario.maximumTTL * 2 + .second) + 120 * .second + clockSetBack }

    /// Whether a server was promoted and no node has a record; only clients that have had a quorum enrol such a set.
    private var isSetStranded: Bool {
        nodes.allSatisfy { $0.server.record == nil } && nodes.contains { $0.server.wasPromoted }
    }

    /// Runs `redlock init --update`, as the refusal of new clients advises, if no client enrols a stranded set.
    func updateSetIfStranded() {
        // Worlds with operators or topologies repair their sets themselves.
        guard operatorState == nil, scenario.topology == nil, !isDone, isSetStranded else { return }
        world.schedule(after: 60 * .second) { [unowned self] in
            guard !isDone, isSetStranded else { return }
            let client: SimulatedClient = makeClient(of: nil, in: makeProcess(), purpose: .enrolment)
            begin(client) { try? await client.updateSet() }
        }
    }

    /// Expects that every client gets every lock.
    func expectEveryLockForEveryClient() {
        var missing = 0
        let count = Counter()
        for member in members {
            for resource in resources {
                missing += 1
                let client = member.client
                begin(client) { [self] in
                    while !isDone {
                        let options = LockOptions(
                            ttl: .nanoseconds(longestTTL(ofMember: nil)),
                            wait: .forever,
                            label: label(of: client)
                        )
                        do {
                            let highest = judge.highestTokens(of: [resource])
                            try await client.redlock.withLock(resource, options: options) { [self] lease in
                                let holding = Judge.Holding(
                                    client: member.number,
                                    of: client,
                                    lease: lease,
                                    ttl: longestTTL(ofMember: nil),
                                    isWatched: true
                                )
                                judge.granted(holding, after: highest)
                                judge.ended(holding)
                            }
                            count.value += 1
                            return
                        } catch {
                            try? await client.process.sleep(nanoseconds: .second)
                        }
                    }
                }
            }
        }
        let total = missing
        runUntil(world.now + longestRecovery) { count.value == total }
        guard judge.violation == nil, count.value < total else { return }
        judge.violated(.starved, "\(total - count.value) of \(total) locks were not obtained")
    }

    /// Clients release what they have and end; no lock may stay, unless it was forgotten on purpose, belonged to a
    /// process that died, or was restored by a server that lost its release.
    func lookForWhatIsLeftBehind() {
        for member in members {
            let client = member.client
            begin(client) { [self] in
                // Long enough that what is left shows.
                await giveUp(member, client, Wish(names: [world.pick(resources)]), ttl: longestTTL(ofMember: nil))
            }
        }
        runUntil(world.now + 2 * scenario.maximumTTL + 40 * .second) { [unowned self] in openTasks == 0 }
        guard judge.violation == nil, openTasks == 0 else { return }
        // Releases that were not confirmed are tried again twice a second; what is to stay ends by itself.
        let longestRest = scenario.minimumHoldPerMille > 0 ? 2 * scenario.maximumTTL : 0
        runUntil(world.now + 2 * .second + longestRest)
        // By the clock of its node, though: where that was set back, later than can be waited for.
        let isClockSet = !scenario.faultKinds.isDisjoint(with: [.clockJump, .smallClockJump])
        guard longestRest == 0 || !isClockSet else { return }
        // Where it stands still, never: what a client could not release before its time was over stays.
        for node in nodes.dropFirst(scenario.clocksThatStop) {
            for resource in resources {
                for value in owners(of: resource, on: node) where restoredOwners[node.number]?.contains(value) != true {
                    guard let owner = owner(of: value), !dead.contains(owner), isConnected(owner, to: node) else {
                        continue
                    }
                    judge.violated(
                        .leftBehind,
                        "\(resource) is left behind on node \(node.number) as \(value.prefix(6))"
                    )
                }
            }
        }
    }
}

extension Simulation {
    /// Whether a process can reach a node by now; after a reply that it did not understand, it connects again after
    /// half a minute.
    private func isConnected(_ process: Int, to node: SimulatedNode) -> Bool {
        guard let member = members.first(where: { $0.client.process.number == process }),
            let place = nodes(ofMember: member.number).firstIndex(where: { $0 === node })
        else { return false }
        return member.client.environment.failure(of: place) == nil
    }

    /// The process that was to release a lock with this owner token; nil if it was to be forgotten.
    private func owner(of value: String) -> Int? {
        OwnerToken(secretText: value)?.label.flatMap { $0.hasPrefix("kept by ") ? Int($0.dropFirst(8)) : nil }
    }
}

/// `@unchecked Sendable`: it is used on the thread of its world only.
final class Counter: @unchecked Sendable {
    var value = 0
}
