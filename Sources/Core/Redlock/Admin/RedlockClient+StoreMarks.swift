// SPDX-License-Identifier: Apache-2.0

internal import Hiredis
internal import LockCore
import RedisTransport

/// Identifies a store and its progress, so that its users notice another store or an older copy.
package struct StoreMark: Hashable, Sendable {
    /// A store of a later generation replaces all others; within a generation, the first store stays.
    package let generation: Int64
    package let identifier: String
    package let counter: Int64

    package init(generation: Int64, identifier: String, counter: Int64) {
        (self.generation, self.identifier, self.counter) = (generation, identifier, counter)
    }

    package init?(_ text: String?) {
        guard let words = text?.split(separator: " "), words.count == 3, let generation = Int64(words[0]),
            let counter = Int64(words[2])
        else { return nil }
        self.init(generation: generation, identifier: String(words[1]), counter: counter)
    }

    package func isSameStore(as other: StoreMark) -> Bool {
        generation == other.generation && identifier == other.identifier
    }

    package func replaces(_ other: StoreMark) -> Bool {
        generation > other.generation || isSameStore(as: other) && counter >= other.counter
    }
}

extension RedlockClient {
    /// Applies `StoreMark.replaces(_:)`, and returns the mark that stands. An unused mark expires after 30 days.
    package static let markScript: String = """
        local stored = redis.call('GET', KEYS[1]) or ''
        local generation, identifier, counter = string.match(stored, '^(%d+) (%S+) (%d+)$')
        if generation and tonumber(ARGV[1]) <= tonumber(generation)
            and (ARGV[1] ~= generation or ARGV[2] ~= identifier or tonumber(ARGV[3]) < tonumber(counter)) then
            return stored
        end
        local mark = table.concat(ARGV, ' ')
        redis.call('SET', KEYS[1], mark, 'PX', '2592000000')
        return mark
        """

    /// Offers a mark to the nodes, and returns the one that stands.
    ///
    /// - Throws: `RedlockError` with `quorumUnavailable` unless a quorum agrees on a store.
    package func publish(_ mark: StoreMark, as name: String) async throws -> StoreMark {
        let engine: LockEngine = try await core.engine(for: .exclusive(ResourceName(name)))
        try await engine.waitUntilConnected()
        let key: String = engine.context.profile.keyPrefix + "store:" + name
        let command: [String] = [
            "EVAL", Self.markScript, "1", key, "\(mark.generation)", mark.identifier, "\(mark.counter)",
        ]
        let nodes: NodeSet = await engine.onLoop(\.nodes.nodesWithLocks)
        var problems: [Int: String] = await engine.onLoop { $0.nodes.problems(ofNodesOutside: nodes) }
        var marks: [Int: StoreMark] = [:]
        for node in nodes {
            switch await engine.ask(node, [.plain(command)]) {
            case .success(let replies):
                marks[node] = StoreMark(replies[0].string)
                if marks[node] == nil { problems[node] = replies[0].problem }
            case .failure(let failure): problems[node] = failure.message
            }
        }
        let quorum: Quorum = await engine.quorum.settled
        for candidate in marks.values.sorted(by: { ($0.generation, $0.counter) > ($1.generation, $1.counter) }) {
            let holders: NodeSet = NodeSet(marks.filter { $1.isSameStore(as: candidate) }.keys)
            if candidate.generation > mark.generation || quorum.isReached(by: holders) { return candidate }
        }
        throw RedlockError(
            .quorumUnavailable,
            resource: name,
            "too few nodes agree on the store of \"\(name)\"",
            nodes: engine.context.report(problems, otherwise: "answered")
        )
    }
}
