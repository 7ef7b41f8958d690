// SPDX-License-Identifier: Apache-2.0

/// A parser that reads CSV one record at a time (RFC 4180, with any line ending).
struct CSVRecords {
    private static let quote: UInt8 = 34
    private static let lineFeed: UInt8 = 10
    private static let carriageReturn: UInt8 = 13
    private static let space: UInt8 = 32
    /// The number of columns that a spreadsheet can have.
    private static let maximumCellCount: Int = 16_384

    private let bytes: [UInt8]
    private let delimiter: UInt8
    private var position: Int = 0
    /// The number of the last record, as a spreadsheet shows it.
    private(set) var row: Int = 0
    /// Whether text follows a closing quote in the last record, so that its cells cannot be trusted.
    private(set) var isMalformed: Bool = false
    /// The number of delimiters inside the last record's multi-line cells.
    private(set) var quotedDelimiterCount: Int = 0

    static let quotingRule: String = "a quoted cell must end with a quote; double the quotes inside it"

    init(_ bytes: [UInt8], delimiter: UInt8) {
        self.bytes = bytes
        self.delimiter = delimiter
    }

    /// Returns the next record's cells without surrounding whitespace, or `nil` at the end of the input.
    mutating func next() throws(StockError) -> [String]? {
        guard position < bytes.count else { return nil }
        row += 1
        isMalformed = false
        quotedDelimiterCount = 0
        var cells: [String] = []
        repeat {
            guard cells.count < Self.maximumCellCount else {
                throw .invalid("row \(row) has more than \(Self.maximumCellCount) columns")
            }
            cells.append(try cell())
        } while skip(delimiter)
        _ = skip(Self.carriageReturn)
        _ = skip(Self.lineFeed)
        return cells
    }

    private var isAtEndOfCell: Bool {
        position == bytes.count || bytes[position] == delimiter || bytes[position] == Self.lineFeed
            || bytes[position] == Self.carriageReturn
    }

    private mutating func skip(_ byte: UInt8) -> Bool {
        guard position < bytes.count, bytes[position] == byte else { return false }
        position += 1
        return true
    }

    private mutating func cell() throws(StockError) -> String {
        while skip(Self.space) {}
        guard skip(Self.quote) else {
            let start: Int = position
            while !isAtEndOfCell { position += 1 }
            return Self.trimmed(bytes[start..<position])
        }
        var content: ArraySlice<UInt8> = []
        while let end = bytes[position...].firstIndex(of: Self.quote) {
            content += bytes[position..<end]
            position = end + 1
            guard skip(Self.quote) else {
                while skip(Self.space) {}
                while !isAtEndOfCell {
                    position += 1
                    isMalformed = true
                }
                if content.contains(Self.lineFeed) || content.contains(Self.carriageReturn) {
                    quotedDelimiterCount += content.count { $0 == delimiter }
                }
                return Self.trimmed(content)
            }
            content.append(Self.quote)
        }
        throw .invalid("row \(row): \(Self.quotingRule)")
    }

    private static func trimmed(_ bytes: ArraySlice<UInt8>) -> String {
        var text: String = String(decoding: bytes, as: UTF8.self)
        if 33..<127 ~= bytes.first ?? 33, 33..<127 ~= bytes.last ?? 33 { return text }
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text.drop(while: \.isWhitespace))
    }
}
