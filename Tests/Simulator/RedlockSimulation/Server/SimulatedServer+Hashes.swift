// SPDX-License-Identifier: Apache-2.0

/// The commands for hashes, each as Redis has it.
extension SimulatedServer {
    /// MGET: a key of another type reads as missing.
    func getSeveral(_ words: Words) -> Reply {
        .array((1..<words.count).map { keys.entry(words[$0])?.value.string.map(Reply.text) ?? .null })
    }

    /// HMGET.
    func getFields(_ words: Words) throws(CommandError) -> Reply {
        let fields: [String: String] = try fields(at: words[1])
        return .array((2..<words.count).map { fields[words.text($0)].map(Reply.text) ?? .null })
    }

    /// HGETALL; Redis promises no order.
    func getAllFields(_ words: Words) throws(CommandError) -> Reply {
        .array(try fields(at: words[1]).sorted { $0.key < $1.key }.flatMap { [.text($0.key), .text($0.value)] })
    }

    /// HSET: how many fields are new.
    func setFields(_ words: Words) throws(CommandError) -> Reply {
        guard words.count.isMultiple(of: 2) else { throw .wordCount(.setFields) }
        var fields: [String: String] = try fields(at: words[1])
        let formerCount: Int = fields.count
        for place in stride(from: 2, to: words.count, by: 2) { fields[words.text(place)] = words.text(place + 1) }
        let end: Int64 = keys.entry(words[1])?.endMilliseconds ?? SimulatedKeys.Entry.never
        keys.set(words[1], to: SimulatedKeys.Entry(value: .fields(fields), endMilliseconds: end))
        return .integer(Int64(fields.count - formerCount))
    }

    private func fields(at key: UnsafeRawBufferPointer) throws(CommandError) -> [String: String] {
        switch keys.entry(key)?.value {
        case .fields(let fields): return fields
        case nil: return [:]
        default: throw .wrongType
        }
    }
}
