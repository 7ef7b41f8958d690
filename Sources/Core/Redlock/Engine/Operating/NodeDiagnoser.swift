// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// Makes a `Diagnosis`, as `redlock doctor` shows it: one look at all that the promises rest on.
struct NodeDiagnoser {
    let engine: LockEngine

    /// What is known of one node at one moment.
    private struct Snapshot: Sendable {
        let facts: ServerFacts?
        let record: NodeRecord?
        /// Whether any node has a record: then `redlock init` refuses them all.
        let isSetEnrolled: Bool
        let isSetConfirmed: Bool
        let standing: NodeStanding
        let problem: String?
        let quarantineMicroseconds: Int64?
        let isConnected: Bool
        let failure: NodeFailure?
        let clockDistanceMilliseconds: Int64?
        let twin: Int?
        /// What the server is, if it is of a kind that no lock can be on; then it is asked nothing else.
        let kindWithoutLocks: Refusal?
        /// What the server did not tell, and why.
        var unanswered: [Question: Explanation]
        /// How often keys were deleted wholesale since the server started; nil if that is not known.
        var deletions: [String: Int64]?
        /// Why the server did not take a write; nil if it did.
        var refusedWrite: Explanation?
        var isReadOnly: Bool = false
    }

    func diagnosis() async -> Diagnosis {
        await waitForEnrolments()
        var nodes: [Diagnosis.Node] = []
        for node in engine.context.allNodes { nodes.append(await examine(node)) }
        return Diagnosis(
            nodes: nodes,
            client: Self.clientFindings,
            quorum: engine.context.quorum.votesNeeded,
            nodesThatMayFail: max(0, nodes.count(where: \.hasVote) - engine.context.quorum.votesNeeded),
            nodesThatMayForget: engine.context.quorum.nodesThatMayForget
        )
    }

    private func examine(_ node: Int) async -> Diagnosis.Node {
        var snapshot = await engine.onLoop { Self.snapshot(of: node, in: $0) }
        if snapshot.isConnected, snapshot.kindWithoutLocks == nil { await question(node, &snapshot) }
        return Diagnosis.Node(
            name: engine.context.nodeNames[node],
            server: snapshot.isConnected ? snapshot.facts?.software?.printable(limit: 100) : nil,
            hasVote: snapshot.isConnected && snapshot.standing == .admitted && snapshot.refusedWrite == nil,
            reason: snapshot.problem ?? snapshot.refusedWrite.map { "takes no writes: \($0.reason)" },
            remedy: snapshot.isConnected ? nil : Self.remedy(for: snapshot.failure),
            quarantineRemaining: snapshot.quarantineMicroseconds.map { .microseconds($0) },
            findings: snapshot.isConnected ? findings(of: snapshot) : [],
            quarantineCause: snapshot.quarantineMicroseconds == nil ? nil : snapshot.record?.reason,
            isReadOnly: snapshot.isReadOnly
        )
    }

    /// What to do about a node that does not answer.
    private static func remedy(for failure: NodeFailure?) -> String {
        switch failure?.kind {
        case .authentication: "give the password that it expects: redis://:PASSWORD@host, or redis://USER:PASSWORD@host"
        case .permission: "give its user the rights of a user for locks"
        case .tls: "compare the TLS settings of both sides"
        case .protocolViolation: "look whether the port is that of a Redis server"
        case .notServing: "wait until it has started, or look into its log"
        case .connecting, .unreachable, .timedOut, .closed, nil: "start it, or check the network"
        }
    }

    /// Asks a node what is asked for the diagnosis alone.
    private func question(_ node: Int, _ snapshot: inout Snapshot) async {
        await engine.onLoop { $0.admission.readClock(of: node) }
        switch await engine.ask(
            node,
            [.plain(["INFO", "commandstats"]), .plain(Self.writeWithoutEffect(on: nameless[.lock]))]
        ) {
        case .success(let replies):
            snapshot.deletions = replies[0].string.map(Self.deletions(inCommandStatistics:))
            if snapshot.deletions == nil {
                snapshot.unanswered[.statistics] = Question.statistics.refused(with: replies[0])
            }
            if replies[1].isDenied, await isMonitoringUser(on: node) {
                snapshot.isReadOnly = true
                return
            }
            if let error = replies[1].error, !error.contains("syntax error") {
                snapshot.refusedWrite = Self.refusedWrite(replies[1])
            }
        case .failure(let failure):
            snapshot.unanswered[.statistics] = Explanation(failure.message)
            snapshot.refusedWrite = Explanation(failure.message)
        }
        // A server that was never locked shows it by never having run a script; see `NodeInspection`.
        if snapshot.record != nil, snapshot.refusedWrite == nil { snapshot.refusedWrite = await rehearse(on: node) }
    }

    /// A user with no right to EVAL either was not meant to lock; a user that lacks only some rights is misconfigured.
    private func isMonitoringUser(on node: Int) async -> Bool {
        (try? await engine.ask(node, [.plain(["EVAL", Script.probe.text, "0"])]).get())?[0].isDenied == true
    }

    /// The keys of a lock that no client has: its name is 128 random bits.
    private var nameless: LockKeys {
        let name = String(UInt64.random(in: 0 ... .max), radix: 16) + String(UInt64.random(in: 0 ... .max), radix: 16)
        return engine.context.profile.keys(of: .exclusive(ResourceName(name)))
    }

    /// A command that a server refuses which takes no writes, and that any other takes for a mistake in its words.
    private static func writeWithoutEffect(on key: String) -> [String] { ["SET", key, "", "NX", "XX"] }

    /// Runs a script that tries all that locks need; tells what is refused.
    private func rehearse(on node: Int) async -> Explanation? {
        let (key, rehearsal) = (nameless[.lock], CommandScript.rehearse.script)
        for (command, script) in [("EVALSHA", rehearsal.digest), ("EVAL", rehearsal.text)] {
            guard case .success(let replies) = await engine.ask(node, [.plain([command, script, "1", key])]) else {
                return nil
            }
            if command == "EVALSHA", replies[0].isScriptMissing { continue }
            if let refused = replies[0].string { return Self.refusedWrite(.error(refused)) }
            return replies[0].error == nil ? nil : Self.refusedWrite(replies[0])
        }
        return nil
    }

    /// What stands against a write, by the code of the error.
    private static func refusedWrite(_ reply: RESPValue) -> Explanation {
        let remedy: String? =
            // A script names the command first, and some servers write a dash before the code.
            switch reply.error?.split(whereSeparator: { " :-".contains($0) }).first(where: Self.writeErrors.contains) {
            case "OOM": "give it more memory"
            case "MISCONF": "give it disk, and mend what keeps it from saving"
            case "NOPERM", "can't": "give its user the rights of a user for locks"
            case "READONLY": "give every node a master of its own, without replicas or failover"
            case "NOREPLICAS": "set min-replicas-to-write 0"
            default: nil
            }
        return Explanation(reply.problem.printable(), remedy: remedy)
    }

    /// By which code or word an error tells what is wrong: older servers say in scripts that the user "can't run this command".
    private static let writeErrors: Set<Substring> = ["OOM", "MISCONF", "NOPERM", "can't", "READONLY", "NOREPLICAS"]

    /// A node that is being enrolled at this moment is in quarantine in the next, and then it can be told for how long.
    private func waitForEnrolments() async {
        for _ in 0..<10 where await engine.onLoop({ $0.admission.nodes.contains(where: \.isEnrolling) }) {
            try? await Task.sleep(for: engine.onLoop { Duration.nanoseconds($0.context.nodeTimeoutNanoseconds / 4) })
        }
    }

    private static func snapshot(of node: Int, in engine: LockEngine) -> Snapshot {
        let state = engine.admission.nodes[node]
        let record = state.writtenRecord
        var quarantineMicroseconds: Int64?
        if case .quarantined = state.standing, let record {
            quarantineMicroseconds = engine.admission.quarantineRemainingMicroseconds(of: record, on: node)
        }
        return Snapshot(
            facts: state.facts,
            record: record,
            isSetEnrolled: engine.admission.nodes.contains { $0.writtenRecord != nil },
            isSetConfirmed: engine.admission.agreement.isConfirmed,
            standing: state.standing,
            problem: state.standing == .admitted ? nil : engine.admission.problem(of: node),
            quarantineMicroseconds: quarantineMicroseconds,
            isConnected: state.isConnected,
            failure: engine.context.surroundings.failure(of: node),
            clockDistanceMilliseconds: engine.admission.clockDistanceMilliseconds(of: node),
            twin: engine.admission.twin(of: node),
            kindWithoutLocks: engine.admission.kindWithoutLocks(of: node),
            unanswered: state.unanswered
        )
    }

    /// The calls of FLUSHALL and FLUSHDB; see https://redis.io/docs/latest/commands/info/.
    private static func deletions(inCommandStatistics text: String) -> [String: Int64] {
        var calls: [String: Int64] = [:]
        for line in text.split(whereSeparator: \.isNewline) {
            for command in ["flushall", "flushdb"] where line.hasPrefix("cmdstat_\(command):calls=") {
                calls[command] = Int64(line.drop { $0 != "=" }.dropFirst().prefix(while: \.isNumber))
            }
        }
        return calls
    }

    // MARK: Nodes

    private func findings(of snapshot: Snapshot) -> [Diagnosis.Finding] {
        let findings = [
            distinctServers(snapshot), durability(snapshot), fsyncBeforeReply(snapshot), noDeletion(snapshot),
            noEviction(snapshot), independentMaster(snapshot), clockNotFast(snapshot), clockNotSlow(snapshot),
            sameConfiguration(snapshot), takesWrites(snapshot),
        ]
        guard let kind = snapshot.kindWithoutLocks else { return findings }
        let (reason, remedy) = kind.text(nodeNames: engine.context.nodeNames)
        return findings.map { finding in
            finding.assumption == .independentMaster
                ? .fail(.independentMaster, reason, remedy) : .unknown(finding.assumption, "not asked: \(reason)", nil)
        }
    }

    /// What is said of an assumption where the server did not answer the question that it depends on.
    private func unknown(
        _ assumption: Assumption,
        _ question: Question,
        _ snapshot: Snapshot,
        consequence: String = ""
    ) -> Diagnosis.Finding {
        let explanation =
            snapshot.unanswered[question] ?? question.withoutAnswer(isAsked: snapshot.facts != nil)
        return .unknown(assumption, explanation.reason + consequence, explanation.remedy)
    }

    private func distinctServers(_ snapshot: Snapshot) -> Diagnosis.Finding {
        if let twin = snapshot.twin {
            let other = engine.context.nodeNames[twin]
            return .fail(.distinctServers, "it is the same server as \(other)", "list every server once")
        }
        guard snapshot.facts?.runID != nil else { return unknown(.distinctServers, .information, snapshot) }
        return .pass(.distinctServers, "no other node is the same server process")
    }

    private func durability(_ snapshot: Snapshot) -> Diagnosis.Finding {
        let quarantine = "a restart costs a quarantine of \(quarantineSeconds(snapshot)) s"
        guard let facts = snapshot.facts, !facts.refusesInformation, let hasFile = facts.hasAppendOnlyFile else {
            return unknown(.durability, .information, snapshot, consequence: "; \(quarantine)")
        }
        if case .refused(.appendOnlyDisabled) = snapshot.standing {
            let (reason, remedy) = Refusal.appendOnlyDisabled.text(nodeNames: [])
            return .fail(.durability, reason, remedy)
        }
        guard hasFile else {
            return .fail(
                .durability,
                "it writes no append-only file; \(quarantine)",
                Self.remedy(setting: "appendonly yes")
            )
        }
        switch facts.suspendsFsyncDuringRewrite {
        case true?:
            return .fail(
                .durability,
                "it does not sync while it rewrites its file; \(quarantine)",
                Self.remedy(setting: "no-appendfsync-on-rewrite no")
            )
        case nil:
            return unknown(.durability, .settings, snapshot, consequence: "; \(quarantine)")
        case false?:
            break
        }
        guard facts.isDurable else {
            return .fail(
                .durability,
                "it does not sync every write; \(quarantine)",
                Self.remedy(setting: "appendfsync always")
            )
        }
        guard !facts.hasReplicas else {
            return .fail(
                .durability,
                "it has or recently had a replica, which could replace it; \(quarantine)",
                "run it without replicas"
            )
        }
        guard snapshot.record?.isDurable != false else {
            return .fail(
                .durability,
                "it was not durable when it was enrolled; \(quarantine)",
                "nothing to do: the next client that asks for a lock notes that it is durable now; to do so at once: "
                    + "`redlock run any-name -- sleep 1`"
            )
        }
        return .pass(.durability, "append-only file, synced before every answer; it keeps its vote after a restart")
    }

    /// How to change a setting of a running server, and to keep it over the next restart.
    private static func remedy(setting: String) -> String {
        "set \(setting), with `redis-cli CONFIG SET \(setting)` and `redis-cli CONFIG REWRITE`"
    }

    private func quarantineSeconds(_ snapshot: Snapshot) -> Int64 {
        let maximumTTL = engine.context.configuration.maximumTTL.milliseconds
        let length = NodeRecord.quarantineMilliseconds(
            maximumTTLMilliseconds: max(maximumTTL, snapshot.record?.maximumTTLMilliseconds ?? 0),
            drift: engine.context.configuration.drift.lockCore
        )
        return (length + 999) / 1_000
    }

    private func fsyncBeforeReply(_ snapshot: Snapshot) -> Diagnosis.Finding {
        guard let policy = snapshot.facts?.fsyncPolicy else {
            return unknown(.fsyncBeforeReply, .settings, snapshot)
        }
        guard snapshot.facts?.hasAppendOnlyFile != false else {
            return .fail(.fsyncBeforeReply, "it writes no append-only file", Self.remedy(setting: "appendonly yes"))
        }
        guard policy == "always" else {
            return .fail(.fsyncBeforeReply, "appendfsync is \(policy)", Self.remedy(setting: "appendfsync always"))
        }
        return .pass(.fsyncBeforeReply, "appendfsync is always")
    }

    private func noDeletion(_ snapshot: Snapshot) -> Diagnosis.Finding {
        guard let deletions = snapshot.deletions else {
            return unknown(.noDeletion, .statistics, snapshot, consequence: "; a lost record would be noticed")
        }
        let calls = deletions.filter { $0.value > 0 }.sorted { $0.key < $1.key }
        guard calls.isEmpty else {
            let list = calls.map { "\($0.key) \($0.value) times" }.joined(separator: ", ")
            return .fail(.noDeletion, "since its start it was told \(list)", "take the right to it from every user")
        }
        return .pass(.noDeletion, "no FLUSHALL or FLUSHDB since its start; a lost record would be noticed")
    }

    private func noEviction(_ snapshot: Snapshot) -> Diagnosis.Finding {
        guard let facts = snapshot.facts, let limit = facts.memoryLimitBytes, let policy = facts.evictionPolicy else {
            return unknown(.noEviction, .information, snapshot)
        }
        if facts.mayEvict {
            return .fail(
                .noEviction,
                "maxmemory-policy is \(policy)",
                Self.remedy(setting: "maxmemory-policy noeviction")
            )
        }
        return .pass(.noEviction, limit == 0 ? "maxmemory is not set" : "maxmemory-policy is noeviction")
    }

    private func independentMaster(_ snapshot: Snapshot) -> Diagnosis.Finding {
        guard let isMaster = snapshot.facts?.isMaster else {
            return unknown(.independentMaster, .information, snapshot)
        }
        guard isMaster else {
            return .fail(.independentMaster, "it is a replica", "give every node a master of its own, without failover")
        }
        guard snapshot.facts?.formerReplicationID == nil else {
            return .fail(
                .independentMaster,
                "it was a replica and became a master",
                "give every node a master of its own, without failover"
            )
        }
        return .pass(.independentMaster, "it is a master and never was a replica in this process")
    }

    private func clockNotFast(_ snapshot: Snapshot) -> Diagnosis.Finding {
        clock(.clockNotFast, snapshot) { $0 > 0 }
    }

    private func clockNotSlow(_ snapshot: Snapshot) -> Diagnosis.Finding {
        clock(.clockNotSlow, snapshot) { $0 < 0 }
    }

    private func clock(
        _ assumption: Assumption,
        _ snapshot: Snapshot,
        _ isWrong: (Int64) -> Bool
    ) -> Diagnosis.Finding {
        if snapshot.unanswered[.time] != nil { return unknown(assumption, .time, snapshot) }
        guard let distance = snapshot.clockDistanceMilliseconds else {
            return .unknown(assumption, "its clock was not read yet", nil)
        }
        let limit = engine.context.configuration.maximumTTL.nanoseconds / 4_000_000
        let text = "\(distance.magnitude) ms \(distance < 0 ? "behind" : "ahead of") the median of the nodes"
        if isWrong(distance), distance.magnitude > UInt64(limit) {
            return .fail(assumption, text, "synchronise its clock; slew it, never step it")
        }
        return .pass(assumption, text + "; watched with every write")
    }

    private func sameConfiguration(_ snapshot: Snapshot) -> Diagnosis.Finding {
        switch snapshot.standing {
        case .refused(let refusal):
            switch refusal {
            case .otherMembership where snapshot.isSetConfirmed:
                return .fail(.sameConfiguration, snapshot.problem ?? "its record cannot be used", nil)
            case .otherMembership, .maximumTTL, .unreadableRecord, .updateIncomplete:
                let (reason, remedy) = refusal.text(nodeNames: engine.context.nodeNames)
                return .fail(.sameConfiguration, reason, remedy)
            default: break
            }
        case .membersDisagree, .enrolmentFailed:
            return .fail(.sameConfiguration, snapshot.problem ?? "its record cannot be used", nil)
        default: break
        }
        guard let record = snapshot.record else {
            return .unknown(
                .sameConfiguration,
                "it has no record yet",
                snapshot.isSetEnrolled
                    ? "nothing to do: the next client that asks for a lock enrols it"
                    : "`redlock init`, if none of the servers ever granted a lock; otherwise the first client that asks for a "
                        + "lock enrols it"
            )
        }
        let seconds = Double(record.maximumTTLMilliseconds) / 1_000
        return .pass(
            .sameConfiguration,
            "enrolled as \(record.node), one of \(record.members.count), for TTLs up to \(seconds) s"
        )
    }

    private func takesWrites(_ snapshot: Snapshot) -> Diagnosis.Finding {
        if snapshot.isReadOnly {
            return .unknown(.takesWrites, "this Redis user is read-only", "check with the user that takes locks")
        }
        guard let problem = snapshot.refusedWrite else {
            return .pass(.takesWrites, "it would carry out a write; none was made")
        }
        return .fail(.takesWrites, problem.reason, problem.remedy)
    }

    // MARK: Client

    /// What no node can break, and how it is kept.
    private static let clientFindings: [Diagnosis.Finding] = [
        .pass(
            .ownClock,
            "leases end by a clock that runs on in suspend; the nodes' clocks would show if it stood still"
        ),
        .unknown(
            .holderStops,
            "no lock can stop a paused holder; renewal and the loss deadline make it rare",
            "give the fencing token to the store, and let it refuse lower ones"
        ),
        .pass(.repliesMatch, "a connection with a late, surplus or unreadable reply is closed"),
        .pass(.givenUpCommands, "a release follows on the same connection, and later ones until the TTL is over"),
        .pass(.errorsAreDoubtful, "what an error leaves in doubt is released"),
        .pass(.unguessableTokens, "128 bits from the system, new for every attempt"),
    ]
}

extension Diagnosis.Finding {
    fileprivate static func pass(_ assumption: Assumption, _ reason: String) -> Self {
        Self(assumption: assumption, verdict: .pass, reason: reason, remedy: nil)
    }

    fileprivate static func fail(_ assumption: Assumption, _ reason: String, _ remedy: String?) -> Self {
        Self(assumption: assumption, verdict: .fail, reason: reason, remedy: remedy)
    }

    fileprivate static func unknown(_ assumption: Assumption, _ reason: String, _ remedy: String?) -> Self {
        Self(assumption: assumption, verdict: .unknown, reason: reason, remedy: remedy)
    }
}
