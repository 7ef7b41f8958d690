// SPDX-License-Identifier: Apache-2.0

/// Names and values as a query or a form has them; see https://url.spec.whatwg.org/#application/x-www-form-urlencoded.
struct FormFields: Sendable {
    private(set) var pairs: [(name: String, value: String)]

    /// Without those that have no value.
    init(_ pairs: KeyValuePairs<String, String?>) {
        self.pairs = pairs.compactMap { name, value in value.map { (name, $0) } }
    }

    init(query: String) {
        pairs = query.utf8.split(separator: UInt8(ascii: "&")).map { pair in
            let name = pair.prefix { $0 != UInt8(ascii: "=") }
            return (Self.decoded(Array(name)), Self.decoded(Array(pair.dropFirst(name.count + 1))))
        }
    }

    subscript(name: String) -> String? { pairs.first { $0.name == name }?.value }

    var query: String { pairs.map { "\($0.name)=\(Self.encoded($0.value))" }.joined(separator: "&") }

    private static func encoded(_ text: String) -> String {
        text.utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isASCII && (character.isLetter || character.isNumber || "-._".contains(character))
            return isPlain ? String(character) : (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }
        .joined()
    }

    private static func decoded(_ bytes: [UInt8]) -> String {
        var (rest, result) = (bytes[...], [UInt8]())
        while let byte = rest.popFirst() {
            let digits = rest.prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
            if byte == UInt8(ascii: "%"), digits.count == 2 {
                result.append(UInt8(digits[0] * 16 + digits[1]))
                rest = rest.dropFirst(2)
            } else {
                result.append(byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
            }
        }
        return String(decoding: result, as: UTF8.self)
    }
}
