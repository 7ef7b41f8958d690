// SPDX-License-Identifier: Apache-2.0

/// What a file of the time zone database says: the format TZif, versions 1 to 4 (RFC 9636).
struct TimeZoneFile {
    /// Why a file cannot be used.
    enum Defect: Error {
        /// It is no such file, or not whole.
        case damaged
        /// Its times count leap seconds, as the files in the folder `right` do; those of Unix do not.
        case countsLeapSeconds
    }

    /// Seconds east of UTC before the first transition.
    let firstOffset: Int

    /// The instants at which another offset begins, in order.
    let transitions: [OffsetPeriod]

    /// What holds from the last transition on; nil if the file does not say.
    let footer: TimeZoneFooter?

    /// Reads the bytes of a file.
    ///
    /// Versions after 4 are read like it: they may only add to it.
    init(_ bytes: [UInt8]) throws(Defect) {
        var block = try DataBlock(bytes, at: 0, bytesInTime: 4)
        guard block.version != 0 else {
            (firstOffset, transitions, footer) = (try block.offset(ofType: 0), try block.transitions(), nil)
            return
        }
        // The first block is there for programs that read version 1 only.
        block = try DataBlock(bytes, at: block.end, bytesInTime: 8)
        firstOffset = try block.offset(ofType: 0)
        transitions = try block.transitions()

        let newline = UInt8(ascii: "\n")
        let rest = bytes[block.end...]
        guard rest.first == newline, let end = rest.dropFirst().firstIndex(of: newline) else { throw .damaged }
        let text = rest[..<end].dropFirst()
        footer = text.isEmpty ? nil : TimeZoneFooter(text)
        guard text.isEmpty || footer != nil else { throw .damaged }
    }
}

/// A header and the data behind it, all of which is inside of the file.
private struct DataBlock {
    let version: UInt8
    let end: Int

    private let bytes: [UInt8]
    private let bytesInTime: Int
    private let transitionCount: Int
    private let typeCount: Int
    private let transitionTimes: Int
    private let transitionTypes: Int
    private let types: Int

    init(_ bytes: [UInt8], at start: Int, bytesInTime: Int) throws(TimeZoneFile.Defect) {
        let data = start + 44
        guard data <= bytes.count, bytes[start..<start + 4].elementsEqual("TZif".utf8) else { throw .damaged }
        func count(_ index: Int) -> Int { Int(Self.integer(in: bytes, at: start + 20 + index * 4, size: 4)) }
        let (universalTimeFlags, standardTimeFlags, leapSeconds) = (count(0), count(1), count(2))
        let abbreviationBytes = count(5)

        self.bytes = bytes
        self.bytesInTime = bytesInTime
        version = bytes[start + 4]
        transitionCount = count(3)
        typeCount = count(4)
        transitionTimes = data
        transitionTypes = transitionTimes + transitionCount * bytesInTime
        types = transitionTypes + transitionCount
        end =
            types + typeCount * 6 + abbreviationBytes + leapSeconds * (bytesInTime + 4) + standardTimeFlags
            + universalTimeFlags
        guard end <= bytes.count else { throw .damaged }
        guard leapSeconds == 0 else { throw .countsLeapSeconds }
    }

    func transitions() throws(TimeZoneFile.Defect) -> [OffsetPeriod] {
        var transitions: [OffsetPeriod] = []
        transitions.reserveCapacity(transitionCount)
        for index in 0..<transitionCount {
            let time = Self.integer(in: bytes, at: transitionTimes + index * bytesInTime, size: bytesInTime)
            let start = bytesInTime == 4 ? Int64(Int32(truncatingIfNeeded: time)) : Int64(bitPattern: time)
            guard transitions.last.map({ $0.start < start }) ?? true else { throw .damaged }
            let offset = try offset(ofType: Int(bytes[transitionTypes + index]))
            transitions.append(OffsetPeriod(start: start, offset: offset))
        }
        return transitions
    }

    func offset(ofType type: Int) throws(TimeZoneFile.Defect) -> Int {
        guard type < typeCount else { throw .damaged }
        let offset = Int(Int32(truncatingIfNeeded: Self.integer(in: bytes, at: types + type * 6, size: 4)))
        guard OffsetPeriod.possibleOffsets.contains(offset) else { throw .damaged }
        return offset
    }

    /// A number whose highest byte comes first.
    private static func integer(in bytes: [UInt8], at position: Int, size: Int) -> UInt64 {
        bytes[position..<position + size].reduce(0) { $0 << 8 | UInt64($1) }
    }
}
