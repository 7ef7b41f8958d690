// SPDX-License-Identifier: Apache-2.0

extension UInt64 {
    /// Sixteen hexadecimal digits.
    var hexadecimalText: String {
        var digits: [UInt8] = []
        writeHexadecimalDigits { digits.append($0) }
        return String(decoding: digits, as: UTF8.self)
    }

    /// The same without a string: `String(_:radix:)` for each owner token would add over 5 % to a lock cycle.
    @inline(__always)
    func writeHexadecimalDigits(_ write: (UInt8) -> Void) {
        for place in 0..<16 {
            let digit: UInt8 = UInt8(truncatingIfNeeded: self &>> UInt64(60 &- 4 &* place)) & 15
            write(digit &+ (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10))
        }
    }
}
