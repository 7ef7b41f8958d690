// SPDX-License-Identifier: Apache-2.0

/// A server that uses 80% of its memory or more.
struct MemoryShortage: Sendable {
    static let remedy: String = "give it more memory, or remove other data"

    let reason: String

    /// Reads `INFO memory`; nil if there is no shortage, or no known limit.
    init?(information: String) {
        let lines: [Substring] = information.split(whereSeparator: \.isNewline)
        func bytes(_ field: String) -> Int64? {
            let value: Int64? = lines.first { $0.hasPrefix(field + ":") }.flatMap {
                Int64($0.dropFirst(field.count + 1))
            }
            return value.flatMap { (1...Int64.max / 100).contains($0) ? $0 : nil }
        }
        let configured: Int64? = bytes("maxmemory")
        guard let used = bytes("used_memory"),
            let limit = [configured, bytes("total_system_memory")].compactMap(\.self).min()
        else { return nil }
        let percent: Int64 = 100 * used / limit
        guard percent >= 80 else { return nil }
        let name: String = limit == configured ? "maxmemory" : "the machine's memory"
        reason = "it uses \(percent)% of \(name) (\(limit >> 20) MiB), and stops granting locks when that is full"
    }
}
