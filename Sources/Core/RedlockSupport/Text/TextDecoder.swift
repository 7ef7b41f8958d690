// SPDX-License-Identifier: Apache-2.0

/// Handles the byte order marks that editors and spreadsheets write.
package enum TextDecoder {
    private static let mark: [UInt8] = [0xEF, 0xBB, 0xBF]
    private static let markOfUTF32: [UInt8] = [0xFF, 0xFE, 0, 0]

    /// Removes a byte order mark, and converts the UTF-16 that one announces.
    ///
    /// Invalid UTF-16 becomes invalid UTF-8, so that the reader can name the line.
    package static func utf8(_ bytes: [UInt8]) -> [UInt8] {
        guard let high = [[0xFE, 0xFF], [0xFF, 0xFE]].firstIndex(where: { bytes.starts(with: $0 as [UInt8]) }),
            !bytes.starts(with: markOfUTF32)
        else {
            var rest: ArraySlice<UInt8> = bytes[...]
            while rest.starts(with: mark) { rest = rest.dropFirst(mark.count) }
            return Array(rest)
        }
        var units = stride(from: 2, to: bytes.count - 1, by: 2).lazy.map {
            UInt16(bytes[$0 + high]) << 8 | UInt16(bytes[$0 + 1 - high])
        }.makeIterator()
        var text: [UInt8] = []
        var decoder = UTF16()
        while true {
            switch decoder.decode(&units) {
            case .scalarValue("\u{FEFF}") where text.isEmpty: continue
            case .scalarValue(let scalar): UTF8.encode(scalar) { text.append($0) }
            case .error: text.append(0xFF)
            // On a line of its own as well, in case the last one is a comment.
            case .emptyInput: return endsCleanly(bytes) ? text : text + [0xFF, 10, 0xFF]
            }
        }
    }

    /// False if UTF-16 is truncated, or has a line of ASCII appended, which would decode as other characters.
    private static func endsCleanly(_ bytes: [UInt8]) -> Bool {
        guard bytes.last == 10 else { return bytes.count.isMultiple(of: 2) }
        return !bytes.reversed().drop { $0 == 10 || $0 == 13 }.prefix(7).allSatisfy {
            $0 == 9 || (32..<127).contains($0)
        }
    }

    package static func removingMark(from text: String) -> String {
        String(decoding: utf8(Array(text.utf8)), as: UTF8.self)
    }
}
