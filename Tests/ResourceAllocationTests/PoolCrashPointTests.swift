// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import MutationSwitch
    import FencedStorage
    import Redlock
    import RedlockTesting
    import TestSupport
    import Testing

    @testable import ResourceAllocation

    /// A pool whose transactions fail in every way, at every point, and in pairs.
    @Suite(.tags(.load), .timeLimit(.minutes(Repetition.limit(3))), .serialized)
    struct PoolCrashPointTests {
        /// A board that stays as its last user left it; and the locks on it, each with a higher token.
        private final class Board: Sendable {
            private struct State {
                var isClean = true
                var uncleanUses = 0
                var lastToken: Int64 = 0
            }

            private let state = Shared(State())

            var uncleanUses: Int { state.value.uncleanUses }

            func lock() -> Int64 {
                state.change { $0.lastToken += 1 }
                return state.value.lastToken
            }

            func use() {
                state.change { state in
                    if !state.isClean { state.uncleanUses += 1 }
                    state.isClean = false
                }
            }

            func clean() { state.change { $0.isClean = true } }
        }

        /// A process that cleans and uses the board, and does it again after a failure: as another process would.
        private struct Worker {
            let desk: PoolStore
            let board: Board
            let request = UnitRequest("board")

            init(_ database: any SQLDatabase, _ board: Board) async throws {
                self.board = board
                let client = "process \(board.lock())"
                desk = PoolStore("lab", client: client, database, .system, retryTimeout: .zero) { _ in }
                // The locks of the former process have ended.
                try await desk.transact { book in
                    book.endLostClaims(book.claims.all.filter { $0.token != nil })
                    // Nor does it begin to use what is kept for it.
                    for claim in book.claims.all { book.returnToQueue(claim.name) }
                    // Others would wait until it is certain that it has died.
                    for client in book.lastHeartbeats.byName.keys { book.lastHeartbeats[client] = nil }
                }
            }

            func run(_ name: String, leavesClean: Bool) async throws {
                let record = ClaimRecord(name: name, request: request, client: desk.client, label: name)
                while try await desk.transact(
                    .whole,
                    { book throws(PoolError) in
                        try book.enqueue(record)
                        return book.claims[name]?.units.isEmpty ?? true
                    }
                ) { try await clean() }
                let token = board.lock()
                if isPlanted(.unitShownBeforeMark) { board.use() }
                guard
                    try await desk.transact(
                        .whole,
                        { book throws(PoolError) in try book.begin(record, ["b"], under: token) }
                    )
                else { return try await run(name, leavesClean: leavesClean) }
                if !isPlanted(.unitShownBeforeMark) { board.use() }
                if leavesClean { board.clean() }
                try await desk.transact {
                    $0.end(record, ["b"], under: token, trouble: leavesClean ? [:] : ["b": "it failed"])
                }
            }

            private func clean() async throws {
                let record = ClaimRecord(
                    name: "cleaning",
                    request: request,
                    client: desk.client,
                    label: "",
                    isCleaning: true
                )
                guard try await desk.transact(.whole, { $0.assignCleaning(record, .immediately) }) != nil else {
                    return
                }
                let token = board.lock()
                guard
                    try await desk.transact(
                        .whole,
                        { book throws(PoolError) in try book.begin(record, ["b"], under: token) }
                    )
                else { return }
                board.clean()
                try await desk.transact { $0.end(record, ["b"], under: token, trouble: [:]) }
            }
        }

        @Test
        func commitWithoutAResponseStaysInDoubtThroughAnOutage() async throws {
            let database = try await SQLiteDatabase.inMemory()
            try await database.migrate("pool", PoolSchema.migrations)
            let outage = (2..<50).map { CrashPointStore.CrashPoint(transaction: $0, fault: .beforeBody) }
            let failing = CrashPointStore(database, failingAt: [.init(transaction: 1, fault: .afterCommit)] + outage)
            let desk = PoolStore("lab", client: "a", failing, .system, retryTimeout: .seconds(1)) { _ in }
            let error = await #expect(throws: PoolError.self) { try await desk.transact { _ in } }
            #expect(error?.code == .outcomeUnknown)
        }

        private struct Violation: Error { let problems: [String] }

        /// - Returns: how many runs there were.
        private static func exhaust() async throws -> Int {
            let board = Shared(Board())
            return try await CrashPointStore.exhaust(
                isInPairs: Repetition.isFull,
                database: {
                    board.change { $0 = Board() }
                    let database = try await SQLiteDatabase.inMemory()
                    try await database.migrate("pool", PoolSchema.migrations)
                    try await Worker(database, board.value).desk.transact { book throws(PoolError) in
                        _ = try book.define([UnitDefinition("b", kind: "board", protectedBy: .isolation)])
                    }
                    return database
                },
                scenario: { database in
                    do {
                        let worker = try await Worker(database, board.value)
                        for (name, leavesClean) in [("first", false), ("second", true)] {
                            try await worker.run(name, leavesClean: leavesClean)
                        }
                    } catch let error as PoolError where [.storeUnavailable, .outcomeUnknown].contains(error.code) {
                        throw StorageError(.unreachable, error.message)
                    }
                },
                check: { database in
                    let book = try await Worker(database, board.value).desk.poolState
                    let uncleanUses = Array(repeating: "a job got an unclean board", count: board.value.uncleanUses)
                    let claims = book.claims.all.map { "the claim \($0.name) is left behind" }
                    let problems = uncleanUses + book.inconsistencies + claims
                    guard problems.isEmpty else { throw Violation(problems: problems) }
                }
            )
        }

        @Test("Whatever fails, and however often, no job gets an unclean board, and none is lost")
        func everythingIsCleaned() async throws {
            #expect(try await Self.exhaust() > (Repetition.isFull ? 40 : 10))
        }

        @Test("A job that starts before the pool has recorded it is detected", .enabled(if: isMutatedCopy))
        func earlyStartsAreFound() async throws {
            plantedBug = .unitShownBeforeMark
            defer { plantedBug = nil }
            await #expect(throws: CrashPointViolation.self) { _ = try await Self.exhaust() }
        }
    }

#endif
