// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// Read-only probes of a deployment, for `init` and `doctor`.
extension LockEngine {
    /// Inspects the replicas of a node; nil if it has none.
    func inspectGroup(of node: Int, _ facts: ServerFacts, recordedCount: Int = 0) async -> GroupInspection? {
        guard facts.hasReplicas else { return nil }
        // WAIT 0 returns at once.
        let commands: [[String]] =
            (FailoverBound.settingPatterns + ["cluster-allow-replica-migration"]).map { ["CONFIG", "GET", $0] } + [
                ["EVAL", Script.probe.text, "1", context.profile.recordKey], ["WAIT", "0", "1"],
            ]
        let replies: [RESPValue] = (try? await ask(node, commands.map { .plain($0) }).get()) ?? []
        var replicas: [GroupInspection.Replica] = []
        var addresses: [String] = facts.replication.replicas.map(\.address)
        while replicas.count < min(addresses.count, 16) {
            var replica = await inspect(replica: addresses[replicas.count], of: node, settings: commands)
            replica.refusedCommands.subtract(Self.refused(commands, in: replies))
            replicas.append(replica)
            let chained = (try? replica.peer.get())?.facts.replication.replicas.map(\.address) ?? []
            addresses += chained.filter { !addresses.contains($0) }
        }
        let settings: [String: Int32] = Self.settings(in: replies)
        let topology: RedisEndpoint.Topology = context.surroundings.topology(of: node)
        var sentinels: SentinelMonitoring?
        // A chained, new or foreign replica must not stand in for a missing replica.
        let direct: ArraySlice<GroupInspection.Replica> = replicas.prefix(facts.replication.replicas.count)
        var missing: Int?
        var seeds: (String, String)?
        if case .sentinel = topology {
            sentinels = await withCheckedContinuation { continuation in
                submit {
                    $0.context.surroundings.surveySentinels(of: node) {
                        continuation.resume(returning: $0 ?? SentinelMonitoring())
                    }
                }
            }
            missing = sentinels?.missingCount(connected: replicas, direct: direct, primary: facts)
        } else if topology == .cluster {
            seeds = await conflictingSeeds(of: node)
            missing = await replicaCount(ofShard: node).map {
                max(0, $0 - direct.count { $0.facts?.isClusterNode != false })
            }
        }
        return GroupInspection(
            facts: facts,
            address: await onLoop { $0.context.surroundings.primaryAddress(of: node) },
            topology: topology,
            settings: settings,
            replicas: replicas,
            replicaCount: addresses.count + (missing ?? max(0, recordedCount - direct.count)),
            isCountUnknown: topology != .direct && missing == nil,
            recordedCount: recordedCount,
            sentinels: sentinels,
            conflictingSeeds: seeds,
            mayWait: replies.last?.integer != nil
        )
    }

    /// The count includes disconnected replicas; nil without `CLUSTER NODES`.
    private func replicaCount(ofShard node: Int) async -> Int? {
        let text: String = (try? await ask(node, [.plain(["CLUSTER", "NODES"])]).get())?.first?.string ?? ""
        let rows: [[Substring]] = text.split(separator: "\n").map { $0.split(separator: " ") }.filter { $0.count > 3 }
        return rows.first { $0[2].hasPrefix("myself") }.map { own in rows.count { $0[3] == own[0] } }
    }

    private func inspect(replica address: String, of node: Int, settings commands: [[String]]) async
        -> GroupInspection.Replica
    {
        await withCheckedContinuation { continuation in
            submit { engine in
                engine.context.inspect(peer: address, of: node) { result in
                    let peer: Result<Peer, NodeFailure> = result.map {
                        engine.admission.current.peer(of: node, at: address, $0.facts, clock: $0.clock)
                    }
                    guard case .success = peer else {
                        return continuation.resume(returning: .init(address: address, peer: peer, settings: [:]))
                    }
                    engine.context.surroundings.query(peer: address, of: node, commands) { replies, _ in
                        let settings: [String: Int32] = Self.settings(in: (try? replies.get()) ?? [])
                        continuation.resume(
                            returning: .init(
                                address: address,
                                peer: peer,
                                settings: settings,
                                refusedCommands: Self.refused(commands, in: (try? replies.get()) ?? [])
                            )
                        )
                    }
                }
            }
        }
    }

    private static func refused(_ commands: [[String]], in replies: [RESPValue]) -> Set<String> {
        Set(
            zip(commands, replies).filter { $1.isDenied || $1.error?.hasPrefix("ERR unknown command") == true }.map {
                $0.0[0]
            }
        )
    }

    private static func settings(in replies: [RESPValue]) -> [String: Int32] {
        let words: [String] = replies.flatMap { $0.array ?? [] }.compactMap(\.string)
        var settings: [String: Int32] = [:]
        for index in stride(from: 0, to: words.count - 1, by: 2) {
            settings[words[index]] = words[index + 1] == "yes" ? 1 : Int32(words[index + 1])
        }
        return settings
    }

    /// Detects a sharding proxy that looks like a single server.
    func shardingProblem(of node: Int) async -> String? {
        let command: [String] = [
            "EVAL", Script.probe.text, "2", context.profile.recordKey, context.profile.raisedFencesKey,
        ]
        guard case .success(let replies) = await ask(node, [.plain(command)]), replies[0].error != nil,
            !replies[0].isDenied
        else { return nil }
        return replies[0].problem.printable(limit: 300)
    }
}
