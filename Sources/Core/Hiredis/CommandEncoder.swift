// SPDX-License-Identifier: Apache-2.0

/// Why a command could not be encoded.
///
/// The encoder stays usable.
package enum CommandEncodingError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The command has this many bytes, more than ``CommandEncoder/maximumCommandBytes``.
    case tooLarge(byteCount: Int)

    /// What happened, safe to log.
    package var description: String {
        switch self {
        case .tooLarge(let byteCount):
            "a command of \(byteCount) bytes is larger than the \(CommandEncoder.maximumCommandBytes) that are allowed"
        }
    }
}

/// Encodes commands for a Redis server, one after the other, in storage that it uses again and again.
///
/// Arguments are counted bytes, so any byte may be part of them: line ends, NUL and percent signs mean nothing. What comes
/// out is what `redisFormatSdsCommandArgv` of hiredis makes; that needs several times the instructions, as it copies every
/// argument twice and formats each length as text with the general means for that.
///
/// ```swift
/// var encoder = CommandEncoder()
/// encoder.begin()
/// encoder.append("GET")
/// encoder.append(name)
/// try encoder.withEncoded { bytes in connection.write(bytes) }
/// ```
package struct CommandEncoder: ~Copyable {
    /// The most bytes that one command may have: what a Redis server takes of arguments by default.
    package static let maximumCommandBytes = 512 * 1024 * 1024

    /// Room for the number of arguments, which is known last and stands first.
    private static let headerCapacity = lengthCapacity
    /// A sign of the protocol, the longest number there is, and a line end.
    private static let lengthCapacity = 1 + 19 + 2

    /// The arguments as a server expects them, behind room for their number.
    private var bytes = Scratch()
    private var argumentCount = 0
    /// Where the blank ends that is filled in for each server; nil if the command has none.
    private var blankEnd: Int?

    /// Creates an encoder without arguments.
    package init() {
        begin()
    }

    /// Forgets the arguments of the command before.
    package mutating func begin() {
        bytes.removeAll(butFor: CommandEncoder.headerCapacity)
        argumentCount = 0
        blankEnd = nil
    }

    /// Notes that the argument that was added last ends with a blank, which differs from server to server.
    package mutating func markBlank() {
        blankEnd = bytes.count - 2
    }

    /// Has `fill` write the blank, which has so many bytes; does nothing if the command has none.
    package mutating func fillBlank(byteCount: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
        guard let blankEnd else { return }
        fill(UnsafeMutableRawBufferPointer(rebasing: bytes.all[(blankEnd - byteCount)..<blankEnd]))
    }

    /// Adds an argument: the text as UTF-8.
    package mutating func append(_ argument: String) {
        beginArgument(byteCount: argument.utf8.count)
        bytes.append(argument)
        bytes.appendLineEnd()
    }

    /// Adds one argument that is made of several texts, as if they had been put together before.
    package mutating func append(_ first: String, _ second: String, _ third: String) {
        beginArgument(byteCount: first.utf8.count + second.utf8.count + third.utf8.count)
        bytes.append(first)
        bytes.append(second)
        bytes.append(third)
        bytes.appendLineEnd()
    }

    /// Adds one argument that is made of bytes and a text.
    package mutating func append(_ start: UnsafeRawBufferPointer, _ end: String) {
        beginArgument(byteCount: start.count + end.utf8.count)
        bytes.append(start)
        bytes.append(end)
        bytes.appendLineEnd()
    }

    /// Adds one argument that is made of four numbers and a text, with spaces between.
    package mutating func append(_ first: Int64, _ second: Int64, _ third: Int64, _ fourth: Int64, _ text: String) {
        let digitCount =
            first.decimalByteCount + second.decimalByteCount + third.decimalByteCount + fourth.decimalByteCount
        beginArgument(byteCount: digitCount + text.utf8.count + 4)
        bytes.append(decimal: first)
        bytes.append(UInt8(ascii: " "))
        bytes.append(decimal: second)
        bytes.append(UInt8(ascii: " "))
        bytes.append(decimal: third)
        bytes.append(UInt8(ascii: " "))
        bytes.append(decimal: fourth)
        bytes.append(UInt8(ascii: " "))
        bytes.append(text)
        bytes.appendLineEnd()
    }

    /// Adds one argument that is made of a number and two texts, with spaces between; the second text comes in two parts.
    package mutating func append(_ number: Int64, _ first: String, _ secondStart: String, _ secondEnd: String) {
        let secondByteCount = secondStart.utf8.count + secondEnd.utf8.count
        beginArgument(byteCount: number.decimalByteCount + first.utf8.count + secondByteCount + 2)
        bytes.append(decimal: number)
        bytes.append(UInt8(ascii: " "))
        bytes.append(first)
        bytes.append(UInt8(ascii: " "))
        bytes.append(secondStart)
        bytes.append(secondEnd)
        bytes.appendLineEnd()
    }

    /// Adds an argument.
    package mutating func append(_ argument: [UInt8]) {
        argument.withUnsafeBytes { append($0) }
    }

    /// Adds an argument; the bytes are copied.
    package mutating func append(_ argument: UnsafeRawBufferPointer) {
        beginArgument(byteCount: argument.count)
        bytes.append(argument)
        bytes.appendLineEnd()
    }

    /// Adds an argument: the number in decimal digits.
    package mutating func append(_ argument: Int64) {
        beginArgument(byteCount: argument.decimalByteCount)
        bytes.append(decimal: argument)
        bytes.appendLineEnd()
    }

    /// Notes that an argument of so many bytes follows, and makes room for it and its line end.
    @inline(__always)
    private mutating func beginArgument(byteCount: Int) {
        argumentCount &+= 1
        bytes.reserve(CommandEncoder.lengthCapacity + byteCount + 2)
        bytes.appendLength(byteCount, behind: UInt8(ascii: "$"))
    }

    /// Runs `body` on the command as a server expects it.
    ///
    /// The bytes are only valid inside `body`, which may change them. The arguments stay, so the command may be encoded
    /// again. A command without any argument is a programmer error.
    ///
    /// - Returns: what `body` returns.
    /// - Throws: ``CommandEncodingError``, and what `body` throws.
    package mutating func withEncoded<Result>(
        _ body: (UnsafeMutableRawBufferPointer) throws -> Result
    ) throws -> Result {
        precondition(argumentCount > 0, "a command needs at least its name")
        let headerCount = 1 + Int64(argumentCount).decimalByteCount + 2
        let start = CommandEncoder.headerCapacity - headerCount
        guard bytes.count - start <= CommandEncoder.maximumCommandBytes else {
            throw CommandEncodingError.tooLarge(byteCount: bytes.count - start)
        }
        bytes.overwrite(at: start) { header in
            header.appendLength(argumentCount, behind: UInt8(ascii: "*"))
        }
        return try body(UnsafeMutableRawBufferPointer(rebasing: bytes.all[start...]))
    }
}

extension Int64 {
    /// How many bytes the number has in decimal digits, with its sign.
    fileprivate var decimalByteCount: Int {
        var count = self < 0 ? 2 : 1
        // Ten to the power of 19, which is more than any magnitude, is no more than an unsigned number can be.
        var limit: UInt64 = 10
        while magnitude >= limit {
            limit &*= 10
            count &+= 1
        }
        return count
    }
}

/// Bytes that are gathered again and again in the same memory.
///
/// The caller reserves the room before it appends.
///
/// Not private: the compiler, optimising other modules, refers to the type and then does not find a private one.
struct Scratch: ~Copyable {
    private var start: UnsafeMutableRawPointer
    private(set) var count = 0
    private var capacity: Int

    /// What an idle scratch keeps at most: one huge command must not hold its memory for ever.
    private static let keptCapacity = 64 * 1024
    private static var lineEnd: UInt16 { (UInt16(UInt8(ascii: "\r")) << 8 | UInt16(UInt8(ascii: "\n"))).bigEndian }
    private static let initialCapacity = 512

    init() {
        capacity = Scratch.initialCapacity
        start = .allocate(byteCount: capacity, alignment: 1)
    }

    deinit {
        start.deallocate()
    }

    var all: UnsafeMutableRawBufferPointer { UnsafeMutableRawBufferPointer(start: start, count: count) }

    /// Forgets all bytes, but for so many at the front that are to be written later.
    mutating func removeAll(butFor headerCount: Int) {
        if capacity > Scratch.keptCapacity {
            count = 0
            move(toCapacity: Scratch.initialCapacity)
        }
        count = headerCount
    }

    /// Makes room for so many bytes more.
    mutating func reserve(_ byteCount: Int) {
        if byteCount > capacity - count { move(toCapacity: max(count + byteCount, 2 * capacity)) }
    }

    // The room is reserved, so that no count can overflow.

    @inline(__always)
    mutating func append(_ byte: UInt8) {
        start.storeBytes(of: byte, toByteOffset: count, as: UInt8.self)
        count &+= 1
    }

    @inline(__always)
    mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard let first = bytes.baseAddress else { return }
        (start + count).copyMemory(from: first, byteCount: bytes.count)
        count &+= bytes.count
    }

    @inline(__always)
    mutating func append(_ text: String) {
        guard !text.isEmpty else { return }
        let appended: Void? = text.utf8.withContiguousStorageIfAvailable { append(UnsafeRawBufferPointer($0)) }
        if appended == nil { append(Array(text.utf8)) }
    }

    /// For a text that is not stored as UTF-8.
    @inline(never)
    private mutating func append(_ bytes: [UInt8]) {
        bytes.withUnsafeBytes { append($0) }
    }

    /// Adds a sign of the protocol, a length and a line end.
    @inline(__always)
    mutating func appendLength(_ length: Int, behind sign: UInt8) {
        append(sign)
        // Nearly all of them have one digit or two.
        if length < 100 {
            let short = UInt8(truncatingIfNeeded: length)
            if short >= 10 { append(UInt8(ascii: "0") &+ short / 10) }
            append(UInt8(ascii: "0") &+ short % 10)
        } else {
            append(decimal: Int64(length))
        }
        appendLineEnd()
    }

    mutating func append(decimal number: Int64) {
        let (first, end) = (start + count, count &+ number.decimalByteCount)
        var (place, rest) = (start + end, number.magnitude)
        repeat {
            place -= 1
            place.storeBytes(of: UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: rest % 10), as: UInt8.self)
            rest /= 10
        } while rest > 0
        if number < 0 { first.storeBytes(of: UInt8(ascii: "-"), as: UInt8.self) }
        count = end
    }

    @inline(__always)
    mutating func appendLineEnd() {
        start.storeBytes(of: Scratch.lineEnd, toByteOffset: count, as: UInt16.self)
        count &+= 2
    }

    /// Writes over bytes that are there.
    mutating func overwrite(at offset: Int, _ write: (inout Scratch) -> Void) {
        let end = count
        count = offset
        write(&self)
        count = end
    }

    private mutating func move(toCapacity newCapacity: Int) {
        let newStart = UnsafeMutableRawPointer.allocate(byteCount: newCapacity, alignment: 1)
        newStart.copyMemory(from: start, byteCount: count)
        start.deallocate()
        start = newStart
        capacity = newCapacity
    }
}
