// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import FoundationSubset
import Redlock

/// The unique ID of a saga, a version 7 UUID (RFC 9562) that begins with its creation time.
///
/// It is the saga's idempotency key: create it once, store it, and use it for every attempt to start the saga. The log
/// and the barriers use its time to reject sagas that they may have purged. Never use one ID in two logs, because
/// barriers would see a repeat.
public struct SagaID: Hashable, Sendable, LosslessStringConvertible {
    /// The upper 64 bits of the UUID.
    ///
    /// The halves are stored separately because, on x86-64, Swift 6.3 corrupts the stack when it passes several
    /// `UInt128` values to an async closure.
    private let high: UInt64
    private let low: UInt64
    private var bits: UInt128 { UInt128(high) << 64 | UInt128(low) }
    /// The 36 lowercase characters of the UUID, which sort by creation time.
    public let description: String

    /// Creates a random ID with the current time.
    public init() {
        self.init(at: UnixTime(Date()))
    }

    /// Creates a random ID with the given time.
    package init(at time: UnixTime) { self.init(at: time, randomBits: .random(in: 0...(.max))) }

    /// Parses a UUID string, and returns nil unless it is a valid version 7 UUID.
    public init?(_ description: String) {
        let groups = description.utf8.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        guard groups.map(\.count) == [8, 4, 4, 4, 12], !description.hasPrefix("+"),
            let bits = UInt128(String(decoding: Array(groups.joined()), as: UTF8.self), radix: 16),
            bits & Self.versionAndVariantMask == Self.versionAndVariant
        else { return nil }
        high = UInt64(bits >> 64)
        low = UInt64(truncatingIfNeeded: bits)
        self.description = description.lowercased()
    }

    package init(at time: UnixTime, randomBits: UInt128) {
        let randomPart = randomBits & (1 << 80 - 1) & ~Self.versionAndVariantMask
        let bits: UInt128 = UInt128(clamping: time.milliseconds) << 80 | Self.versionAndVariant | randomPart
        high = UInt64(bits >> 64)
        low = UInt64(truncatingIfNeeded: bits)
        description = withUnsafeBytes(of: bits.bigEndian) { UUID(uuid: $0.loadUnaligned(as: uuid_t.self)) }
            .uuidString.lowercased()
    }

    /// Returns the lowest possible ID with the given time.
    static func first(at time: UnixTime) -> SagaID { SagaID(at: time, randomBits: 0) }

    /// The creation time, by the clock of the process that created the ID.
    public var created: Date { time.date }

    var time: UnixTime { UnixTime(milliseconds: Int64(bits >> 80)) }

    /// Returns the zero-based number of the saga's shard.
    func shardNumber(of count: Int) -> Int { Int(UInt32(truncatingIfNeeded: bits)) % count }

    private static let versionAndVariantMask: UInt128 = 0xF << 76 | 0b11 << 62
    private static let versionAndVariant: UInt128 = 7 << 76 | 0b10 << 62
}

extension SagaID: Comparable {
    /// Returns whether the first ID was created earlier; within one millisecond, the order is arbitrary.
    public static func < (one: SagaID, other: SagaID) -> Bool { one.bits < other.bits }
}

extension SagaID: Codable {
    /// Decodes an ID from its UUID string.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let id = SagaID(try container.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "not a UUID of version 7")
        }
        self = id
    }

    /// Encodes the ID as its UUID string.
    public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}

extension SagaID: SQLConvertible {
    /// The UUID string as an SQL text value.
    public var sqlValue: SQLValue { .text(description) }

    /// Creates an ID from an SQL text value, or returns nil if it is not a version 7 UUID.
    public init?(_ value: SQLValue) {
        guard case .text(let text) = value else { return nil }
        self.init(text)
    }
}
