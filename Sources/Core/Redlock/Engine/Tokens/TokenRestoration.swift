// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// Raises the buckets of a node, which may have lost them, to those of other nodes and to the clock.
final class TokenRestoration {
    private let node: Int
    private let context: EngineContext
    private let sender: any CommandSending
    private let completion: (NodeFailure?) -> Void
    private var bounds: TokenBounds
    private var pendingSources: NodeSet = []
    private var failuresAllowed: Int = 0
    /// The number of further sources with buckets that are needed to be sure that every grant reached one of them.
    private var missingSourceCount: Int = 0
    private var lastProblem: String = ""

    /// - Parameters:
    ///   - nowMicroseconds: the time of the nodes; nil if it is unknown.
    ///   - quarantineMilliseconds: the time until the node votes.
    init(
        of node: Int,
        nowMicroseconds: Int64?,
        quarantineMilliseconds: Int64 = 0,
        context: EngineContext,
        sender: any CommandSending,
        completion: @escaping (NodeFailure?) -> Void
    ) {
        self.node = node
        self.context = context
        self.sender = sender
        self.completion = completion
        let wall: Int64 = context.environment.wallMicroseconds
        let now: Int64 = nowMicroseconds ?? wall
        // The floor never decreases, so use the earlier clock; a machine that has just booted may be far ahead.
        bounds = TokenBounds(
            floor: min(now, wall),
            nowMicroseconds: now,
            quarantineMilliseconds: quarantineMilliseconds
        )
    }

    /// Merges the buckets of the sources; a minority of them may fail.
    func start(from sources: NodeSet) {
        guard !sources.isEmpty else { return write(bounds.commands(key: context.profile.tokensKey)[...]) }
        pendingSources = sources
        failuresAllowed = (sources.count - 1) / 2
        missingSourceCount = (sources.count + 1) / 2
        for source in sources { read(source, from: ReadBuckets.floor) }
    }

    private func read(_ source: Int, from firstBucket: Int64) {
        let command: ReadBuckets = ReadBuckets(
            key: context.profile.tokensKey,
            // The clock overtakes a bucket with a smaller lead during the quarantine.
            minimumLeadMicroseconds: context.configuration.maximumTTL.milliseconds * 500,
            firstBucket: firstBucket
        )
        sender.send([.readBuckets(command)], to: source, form: .whole) { [self] result in
            switch result.map({ $0[0] }) {
            case .success(.array(let page)) where page.count >= 2 && page.allSatisfy({ $0.integer != nil }):
                if let next = bounds.merge(page: page.compactMap(\.integer)), next > firstBucket {
                    return read(source, from: next)
                }
                // A source counts only with its last page, because any page can hold a grant.
                if firstBucket != ReadBuckets.floor || page[0] != .integer(0) || page.count > 2 {
                    missingSourceCount -= 1
                }
            case .success(let reply):
                failuresAllowed -= 1
                lastProblem = problem(reply)
            case .failure(let failure):
                failuresAllowed -= 1
                lastProblem = failure.message
            }
            pendingSources.remove(source)
            guard pendingSources.isEmpty else { return }
            guard failuresAllowed >= 0 else {
                return completion(NodeFailure(.notServing, "too few nodes returned their tokens: \(lastProblem)"))
            }
            if missingSourceCount > 0, !lastProblem.isEmpty { bounds.raiseFloorToHighestBucket() }
            write(bounds.commands(key: context.profile.tokensKey)[...])
        }
    }

    private func write(_ commands: ArraySlice<RaiseBuckets>) {
        guard let command = commands.first else { return completion(nil) }
        sender.send([.raiseBuckets(command)], to: node, form: .whole) { [self] result in
            switch result.map({ $0[0] }) {
            case .success(.integer): write(commands.dropFirst())
            case .success(let reply): completion(NodeFailure(.notServing, problem(reply)))
            case .failure(let failure): completion(failure)
            }
        }
    }

    private func problem(_ reply: RESPValue) -> String {
        reply.isOfWrongType ? context.profile.foreignTokensProblem : reply.problem.printable(limit: 300)
    }
}

extension LockProfile {
    var foreignTokensProblem: String { "\(tokensKey) holds data of another type; delete that key" }
}
