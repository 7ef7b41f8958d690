// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Finds positions in a JSON file for error messages, which `JSONDecoder` does not report.
struct JSONSource {
    private static let punctuation: [UInt8] = Array("{}[]:,".utf8)
    private static let quote: UInt8 = UInt8(ascii: "\"")
    private static let newline: UInt8 = UInt8(ascii: "\n")

    let path: String
    let data: Data

    /// The path and the line of a key.
    func location(ofKey key: String) -> String {
        let (all, quoted) = (tokens, Array("\"\(key)\"".utf8))
        return location(
            of: zip(all, all.dropFirst()).first { $0.elementsEqual(quoted) && $1.first == UInt8(ascii: ":") }?.0
        )
    }

    /// The path and the line of the first token that the grammar does not allow, or of the end.
    var syntaxErrorLocation: String {
        let all: [Data] = tokens
        // Besides punctuation, `k` stands for a key and `v` for a scalar.
        var expected: String = "{[v"
        var closers: [Character] = []
        for token in all {
            let first: UInt8 = token[token.startIndex]
            let kind: Character =
                Self.punctuation.contains(first)
                ? Character(UnicodeScalar(first)) : first == Self.quote && expected.first == "k" ? "k" : "v"
            guard expected.contains(kind),
                !kind.isLetter || (try? JSONDecoder().decode(JSONValue.self, from: Data(token))) != nil
            else { return location(of: token) }
            if kind == "{" || kind == "[" {
                closers.append(kind == "{" ? "}" : "]")
            } else if kind == closers.last {
                closers.removeLast()
            }
            switch kind {
            case "{", "[", ",": expected = closers.last == "}" ? "k}" : "{[v]"
            case "k": expected = ":"
            case ":": expected = "{[v"
            default: expected = closers.last.map { ",\($0)" } ?? ""
            }
        }
        return location(of: all.last)
    }

    private var tokens: [Data] {
        var tokens: [Data] = []
        var end: Int = 0
        while let start = data[end...].firstIndex(where: { $0 > 0x20 }) {
            end = start + 1
            if data[start] == Self.quote {
                while end < data.count, data[end] != Self.quote, data[end] != Self.newline {
                    end += data[end] == UInt8(ascii: "\\") ? 2 : 1
                }
                end = min(end + 1, data.count)
            } else if !Self.punctuation.contains(data[start]) {
                end = data[end...].firstIndex { $0 <= 0x20 || Self.punctuation.contains($0) } ?? data.count
            }
            tokens.append(data[start..<end])
        }
        return tokens
    }

    private func location(of token: Data?) -> String {
        token.map { "\(path), line \(data[..<$0.startIndex].count { $0 == Self.newline } + 1)" } ?? path
    }
}
