// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// What a node is asked before its votes count, on every new connection and now and then.
struct NodeInspection {
    var facts: ServerFacts
    /// What the server refused to tell, and why.
    let unanswered: [Question: Explanation]
    /// The text at the place of the record; nil if there is none.
    var record: String?
    /// The server's clock; nil if the user may not ask for it.
    let serverMicroseconds: Int64?

    var report: NodeReport { NodeReport(facts: facts, recordText: record, serverMicroseconds: serverMicroseconds) }

    /// The questions, in the order of the answers.
    ///
    /// Users may lack the right to INFO and CONFIG. Redis 6.2 accepts one pattern for each CONFIG GET.
    static func commands(_ profile: LockProfile) -> [[String]] {
        [
            ["INFO"],
            persistenceCommand,
            ["GET", profile.recordKey],
            ["TIME"],
            ["CONFIG", "GET", "dir"],
            ["CONFIG", "GET", "maxmemory*"],
        ]
    }

    /// Reads the settings of the append-only file.
    static let persistenceCommand: [String] = ["CONFIG", "GET", "*append*"]

    /// Reads those that decide durability; matching a pattern costs a server more than granting a lock.
    static let exactPersistenceCommand: [String] = [
        "CONFIG", "GET", "appendonly", "appendfsync", "no-appendfsync-on-rewrite",
    ]

    /// Returns null before Redis 7.0, and needs no right to INFO.
    ///
    /// Some hosted servers run only scripts that name a key.
    static func versionCommand(key: String) -> [String] { ["EVAL", "return redis.REDIS_VERSION_NUM", "1", key] }

    /// Whether the reply to `versionCommand` shows a server that writes scripts to its files and replicas.
    static func persistsScripts(_ reply: RESPValue) -> Bool { reply == .null }

    /// Evaluates the replies to `versionCommand` and to a call of the marker script; nil if they are inconclusive.
    static func hasMarker(_ replies: [RESPValue]) -> Bool? {
        guard let marker = replies.dropFirst().first else { return nil }
        return marker.isScriptMissing ? false : replies.allSatisfy { $0.error == nil } ? true : nil
    }

    /// Takes the reply to `persistenceCommand` into the facts.
    static func readPersistence(_ reply: RESPValue, into facts: inout ServerFacts) {
        if let setting = setting("appendonly", in: reply) { facts.hasAppendOnlyFile = setting == "yes" }
        facts.fsyncPolicy = setting("appendfsync", in: reply)
        facts.suspendsFsyncDuringRewrite = setting("no-appendfsync-on-rewrite", in: reply).map { $0 == "yes" }
    }

    /// What the answers say.
    ///
    /// - Throws: `NodeFailure` if not even the record can be read, of a server that could have one.
    init(replies: [RESPValue], topology: RedisEndpoint.Topology = .direct, address: String? = nil) throws(NodeFailure) {
        var facts = replies[0].string.map(Self.facts(inInfo:)) ?? ServerFacts()
        facts.refusesInformation = replies[0].string == nil
        Self.readPersistence(replies[1], into: &facts)
        if let folder = Self.setting("dir", in: replies[4]), let file = Self.setting("appendfilename", in: replies[1]) {
            facts.filesID = String(SHA1.hexDigest(of: "\(folder)/\(file)").prefix(16))
        }
        facts.memoryLimitBytes =
            facts.memoryLimitBytes ?? Self.setting("maxmemory", in: replies[5]).flatMap { Int64($0) }
        facts.evictionPolicy = facts.evictionPolicy ?? Self.setting("maxmemory-policy", in: replies[5])
        if replies[2].isFromClusterNode { facts.isClusterNode = true }
        if topology == .cluster { facts.isClusterNode = false }
        if topology != .direct { facts.hasReplicas = true }
        facts.address = address
        self.facts = facts
        var unanswered: [Question: Explanation] = [:]
        if replies[0].string == nil { unanswered[.information] = Question.information.refused(with: replies[0]) }
        if replies[1].array == nil { unanswered[.settings] = Question.settings.refused(with: replies[1]) }
        if replies[3].serverMicroseconds == nil { unanswered[.time] = Question.time.refused(with: replies[3]) }
        self.unanswered = unanswered
        switch replies[2] {
        case .null: record = nil
        case .bulkString(let bytes): record = String(decoding: bytes, as: UTF8.self)
        // No text at all is no record either.
        case .error(let text) where text.hasPrefix("WRONGTYPE"): record = ""
        // There can be none, and what the server is tells more than how it says so.
        case _ where AdmissionJudgement.refusal(of: facts)?.isKindOfServer == true: record = nil
        default:
            throw NodeFailure(.permission, "its record cannot be read: \(replies[2].problem.printable())")
        }
        serverMicroseconds = replies[3].serverMicroseconds
    }

    /// The value of one setting in an answer to CONFIG GET; nil if the user may not ask.
    ///
    /// The answer names each setting before its value, in no certain order.
    static func setting(_ name: String, in reply: RESPValue) -> String? {
        guard case .array(let parts) = reply else { return nil }
        let place = stride(from: 0, to: parts.count - 1, by: 2).first { parts[$0].string == name }
        return place.flatMap { parts[$0 + 1].string }
    }

    /// What INFO says of the server; see https://redis.io/docs/latest/commands/info/.
    static func facts(inInfo text: String) -> ServerFacts {
        var facts = ServerFacts()
        var (name, versions) = (String?.none, [String: String]())
        var (unexpectedErrors, hasPermissionErrors): (Int64?, Bool) = (nil, false)
        let bytes: [UInt8] = Array(text.utf8)
        facts.replication = ReplicationStatus(info: bytes)
        var rest = bytes[...]
        while !rest.isEmpty {
            let line = rest.prefix { $0 != UInt8(ascii: "\n") }
            rest = rest[line.endIndex...].dropFirst()
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { continue }
            let end = line.last == UInt8(ascii: "\r") ? line.endIndex - 1 : line.endIndex
            let value = String(decoding: line[(colon + 1)..<end], as: UTF8.self)
            let field = String(decoding: line[..<colon], as: UTF8.self)
            switch field {
            case "server_name": name = value
            case "redis_version", "valkey_version", "dragonfly_version":
                if !value.isEmpty { versions[String(field.prefix { $0 != "_" })] = value }
            case "run_id": facts.runID = value.isEmpty ? nil : value
            case "role": facts.isMaster = value == "master"
            // All zeros: the server never was a replica that became a master.
            case "master_replid2":
                facts.formerReplicationID = value.utf8.allSatisfy { $0 == UInt8(ascii: "0") } ? nil : value
            case "redis_mode", "server_mode": facts.isSentinel = value == "sentinel"
            case "cluster_enabled": facts.isClusterNode = value == "1"
            case "aof_enabled": facts.hasAppendOnlyFile = value == "1"
            case "aof_rewrite_in_progress", "aof_rewrite_scheduled": if value != "0" { facts.isRewritePending = true }
            case "aof_rewrites": facts.rewriteCount = UInt32(value).map { Int64($0) }
            case "unexpected_error_replies": unexpectedErrors = Int64(value)
            case "errorstat_NOPERM": hasPermissionErrors = true
            case "aof_last_bgrewrite_status": if value != "ok" { facts.isRewritePending = true }
            case "connected_slaves", "repl_backlog_active": if value != "0" { facts.hasReplicas = true }
            case "uptime_in_seconds": facts.uptimeSeconds = Int32(value).map { Int64($0) }
            case "maxmemory": facts.memoryLimitBytes = Int64(value)
            case "maxmemory_policy": facts.evictionPolicy = value
            case "evicted_keys": facts.evictedKeys = Int64(value)
            case _ where value.hasPrefix("name=") && field.hasPrefix("master"):
                facts.services.append(String(value.dropFirst(5).prefix { $0 != "," }))
            default: break
            }
        }
        facts.version = versions["redis"]
        facts.software = software(name, versions)
        facts.hasSkippedWrites = SkippedWrites.areReported(
            unexpectedErrorReplies: unexpectedErrors,
            hasPermissionErrors: hasPermissionErrors
        )
        return facts
    }

    /// What a server calls itself: "Redis 7.0.15", or "valkey 8.0.1 (redis_version 7.2.4)".
    ///
    /// Servers that speak the protocol of Redis give the version of Redis that they follow, and their own beside it.
    private static func software(_ name: String?, _ versions: [String: String]) -> String? {
        let own = name ?? versions.keys.first { $0 != "redis" }
        let followed = versions["redis"]
        guard let own, own.lowercased() != "redis" else { return followed.map { "Redis \($0)" } ?? own }
        let version = versions[own.lowercased()].map { " \($0)" } ?? ""
        return own + version + (followed.map { " (redis_version \($0))" } ?? "")
    }
}

extension VoteCheck {
    func isPassed(by reply: RESPValue) -> Bool {
        if case .bulkString(let text) = reply { isPassed(by: text) } else { false }
    }
}
