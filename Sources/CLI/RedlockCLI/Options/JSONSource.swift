// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Finds positions in a JSON file for error messages, which `JSONDecoder` does not report.
struct JSONSource {
    let path: String
    let data: Data

    /// The path and the line of a key.
    func location(ofKey key: String) -> String {
        var start: Int = 0
        while let match = data.range(of: Data("\"\(key)\"".utf8), in: start..<data.count) {
            if data[match.upperBound...].first(where: { $0 > 0x20 }) == UInt8(ascii: ":") {
                return location(ofByte: match.lowerBound)
            }
            start = match.upperBound
        }
        return path
    }

    /// The path and the line of the first syntax error; the parser's own message may quote a password.
    var syntaxErrorLocation: String {
        do {
            _ = try JSONSerialization.jsonObject(with: data, options: .fragmentsAllowed)
            return path
        } catch {
            let details: [String: Any] = (error as NSError).userInfo
            let message: String = details[NSDebugDescriptionErrorKey] as? String ?? ""
            if message.contains("end of file") { return location(ofByte: data.lastIndex { $0 > 0x20 } ?? 0) }
            let offset: Int? =
                details["NSJSONSerializationErrorIndex"] as? Int
                ?? message.firstMatch(of: #/(?:character|position) (\d+)/#).flatMap { Int($0.1) }
            return offset.map(location(ofByte:)) ?? path
        }
    }

    private func location(ofByte offset: Int) -> String {
        "\(path), line \(data.prefix(offset).count { $0 == UInt8(ascii: "\n") } + 1)"
    }
}
