// SPDX-License-Identifier: Apache-2.0

import Hiredis
import RedlockSupport

/// What the Sentinels report about a group; the values are nil if they refuse `SENTINEL MASTER`.
package struct SentinelMonitoring: Sendable {
    /// After how long they consider the primary down.
    package var detectionMilliseconds: Int64?
    /// The last `run_id` of each replica that they could promote, by address; nil if they refuse to list them.
    package var replicas: [String: String]?
    /// How many more they count without listing them, as with `replica-announced no`.
    package var unlistedCount: Int = 0
    /// The `run_id` of each server that a Sentinel names as the primary, by address.
    package var primaries: [String: String] = [:]

    package init() {}

    mutating func merge(_ other: SentinelMonitoring) {
        replicas = other.replicas.flatMap { replicas?.merging($0) { own, _ in own } }
        primaries.merge(other.primaries) { own, _ in own }
        unlistedCount = max(unlistedCount, other.unlistedCount)
    }
}

/// Where a Sentinel or a cluster member says that the primary is.
struct PrimaryLocation {
    let address: RedisEndpoint.Address
    /// The hash slots that the primary serves.
    var slots: [ClosedRange<Int>] = []
    /// The other members of the cluster.
    var peers: [RedisEndpoint.Address] = []
    /// Whether the seed can reach a majority of its group; after a lookup, whether a majority of the seeds said so.
    var isConfirmed: Bool = true
    /// Whether the seed's ACL hides if it can reach a majority.
    var hidesQuorum: Bool = false
    var monitoring: SentinelMonitoring = SentinelMonitoring()

    /// The last one returns the address.
    static func queries(for topology: RedisEndpoint.Topology, confirming: Bool, listingReplicas: Bool = false)
        -> [[String]]
    {
        guard case .sentinel(let service) = topology else { return [["CLUSTER", "SLOTS"]] }
        let names: [String] = (confirming ? ["ckquorum", "master"] : []) + (listingReplicas ? ["replicas"] : [])
        return (names + ["get-master-addr-by-name"]).map {
            ["SENTINEL", $0, service]
        }
    }

    /// Parses the replies of a seed to its queries.
    init(_ replies: [RESPValue], from seed: RedisEndpoint.Address, topology: RedisEndpoint.Topology, slot: Int)
        throws(NodeFailure)
    {
        let reply: RESPValue = replies.last ?? .null
        if let error = reply.error {
            let kind: String = topology == .cluster ? "a cluster member" : "a Sentinel"
            throw NodeFailure(
                .permission,
                "it cannot be queried as \(kind) (\(error.withoutEchoedArguments.printable())); for a single server, use redis://\(seed.text)"
            )
        }
        if case .sentinel(let service) = topology {
            guard let primary = Self.address(reply, seed: seed) else {
                throw NodeFailure(.unreachable, "it monitors no service named \"\(service.printable())\"")
            }
            address = primary
            guard replies.count > 2 else { return }
            func field(_ name: String, of reply: RESPValue) -> String? {
                let fields: [RESPValue] = reply.array ?? []
                return zip(fields, fields.dropFirst()).first { $0.0.string == name }?.1.string
            }
            func number(_ name: String) -> Int? { field(name, of: replies[1]).flatMap { Int32($0) }.map { Int($0) } }
            if let listed = replies.dropLast().dropFirst(2).first?.array, let count = number("num-slaves") {
                monitoring.replicas = Dictionary(
                    listed.map { (field("name", of: $0) ?? "", field("runid", of: $0) ?? "") }
                ) { first, _ in first }
                monitoring.unlistedCount = max(0, count - listed.count)
            }
            monitoring.primaries = [primary.text: field("runid", of: replies[1]) ?? ""]
            monitoring.detectionMilliseconds = number("down-after-milliseconds").map { Int64($0) }
            // The URL may list only a few Sentinels of the group.
            guard let error = replies[0].error else { return }
            hidesQuorum = !error.hasPrefix("NOQUORUM")
            guard !hidesQuorum, error.firstRange(of: "majority") != nil else { return }
            // Beside exactly half of them, no majority can elect another primary.
            let usable: Int = error.split(separator: " ").dropFirst().first.flatMap { Int32($0) }.map { Int($0) } ?? 0
            isConfirmed = number("num-other-sentinels").map { 2 * usable > $0 } ?? false
            return
        }
        let shards: [(slots: ClosedRange<Int>, members: [RedisEndpoint.Address?])] = (reply.array ?? []).compactMap {
            entry in
            guard let parts = entry.array, parts.count > 2, let first = parts[0].integer, let last = parts[1].integer,
                first <= last
            else { return nil }
            return (Int(first)...Int(last), parts[2...].map { Self.address($0, seed: seed) })
        }
        guard let primary = shards.first(where: { $0.slots.contains(slot) })?.members[0] else {
            throw NodeFailure(.notServing, "no cluster member serves the hash slot \(slot)")
        }
        address = primary
        slots = shards.filter { $0.members[0] == primary }.map(\.slots)
        peers = Array(Set(shards.flatMap(\.members).compactMap(\.self)))
    }

    static func address(_ reply: RESPValue, seed: RedisEndpoint.Address) -> RedisEndpoint.Address? {
        guard let parts = reply.array, parts.count >= 2,
            let port = parts[1].integer ?? parts[1].string.flatMap({ Int64($0) }), (1...65_535).contains(port)
        else { return nil }
        if let host = parts[0].string, !host.isEmpty { return .host(host, port: Int(port)) }
        // A member that does not know its own address means the host that was queried.
        guard case .host(let host, _) = seed else { return nil }
        return .host(host, port: Int(port))
    }
}
