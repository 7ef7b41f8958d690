// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import FoundationSubset
import Redlock

/// What tells a saga from all others: a UUID of version 7 (RFC 9562), which begins with the time when it was made.
///
/// It is the key of idempotency. Make it once, keep it with the order, and use it for each attempt to start the saga. By its time,
/// the log and the barriers refuse a saga that they may have forgotten. Never use one ID in two logs: barriers would see a repeat.
public struct SagaID: Hashable, Sendable, LosslessStringConvertible {
    /// Not a `UInt128`: on x86-64, Swift 6.3 corrupts the stack when it passes several of those to an async closure.
    private let high: UInt64
    private let low: UInt64
    private var bits: UInt128 { UInt128(high) << 64 | UInt128(low) }
    /// The 36 characters of the UUID, in lower case.
    ///
    /// These texts are in the order of their times.
    public let description: String

    /// A new ID, of this moment.
    public init() {
        self.init(at: UnixTime(Date()), randomBits: .random(in: 0...(.max)))
    }

    /// Reads the text of a UUID; nil if it is none, or not of version 7.
    public init?(_ description: String) {
        let groups = description.utf8.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        guard groups.map(\.count) == [8, 4, 4, 4, 12], !description.hasPrefix("+"),
            let bits = UInt128(String(decoding: Array(groups.joined()), as: UTF8.self), radix: 16),
            bits & Self.fixedPlaces == Self.versionAndVariant
        else { return nil }
        (high, low) = (UInt64(bits >> 64), UInt64(truncatingIfNeeded: bits))
        self.description = description.lowercased()
    }

    package init(at time: UnixTime, randomBits: UInt128) {
        let chance = randomBits & (1 << 80 - 1) & ~Self.fixedPlaces
        let bits: UInt128 = UInt128(clamping: time.milliseconds) << 80 | Self.versionAndVariant | chance
        (high, low) = (UInt64(bits >> 64), UInt64(truncatingIfNeeded: bits))
        description = withUnsafeBytes(of: bits.bigEndian) { UUID(uuid: $0.loadUnaligned(as: uuid_t.self)) }
            .uuidString.lowercased()
    }

    /// The ID that is lower than all others of that time.
    static func first(at time: UnixTime) -> SagaID { SagaID(at: time, randomBits: 0) }

    /// When it was made, by the clock of the process that made it.
    public var created: Date { time.date }

    var time: UnixTime { UnixTime(milliseconds: Int64(bits >> 80)) }

    /// The number of its shard, from 0.
    func shardNumber(of count: Int) -> Int { Int(UInt32(truncatingIfNeeded: bits)) % count }

    private static let fixedPlaces: UInt128 = 0xF << 76 | 0b11 << 62
    private static let versionAndVariant: UInt128 = 7 << 76 | 0b10 << 62
}

extension SagaID: Comparable {
    /// Whether the first ID was made earlier; within one millisecond, the order means nothing.
    public static func < (one: SagaID, other: SagaID) -> Bool { one.bits < other.bits }
}

extension SagaID: Codable {
    /// Reads the text.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let id = SagaID(try container.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "not a UUID of version 7")
        }
        self = id
    }

    /// Writes the text.
    public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}

extension SagaID: SQLConvertible {
    /// The text.
    public var sqlValue: SQLValue { .text(description) }

    /// Reads the text.
    public init?(_ value: SQLValue) {
        guard case .text(let text) = value else { return nil }
        self.init(text)
    }
}
