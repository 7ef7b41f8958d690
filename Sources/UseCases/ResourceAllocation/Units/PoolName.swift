// SPDX-License-Identifier: Apache-2.0

/// The names of pools, units, kinds and attributes: those stand in requests, in files and in the environment of commands.
package enum PoolName {
    private static let signs = Set("-_./+@".utf8)

    static func isValid(_ text: String) -> Bool {
        (1...100).contains(text.utf8.count) && text.utf8.allSatisfy(isPart)
    }

    static func isPart(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: signs.contains(byte)
        }
    }

    /// The name of an attribute in the environment of a command: `flash-size` is `FLASH_SIZE`.
    package static func variable(_ attribute: String) -> String {
        String(attribute.uppercased().map { $0.isLetter || $0.isNumber ? $0 : "_" })
    }

    /// - Parameter role: what the text is to name, with its article.
    static func validate(_ text: String, as role: String) throws(PoolError) {
        guard isValid(text) else {
            throw PoolError(
                .invalidArgument,
                "\"\(text)\" cannot name \(role): a name has 1 to 100 letters of A to Z, digits, and any of - _ . / + @"
            )
        }
    }
}
