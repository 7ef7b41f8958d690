// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// Restores the counters that are ahead of the clock on a node that is being enrolled.
///
/// A lost counter restarts from the clock, which is safe only while tokens are behind it. The nodes list every other counter
/// with its lead. A counter grows more slowly than the clock, so clock + lead bounds its tokens, however old the entry is.
final class FenceRestoration {
    /// A page of the longest keys fits into one reply.
    private static let pageCount: Int = 64

    private let node: Int
    private let nowMicroseconds: Int64
    private let firstVoteMicroseconds: Int64
    private let context: EngineContext
    private let sender: any CommandSending
    private let completion: (NodeFailure?) -> Void
    /// By the bytes of the key: Swift strings compare equal where Redis keys differ.
    private var leads: [[UInt8]: Int64] = [:]
    private var openSources: NodeSet = []
    private var failuresAllowed: Int = 0

    init(
        of node: Int,
        nowMicroseconds: Int64,
        firstVoteMicroseconds: Int64,
        context: EngineContext,
        sender: any CommandSending,
        completion: @escaping (NodeFailure?) -> Void
    ) {
        self.node = node
        self.nowMicroseconds = nowMicroseconds
        self.firstVoteMicroseconds = firstVoteMicroseconds
        self.context = context
        self.sender = sender
        self.completion = completion
    }

    /// Merges the lists of the sources; a minority of them may fail.
    func start(from sources: NodeSet) {
        guard !sources.isEmpty else { return completion(nil) }
        (openSources, failuresAllowed) = (sources, (sources.count - 1) / 2)
        for source in sources { read(source, from: 0) }
    }

    private func read(_ source: Int, from start: Int) {
        let range: [String] = ["\(start)", "\(start + Self.pageCount - 1)"]
        let command: [String] = ["ZRANGE", context.profile.raisedFencesKey] + range + ["WITHSCORES"]
        sender.send([.plain(command)], to: source, form: .digest) { [self] result in
            let reply: RESPValue? = try? result.get()[0]
            // A user without the right to sorted sets has no list.
            if reply?.array == nil, reply?.isDenied != true, reply?.isOfWrongType != true { failuresAllowed -= 1 }
            let page: [RESPValue] = reply?.array ?? []
            for index in stride(from: 0, to: page.count - 1, by: 2) {
                guard case .bulkString(let key) = page[index], key.starts(with: context.profile.keyPrefix.utf8),
                    let lead = page[index + 1].string.flatMap({ Double($0) }),
                    (0...Double(FencingToken.highest)).contains(lead)
                else { continue }
                leads[key] = max(leads[key] ?? 0, Int64(lead))
            }
            if page.count == 2 * Self.pageCount { return read(source, from: start + Self.pageCount) }
            openSources.remove(source)
            guard openSources.isEmpty else { return }
            guard failuresAllowed >= 0 else {
                return completion(NodeFailure(.notServing, "too few nodes returned their raised fences"))
            }
            write(leads.sorted { $0.key.lexicographicallyPrecedes($1.key) }[...])
        }
    }

    private func write(_ fences: ArraySlice<(key: [UInt8], value: Int64)>) {
        guard !fences.isEmpty else { return completion(nil) }
        let collector = ReplyCollector(replyCount: min(fences.count, Self.pageCount)) { [self] result in
            switch result {
            case .failure(let failure): completion(failure)
            case .success(let replies):
                // Foreign data in one counter already blocks that name; it must not block the node.
                guard let error = replies.first(where: { $0.error != nil && !$0.isAboutForeignData }) else {
                    return write(fences.dropFirst(Self.pageCount))
                }
                completion(NodeFailure(.notServing, error.problem.printable()))
            }
        }
        for (key, lead) in fences.prefix(Self.pageCount) {
            var command: RaiseByHand = context.raise(
                String(decoding: key, as: UTF8.self),
                to: min(firstVoteMicroseconds + lead, FencingToken.highest),
                nowMicroseconds: nowMicroseconds
            )
            // The quarantine is no part of the lead.
            (command.nowMicroseconds, command.minimumLeadMicroseconds) = (firstVoteMicroseconds, 0)
            sender.send(.raiseByHand(command), to: [node], receiver: collector, form: .whole)
        }
    }
}

extension EngineContext {
    /// A counter that leads the clock by more is listed among the raised fences.
    var minimumFenceLeadMicroseconds: Int64 { configuration.maximumTTL.milliseconds * 500 }

    func raise(_ counterKey: String, to token: Int64, nowMicroseconds: Int64) -> RaiseByHand {
        RaiseByHand(
            counterKey: counterKey,
            raisedFencesKey: profile.raisedFencesKey,
            atLeast: token,
            counterLifeMilliseconds: TokenCounter.lifeMilliseconds(
                raisedTo: token,
                at: nowMicroseconds,
                life: TokenCounter.lifeMilliseconds
            ),
            nowMicroseconds: nowMicroseconds,
            minimumLeadMicroseconds: minimumFenceLeadMicroseconds
        )
    }
}
