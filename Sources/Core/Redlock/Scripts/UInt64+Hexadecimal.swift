// SPDX-License-Identifier: Apache-2.0

extension UInt64 {
    /// Sixteen hexadecimal digits.
    var hexadecimalText: String {
        let digits: String = String(self, radix: 16)
        return digits.utf8.count == 16 ? digits : String(repeating: "0", count: 16 - digits.utf8.count) + digits
    }
}
