// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedlockSimulation
import RedlockTesting

@testable import Redlock

/// Steps at random, of a kind that often meet in the same keys.
struct RandomSteps {
    var random: SeededRandom
    /// The record that was written last.
    private var record = ""
    /// The latest acquisitions, to which later steps often return; otherwise few would meet a lock that is held.
    private var attempts: [Acquire] = []

    static let recordIDs = [0x89ab_cdef_0123_4567, 0x1234_5678_9012_3456].map { RecordID(bits: $0) }

    /// The buckets of the names, and of their first slots.
    private static let buckets = ["a", "b", "c"].flatMap { name in
        (0..<3).map { "\(LockKind.slot($0, of: ResourceName(name)).bucket)" }
    }
    static let lookAtBuckets = ["HMGET", "tokens", TokenBuckets.floorField, TokenBuckets.timeField] + buckets

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
    }

    // MARK: Material

    private mutating func one<Element>(of elements: Element...) -> Element {
        elements[Int.random(in: elements.indices, using: &random)]
    }

    private mutating func chance(_ percent: Int) -> Bool {
        Int.random(in: 0..<100, using: &random) < percent
    }

    private mutating func earlierAttempt() -> Acquire? {
        chance(60) ? attempts.suffix(2).randomElement(using: &random) : nil
    }

    private mutating func resource() -> String { one(of: "a", "b", "c") }

    private mutating func ownerToken() -> OwnerToken {
        guard let token = OwnerToken(secretText: one(of: "0123:first", "0123:second", "4567:third", "7")) else {
            preconditionFailure("a token that is none")
        }
        return token
    }

    private mutating func ttlMilliseconds() -> Int64 {
        chance(90)
            ? one(of: 1, 5, 100, 10_000, 30_000)
            : one(of: 0, -1, -5, 1 << 52, 1 << 62, .max, .min, .max - 1_700_000_000_000)
    }

    private mutating func counter(around microseconds: Int64) -> Int64 {
        if chance(60) { return microseconds + Int64.random(in: -20...20, using: &random) }
        return one(
            of: 0,
            1,
            5,
            1000,
            -5,
            1 << 53,
            (1 << 53) + 1,
            9_007_199_253_692_416,
            9_007_199_253_692_415,
            .max,
            .min
        )
    }

    private mutating func field() -> String {
        chance(40) ? TokenBuckets.floorField : Self.buckets[Int.random(in: Self.buckets.indices, using: &random)]
    }

    private mutating func garbage() -> String {
        one(
            of: "abc",
            "007",
            " 1",
            "1 ",
            "1e3",
            "",
            "-0",
            "0",
            "-5",
            "12.7",
            "0x10",
            "0x",
            "+5",
            "inf",
            "nan",
            "1e400",
            "9007199253692415",
            "9007199253692416",
            "9007199254740992",
            "9007199254740993",
            "9223372036854775807",
            "9223372036854775806",
            "-9223372036854775808",
            "9223372036854775808",
            "2e15",
            "-1e3",
            "\t8\n",
            "1,5"
        )
    }

    private mutating func recordText(at microseconds: Int64) -> String {
        let id = "\(one(of: Self.recordIDs[0], Self.recordIDs[0], Self.recordIDs[1]))"
        if chance(75) {
            let enrolled = microseconds - one(of: 0, 1, 1_000_000, 100_000_000, -50_000_000)
            return "\(id) \(enrolled) reason=new"
        }
        return one(
            of: "",
            "abc",
            id,
            id + " ",
            id + " 5",
            id.uppercased() + " 1800000000000000",
            id + " 000000000001.500 x",
            id + " nan              x",
            id + "  1800000000000000 x",
            id + " 18000000000000x0 x",
            id + " inf",
            id + " 0x00000000000010 x",
            id + " 9999999999999999 x"
        )
    }

    // MARK: Steps

    /// What clients send.
    mutating func clientStep(at microseconds: Int64) throws -> Step {
        let isWhole = chance(70)
        switch Int.random(in: 0..<100, using: &random) {
        case 0..<35:
            let recordID = chance(85) ? Self.recordIDs[0] : one(of: Self.recordIDs[1], RecordID(bits: 0))
            let command = acquisition(of: earlierAttempt()?.keys ?? Driven.keys(lock()), at: microseconds)
            if case .acquire(let attempt) = command { attempts.append(attempt) }
            return try .command(command, isWhole: isWhole, recordID: recordID)
        case 35..<41:
            return try .command(
                batch(at: microseconds),
                isWhole: isWhole,
                recordID: chance(90) ? Self.recordIDs[0] : Self.recordIDs[1]
            )
        case 41..<80: return try .command(stepOfHolder(at: microseconds), isWhole: isWhole)
        case 80..<83: return try .command(bucketStep(at: microseconds), isWhole: isWhole)
        case 83..<86: return try recordStep(isWhole: isWhole, at: microseconds)
        case 86..<90: return try .command(acquisition(of: plainKeys(), at: microseconds))
        default:
            let keys = Driven.keys(resource())
            return try plainStep(one(of: keys[.lock], "tokens", "node", "none"))
        }
    }

    /// Its names may repeat.
    mutating func batch(at microseconds: Int64) -> NodeCommand {
        let locks = (0..<one(of: 2, 2, 3)).map { _ in Driven.keys(.exclusive(ResourceName(resource()))) }
        guard chance(50), case .acquire(var first) = acquisition(of: locks[0], at: microseconds) else {
            let turn = turnMilliseconds()
            let isPlain = locks.first?.lock == locks.last?.lock && locks.count == 3
            let released = isPlain ? locks.map(Self.plain) : locks
            return .releaseBatch(
                Batch(
                    released.map {
                        Release(keys: $0, ownerToken: ownerToken(), turnMilliseconds: turn, preferredWaiter: nil)
                    }
                )
            )
        }
        first.queueOptions = nil
        return .acquireBatch(
            Batch(
                locks.map { keys in
                    (first.keys, first.ownerToken) = (keys, ownerToken())
                    return first
                }
            )
        )
    }

    /// What a holder sends, a client that believes it is one, or a waiter.
    private mutating func stepOfHolder(at microseconds: Int64) -> NodeCommand {
        let attempt = earlierAttempt()
        let keys = attempt?.keys ?? Driven.keys(lock())
        let (token, ttl) = (attempt?.ownerToken ?? ownerToken(), ttlMilliseconds())
        // The same, or the one key of the compatible profile.
        let anyKeys = chance(80) ? keys : plainKeys()
        let (counter, life) = (counter(around: microseconds), ttlMilliseconds())
        switch Int.random(in: 0..<96, using: &random) {
        case 0..<11:
            let heir = chance(30) ? member() : nil
            return .release(
                Release(keys: anyKeys, ownerToken: token, turnMilliseconds: turnMilliseconds(), preferredWaiter: heir)
            )
        case 11..<12: return .removeForeign(keys.part(0))
        case 12..<15:
            let names = Driven.keys(.several(one(of: ["a", "b"], ["b", "c"]).map { ResourceName($0) }))
            let ticket = one(of: 1, ticket(around: microseconds))
            return .reserve(
                Reserve(keys: names, ticket: ticket, ttlMilliseconds: one(of: 0, 0, ttl), turnMilliseconds: 50)
            )
        case 15..<34: return queueStep(keys.part(0), at: microseconds)
        case 34..<49: return .extend(Extend(keys: anyKeys, ownerToken: token, ttlMilliseconds: ttl))
        case 49..<60:
            let note = chance(30) ? life : nil
            return .raise(Raise(keys: keys, ownerToken: token, blockEnd: counter, holderTokenTTLMilliseconds: note))
        case 60..<73: return .repair(Repair(keys: keys, ownerToken: token, ttlMilliseconds: ttl, blockEnd: counter))
        case 73..<84: return .read(anyKeys.part(0))
        case 84..<87: return bucketStep(at: microseconds)
        case 87..<90:
            return .park(
                Park(
                    keys: keys.part(0),
                    member: member(),
                    turnMilliseconds: turnMilliseconds(),
                    forcesWakeUp: chance(30)
                )
            )
        default: return .keep(Keep(keys: anyKeys, ownerToken: token, ttlMilliseconds: life))
        }
    }

    /// What a restoration or an operator sends.
    private mutating func bucketStep(at microseconds: Int64) -> NodeCommand {
        guard chance(75) else {
            let first = one(of: ReadBuckets.floor, ReadBuckets.floor, 2_000)
            return .readBuckets(
                ReadBuckets(key: "tokens", minimumLeadMicroseconds: one(of: 0, 1_000), firstBucket: first)
            )
        }
        let raised = chance(40) ? [(field(), counter(around: microseconds))] : []
        return .raiseBuckets(RaiseBuckets(key: "tokens", fields: raised + [(TokenBuckets.floorField, 1)]))
    }

    private mutating func lock() -> LockKind {
        let name = ResourceName(resource())
        switch Int.random(in: 0..<100, using: &random) {
        case 0..<20: return .shared(name)
        case 20..<35: return .several(one(of: ["a", "b"], ["a", "b", "c"], ["b", "c"]).map { ResourceName($0) })
        case 35..<55: return .slot(name, count: one(of: 2, 2, 2, 2, 1, 3, 12), number: one(of: 0, 0, 1))
        default: return .exclusive(name)
        }
    }

    /// A lock of the compatible profile whose name is the key of a lock of the standard profile.
    private mutating func plainKeys() -> LockKeys {
        Self.plain(Driven.keys(resource()))
    }

    /// What the compatible profile has for the same key.
    private static func plain(_ keys: LockKeys) -> LockKeys {
        LockProfile.compatible.keys(of: .exclusive(ResourceName(keys[.lock])))
    }

    private mutating func acquisition(of keys: LockKeys, at microseconds: Int64) -> NodeCommand {
        let distance: Int64 = one(of: 0, 1, -1, 1_000, 7_500_000, -7_500_000, 7_500_001, 86_400_000_000)
        let turn = Acquire.QueueOptions(
            member: member(),
            ticket: ticket(around: microseconds),
            isFair: chance(70),
            turnMilliseconds: turnMilliseconds()
        )
        return .acquire(
            Acquire(
                keys: keys,
                ownerToken: ownerToken(),
                ttlMilliseconds: ttlMilliseconds(),
                recordIDs: Self.recordIDs,
                proposal: TokenBuckets.Proposal(
                    microseconds: chance(5) ? 1 << 53 : microseconds + distance,
                    toleranceMicroseconds: 7_500_000
                ),
                tokenCount: one(of: TokenBuckets.tokensPerGrant, TokenBuckets.tokensPerGrant, 1, 64, 256),
                queueOptions: keys.lock.hasSingleHolder && chance(70) ? nil : turn,
                firstSlot: one(of: 0, 0, 0, 1, 2)
            )
        )
    }

    /// Of the clients that wait, the second hears what is published to it; the others are gone.
    private mutating func member() -> QueueMember {
        let client = ClientIdentifier(bits: 0x1111_1111_1111_1111 * one(of: 1, 2, 2, 3))
        let name = ResourceName("a")
        let lock: LockKind = one(of: .exclusive(name), .exclusive(name), .shared(name), .several([name, name]))
        return QueueMember(client: client, waitingFor: lock, number: 7)
    }

    private mutating func ticket(around microseconds: Int64) -> Int64 {
        chance(80) ? microseconds + one(of: 0, 1, -1, 1_000) : one(of: 0, -1, 5, 1 << 53)
    }

    private mutating func turnMilliseconds() -> Int64 { one(of: 1, 50, 50, 10_000) }

    private mutating func queueStep(_ keys: LockKeys, at microseconds: Int64) -> NodeCommand {
        if chance(30) {
            return .leaveQueue(LeaveQueue(keys: keys, member: member(), turnMilliseconds: turnMilliseconds()))
        }
        return .enqueue(
            Enqueue(
                keys: keys,
                member: member(),
                ticket: ticket(around: microseconds),
                ttlMilliseconds: ttlMilliseconds(),
                enqueuesIfFree: chance(40)
            )
        )
    }

    private mutating func recordStep(isWhole: Bool, at microseconds: Int64) throws -> Step {
        let expected = one(of: "", record, record, "another")
        if chance(50) {
            let command = Enrol(
                recordKey: "node",
                expected: expected,
                textBeforeTime: "\(Self.recordIDs[0])",
                textAfterTime: "reason=new"
            )
            return try .command(.enrol(command), isWhole: isWhole)
        }
        record = recordText(at: microseconds)
        let command = ReplaceRecord(recordKey: "node", expected: expected, new: record)
        return try .command(.replaceRecord(command), isWhole: isWhole)
    }

    private mutating func plainStep(_ key: String) throws -> Step {
        let marker = "return '\(one(of: Self.recordIDs[0], Self.recordIDs[1]))'"
        switch Int.random(in: 0..<10, using: &random) {
        case 0: return try .command(.time)
        case 1: return try .plain("GET", key)
        case 2: return try .plain("SET", "probe", "1", "PX", "1000")
        case 3: return try .plain("SCAN", "0", "MATCH", "lock\\:*", "COUNT", "500")
        case 4:
            return try one(of: true, false) ? .plain("PING") : .plain("SCRIPT", "EXISTS", Self.digests[marker] ?? "")
        case 5:
            return try .plain("CONFIG", "GET", one(of: "*appendfsync*", "no-such-setting"))
        case 6: return try .plain("SCRIPT", "LOAD", marker)
        case 7: return try .plain("EVALSHA", Self.digests[marker] ?? "", "0")
        case 8:
            return try .plain(
                "SCRIPT",
                "LOAD",
                one(of: Script.preloaded[0], Script.preloaded[4], Script.compatible[2]).text
            )
        default: return try .plain("INFO", "commandstats")
        }
    }

    /// By the scripts that servers are known by.
    private static let digests = [
        "return '89abcdef01234567'": "0e42b0fb8ecd4327d08c6774bb706d0d0d5a0dca",
        "return '1234567890123456'": "c14194b1bcfe59493a294d8ce21f57bb660569ec",
    ]

    /// What operators and other programs do.
    mutating func outsideStep(at microseconds: Int64) throws -> Step {
        let name = resource()
        let queue = one(of: "queue:\(name)", "queue-expiry:\(name)", "turn:\(name)", "readers:\(name)")
        let slot = one(
            of: "slots:\(name)",
            "slots:\(name)",
            "slot:000:\(name)",
            "slot:001:\(name)"
        )
        let key = one(of: "lock:\(name)", "lock:\(name)", "token:\(name)", "tokens", "node", queue, slot)
        switch Int.random(in: 0..<100, using: &random) {
        case 0..<40:
            record = recordText(at: microseconds)
            return try .plain("SET", "node", record)
        case 40..<60:
            return try chance(50) ? .plain("SET", key, garbage()) : .plain("SET", key, garbage(), "PX", "5000")
        case 60..<70:
            return try .plain("HSET", "tokens", field(), chance(70) ? "\(counter(around: microseconds))" : garbage())
        // A lock that never ends.
        case 70..<75: return try .plain("SET", "lock:\(name)", ownerToken().secretText)
        case 75..<81:
            return try .outside(["DEL", key], one(of: ["RPUSH", key, "x"], ["SADD", key, "x"])) {
                $0.putCollection(at: key)
            }
        case 81..<92: return try .outside(["DEL", key]) { $0.evict(key) }
        case 92..<97: return try .outside(["SCRIPT", "FLUSH"]) { $0.flushScripts() }
        default: return try .outside(["FLUSHALL"]) { $0.flushAll() }
        }
    }

    mutating func step(at microseconds: Int64) throws -> Step {
        try chance(85) ? clientStep(at: microseconds) : outsideStep(at: microseconds)
    }

    /// By how much the clock moves before the next steps, in microseconds.
    mutating func clockMove() -> Int64 {
        switch Int.random(in: 0..<20, using: &random) {
        case 0..<9: 0
        case 9..<11: Int64.random(in: 1...999, using: &random)
        case 11..<14: 1_000 * Int64.random(in: 1...6, using: &random)
        case 14..<17: 1_000 * Int64.random(in: 1...12_000, using: &random)
        case 17: 1_000_000 * Int64.random(in: 1...60, using: &random)
        case 18: -1_000 * Int64.random(in: 1...15_000, using: &random)
        default: one(of: 8, -8) * 86_400_000_000
        }
    }
}
