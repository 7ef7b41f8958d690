// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import Synchronization

/// Where the requests of this process wait for the database.
///
/// Those that come while a transaction is open share the next one, each with its own answer. So a hundred buyers of one article wait for
/// one commit, and not for a hundred.
final class StockDesk: Sendable {
    /// A request that waits for its turn.
    private struct Request: Sendable {
        let number: UInt64
        let needs: StockNeeds
        let decision: PendingDecision<StockBook>
    }

    private struct State {
        var lastNumber: UInt64 = 0
        var waiting: [Request] = []
        /// The articles of each open transaction, by the number of its first request.
        var open: [UInt64: Set<Name>] = [:]

        /// Takes the requests of the next transaction; nil if none can begin.
        ///
        /// Those about articles of an open transaction wait for it here, and not in the database: a row that another program keeps
        /// locked holds up its own buyers alone.
        mutating func next(mostTransactions: Int) -> [Request]? {
            guard open.count < mostTransactions else { return nil }
            var occupied = open.values.reduce(into: Set()) { $0.formUnion($1) }
            var (requests, others) = ([Request](), [Request]())
            for request in waiting {
                let articles = request.needs.articles
                // A request that needs the holds of others has a transaction of its own.
                let isLast = requests.count == StockDesk.mostAtOnce || requests.first?.needs.hasHoldsOfOthers == true
                if isLast || !requests.isEmpty && request.needs.hasHoldsOfOthers || !occupied.isDisjoint(with: articles)
                {
                    occupied.formUnion(articles)
                    others.append(request)
                } else {
                    requests.append(request)
                }
            }
            guard let first = requests.first else { return nil }
            waiting = others
            open[first.number] = requests.reduce(into: []) { $0.formUnion($1.needs.articles) }
            return requests
        }
    }

    private static let mostAtOnce = 256
    /// For how long a transaction is tried again.
    private static let patience = Duration.seconds(5)

    private let database: any SQLDatabase
    private let runtime: Runtime
    private let mostTransactions: Int
    private let state = Mutex(State())

    init(_ database: any SQLDatabase, _ runtime: Runtime) {
        (self.database, self.runtime) = (database, runtime)
        // While one is committed, another one is decided; with more, each would decide fewer requests. SQLite has one writer at a time.
        mostTransactions = database.dialect == .sqlite ? 1 : 2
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
        try Task.checkCancellation()
        let number = state.withLock { state in
            state.lastNumber += 1
            return state.lastNumber
        }
        let asked = runtime.now()
        defer { StockMetrics.answered(after: runtime.now() - asked) }
        do {
            return try await withTaskCancellationHandler {
                try await enqueue(number, needs, decision)
            } onCancel: {
                withdraw(number)
            }
        } catch let error as StockError {
            StockMetrics.refused(error.shortfalls)
            throw error
        }
    }

    private func enqueue<Answer: Sendable>(
        _ number: UInt64,
        _ needs: StockNeeds,
        _ decision: @escaping @Sendable (inout StockBook) throws(StockError) -> Answer
    ) async throws -> Answer {
        try await withCheckedThrowingContinuation { continuation in
            add(Request(number: number, needs: needs, decision: PendingDecision(for: continuation, decision)))
        }
    }

    /// Takes a request back that was not begun.
    private func withdraw(_ number: UInt64) {
        let request = state.withLock { state -> Request? in
            guard let place = state.waiting.firstIndex(where: { $0.number == number }) else { return nil }
            return state.waiting.remove(at: place)
        }
        request?.decision.fail(CancellationError())
    }

    private func add(_ request: Request) {
        let articleInDemand = state.withLock { state in
            state.waiting.append(request)
            return request.needs.skus.first { article in state.open.values.contains { $0.contains(article) } }
        }
        if let articleInDemand { StockMetrics.waitedForOthers(articleInDemand) }
        serveNext()
    }

    /// Begins as many transactions as there can be.
    private func serveNext() {
        while let requests = state.withLock({ $0.next(mostTransactions: mostTransactions) }) {
            // A task of its own: the requests of others do not end with their first caller.
            Task(executorPreference: runtime.executor) { [self] in
                StockMetrics.decided(requests.count)
                await serve(requests, until: runtime.now() + Self.patience)
                // Callers that ask again at once are to share the next transaction, and not to follow its first request.
                if requests.count > 1 { await Task.yield() }
                state.withLock { $0.open[requests[0].number] = nil }
                serveNext()
            }
        }
    }

    // MARK: Transactions

    /// Decides requests in one transaction; again while its outcome is unknown, as each request is applied once.
    ///
    /// - Parameter isInDoubt: whether they may have been decided already.
    private func serve(
        _ requests: [Request],
        until end: ContinuousClock.Instant,
        isInDoubt: Bool = false
    ) async {
        var (pause, isInDoubt) = (Duration.milliseconds(10), isInDoubt)
        while true {
            do {
                for answer in try await runTransaction(for: requests) { answer() }
                return
            } catch {
                isInDoubt = isInDoubt || error.code == .outcomeUnknown
                let mayPass =
                    error.code == .conflict || isInDoubt && [.outcomeUnknown, .unreachable].contains(error.code)
                if mayPass, runtime.now() + pause < end, (try? await runtime.sleep(for: pause)) != nil {
                    pause *= 2
                } else if requests.count > 1, runtime.now() < end,
                    ![.unreachable, .outcomeUnknown].contains(error.code)
                {
                    // What is wrong with one of them is not to fail the others.
                    for request in requests { await serve([request], until: end, isInDoubt: isInDoubt) }
                    return
                } else {
                    for request in requests {
                        request.decision.fail(isInDoubt ? StockError.outcomeUnknown : StockError(error))
                    }
                    return
                }
            }
        }
    }

    private func runTransaction(for requests: [Request]) async throws(StorageError) -> [@Sendable () -> Void] {
        let needs = requests.reduce(StockNeeds()) { $0.union($1.needs) }
        do {
            while true {
                let answers = try await database.write { transaction -> [@Sendable () -> Void]? in
                    let former = try StockBook(locking: needs, in: transaction)
                    var book = former
                    book.expireHolds(except: needs.holds)
                    // Buyers are refused only when all that has expired is there again.
                    let answers = former.hasMoreExpiredHolds ? nil : requests.map { $0.decision.apply(to: &book) }
                    try book.write(changesSince: former, in: transaction)
                    return answers
                }
                if let answers { return answers }
            }
        } catch let error as StorageError {
            throw error
        } catch {
            throw StorageError(.unexpectedValue, "\(error)")
        }
    }
}
