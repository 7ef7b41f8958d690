// SPDX-License-Identifier: Apache-2.0

/// The commands for lists, each as Redis has it; the connection does the blocking.
extension SimulatedServer {
    /// RPUSH: the length of the list.
    func push(_ words: Words) throws(CommandError) -> Reply {
        let list: [String] = try list(at: words[1]) + words.texts(from: 2)
        let end: Int64 = keys.entry(words[1])?.endMilliseconds ?? SimulatedKeys.Entry.never
        keys.set(words[1], to: SimulatedKeys.Entry(value: .list(list), endMilliseconds: end))
        return .integer(Int64(list.count))
    }

    /// BLPOP of one key: null where Redis would block.
    func pop(_ words: Words) throws(CommandError) -> Reply {
        let list: [String] = try list(at: words[1])
        guard let first = list.first else { return .null }
        if list.count == 1 {
            _ = keys.remove(words[1])
        } else {
            keys.change(words[1]) { $0.value = .list(Array(list.dropFirst())) }
        }
        return .array([.text(words.text(1)), .text(first)])
    }

    private func list(at key: UnsafeRawBufferPointer) throws(CommandError) -> [String] {
        switch keys.entry(key)?.value {
        case .list(let list): return list
        case nil: return []
        default: throw .wrongType
        }
    }
}
