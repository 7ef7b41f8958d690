// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// Where the requests of this process wait for the database.
///
/// Those that come while a transaction is open share the next one, each with its own answer. So a hundred buyers of one article wait for
/// one commit, and not for a hundred.
struct StockDesk: Sendable {
    private struct Request: Sendable {
        let needs: StockNeeds
        let decision: any StateChange<StockBook>
    }

    private static let retryTimeout: Duration = .seconds(5)

    private let runtime: Runtime
    private let commits: GroupCommit<Name, Request, Void>

    init(_ database: any SQLDatabase, _ runtime: Runtime) {
        self.runtime = runtime
        // One transaction decides while another commits; more would only shrink the groups. SQLite has one writer.
        commits = GroupCommit(runtime, concurrency: database.dialect == .sqlite ? 1 : 2) { requests in
            try await Self.commit(requests, to: database)
            return requests.map { _ in .success(()) }
        }
    }

    /// Decides a request in a transaction.
    ///
    /// - Parameters:
    ///   - needs: what the decision looks at.
    ///   - decision: may run several times; what it changes counts if it does not throw.
    /// - Throws: ``StockError``; `CancellationError`, and then nothing has changed.
    func decide<Answer: Sendable>(
        _ needs: StockNeeds,
        _ decision: @escaping @Sendable (inout StockBook) throws(StockError) -> Answer
    ) async throws -> Answer {
        try needs.validate()
        let asked = runtime.now()
        defer { StockMetrics.answered(after: runtime.now() - asked) }
        if let sku = needs.skus.first(where: commits.isLocked) { StockMetrics.waitedForOthers(sku) }
        do {
            return try await Retry(runtime, for: Self.retryTimeout).run {
                let pending: PendingDecision<StockBook, Answer> = PendingDecision(decision)
                try await commits.submit(
                    Request(needs: needs, decision: pending),
                    keys: needs.articles,
                    isExclusive: needs.hasHoldsOfOthers
                )
                return try pending.answer()
            }
        } catch let error as StorageError {
            throw StockError(error)
        } catch let error as StockError {
            StockMetrics.refused(error.shortfalls)
            throw error
        }
    }

    private static func commit(_ requests: [Request], to database: any SQLDatabase) async throws {
        StockMetrics.decided(requests.count)
        let needs = requests.reduce(StockNeeds()) { $0.union($1.needs) }
        var isDecided: Bool = false
        while !isDecided {
            isDecided = try await database.write { transaction in
                let former = try StockBook(locking: needs, in: transaction)
                var book = former
                book.expireHolds(except: needs.holds)
                // Buyers are refused only when all that has expired is there again.
                if !former.hasMoreExpiredHolds { for request in requests { request.decision.apply(to: &book) } }
                try book.write(changesSince: former, in: transaction)
                return !former.hasMoreExpiredHolds
            }
        }
    }
}
