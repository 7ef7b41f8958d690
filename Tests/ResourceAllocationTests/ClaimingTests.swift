// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import LocalRedis
    import Redlock
    import ResourceAllocation
    import TestSupport
    import Testing

    /// Claims of several processes, with real locks and databases.
    @Suite(.timeLimit(.minutes(3)))
    struct ClaimingTests {
        @Test("No unit is in two hands, and no claim waits for ever, however many ask for how much")
        func oneHolderAtATime() async throws {
            try await withPool { site in
                let watch = UnitWatch()
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for task in 0..<12 {
                        group.addTask {
                            for _ in 0..<20 {
                                try await site.pools[task % 2].withClaim(UnitRequest("board", count: 1 + task % 3)) {
                                    claim in
                                    #expect(claim.units.count == 1 + task % 3)
                                    await watch.use(claim) { await Task.yield() }
                                }
                            }
                        }
                    }
                    try await group.waitForAll()
                }
                #expect(watch.doubleUses == 0)
                #expect(try await site.pool.units().allSatisfy { $0.state == .free })
                #expect(try await site.pool.claims().isEmpty)
            }
        }

        @Test("The same on PostgreSQL")
        func oneHolderAtATimeOnPostgreSQL() async throws {
            try await withPostgreSQL { server in
                let database = try await PostgreSQLDatabase(server.url)
                defer { database.shutdown() }
                try await withPool(boards: 2, in: database) { site in
                    let watch = UnitWatch()
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        for task in 0..<6 {
                            group.addTask {
                                for _ in 0..<20 {
                                    try await site.pools[task % 2].withClaim(UnitRequest("board")) { claim in
                                        await watch.use(claim) { await Task.yield() }
                                    }
                                }
                            }
                        }
                        try await group.waitForAll()
                    }
                    #expect(watch.doubleUses == 0)
                    #expect(try await site.pool.history(of: "board-0", limit: 1_000).count > 10)
                }
            }
        }

        @Test("After a failure a unit is cleaned before the next claim gets it, under a token of its own")
        func failedWorkLeavesUncleanUnits() async throws {
            struct Failure: Error {}
            try await withPool(boards: 1) { site in
                let first = Shared<FencingToken?>(nil)
                await #expect(throws: Failure.self) {
                    try await site.pool.withClaim(UnitRequest("board"), label: "job 1") { claim in
                        first.change { $0 = claim.fencingToken }
                        throw Failure()
                    }
                }
                #expect(try await site.pool.state(of: "board-0") == .unclean("the work of job 1 has failed"))
                #expect(try await site.otherPool.tryClaim(UnitRequest("board")) == nil)
                let cleaned = Shared<[FencingToken]>([])
                let cleaner = site.otherPool.cleaner(for: "board", .whenNeeded) { claim in
                    cleaned.change { $0.append(claim.fencingToken) }
                }
                var hasty = cleaner
                hasty.timeLimit = .zero
                let refusal = await #expect(throws: PoolError.self) { try await hasty.run() }
                #expect(refusal?.code == .invalidArgument)
                let service = Task { try await cleaner.run() }
                try await site.pool.withClaim(UnitRequest("board"), wait: .atMost(.seconds(20))) { claim in
                    let tokens = [first.value, cleaned.value.first, claim.fencingToken].compactMap { $0 }
                    #expect(tokens.count == 3 && tokens == tokens.sorted() && Set(tokens).count == 3)
                }
                service.cancel()
                #expect(cleaned.value.count == 1)
                let history = try await site.pool.history(of: "board-0", limit: 10)
                #expect(history.map { $0.trouble != nil } == [false, false, true])
            }
        }

        @Test("The units of a holder that has died come back when its lock has ended")
        func unitsOfTheDeadComeBack() async throws {
            try await withPool(boards: 1, protectedBy: .rest(.zero)) { site in
                let claim = try #require(try await site.otherPool.tryClaim(UnitRequest("board")))
                // As a process that has died: the lock is not renewed, and nothing is given back.
                await claim.lease.release()
                // No claim has to wait for it to be found out.
                try await eventually { try await site.pool.state(of: "board-0") == .free }
                try await eventually { try await site.pool.tryClaim(UnitRequest("board"))?.giveBack() != nil }
                try await site.pool.withClaim(UnitRequest("board"), wait: .atMost(.seconds(20))) { next in
                    #expect(next.fencingToken > claim.fencingToken)
                }
            }
        }

        @Test("An operator decides about the unit of a dead holder, also if no other process looks after the pool")
        func operatorsNeedNoClaims() async throws {
            try await withPool(boards: 1) { site in
                let claim = try #require(try await site.otherPool.tryClaim(UnitRequest("board")))
                let error = await #expect(throws: PoolError.self) { try await site.pool.markClean("board-0") }
                #expect(error?.code == .unitInUse)
                // As a process that has died.
                await claim.lease.release()
                try await eventually { (try? await site.pool.markClean("board-0")) != nil }
                #expect(try await site.pool.state(of: "board-0") == .free)
            }
        }

        @Test(
            "A claim that waits too long tells which claims are before it, and is out of the line; so is one whose task is cancelled"
        )
        func claimsThatGiveUpLeaveTheLine() async throws {
            try await withPool(boards: 1) { site in
                let holder = try #require(try await site.pool.tryClaim(UnitRequest("board"), label: "ann"))
                let error = await #expect(throws: PoolError.self) {
                    try await site.otherPool.withClaim(UnitRequest("board"), wait: .atMost(.milliseconds(100))) { _ in }
                }
                #expect(error?.code == .timedOut)
                #expect(error?.message.contains("board-0 is in use by ann") == true, "\(error?.message ?? "")")
                let waiter = Task {
                    try await site.otherPool.withClaim(UnitRequest("board"), named: "job 7") { _ in }
                }
                try await eventually { try await site.pool.claims().contains { $0.name == "job 7" } }
                #expect(try await site.pool.explainWait(of: "job 7").obstacles.map(\.unit) == ["board-0"])
                waiter.cancel()
                await #expect(throws: CancellationError.self) { try await waiter.value }
                #expect(try await site.pool.claims().map(\.label) == ["ann"])
                try await holder.giveBack()
            }
        }

        @Test("Of two tasks that make a claim of one name, the second is refused, and the first stays in the line")
        func namesAreUsedOnce() async throws {
            try await withPool(boards: 1) { site in
                let holder = try #require(try await site.pool.tryClaim(UnitRequest("board")))
                let waiter = Task { try await site.otherPool.withClaim(UnitRequest("board"), named: "job 7") { _ in } }
                try await eventually { try await site.pool.claims().contains { $0.name == "job 7" } }
                for pool in site.pools {
                    let error = await #expect(throws: PoolError.self) {
                        _ = try await pool.tryClaim(UnitRequest("board"), named: "job 7")
                    }
                    #expect(error?.code == .claimedAlready)
                }
                let started = Task { try await site.pool.withClaim(UnitRequest("board"), named: "job 7") { _ in } }
                // It is the same job, started again: it has the place now.
                let error = await #expect(throws: PoolError.self) { try await waiter.value }
                #expect(error?.code == .claimedAlready)
                try await holder.giveBack()
                try await started.value
            }
        }

        @Test(
            "A claim that may not wait is refused at once; a body that gives its units back does not give back those of others"
        )
        func unitsAreGivenBackOnce() async throws {
            try await withPool(boards: 1) { site in
                let first = try #require(try await site.pool.tryClaim(UnitRequest("board")))
                let error = await #expect(throws: PoolError.self) {
                    try await site.otherPool.withClaim(UnitRequest("board"), wait: .never) { _ in }
                }
                #expect(error?.code == .timedOut)
                try await first.giveBack()
                let next = Shared<UnitClaim?>(nil)
                try await site.pool.withClaim(UnitRequest("board")) { claim in
                    try await claim.giveBack()
                    let other = try await site.otherPool.tryClaim(UnitRequest("board"))
                    next.change { $0 = other }
                }
                let holder = try #require(next.value)
                #expect(holder.lease.isValid)
                #expect(try await site.pool.claims().map(\.name) == [holder.name])
                try await holder.giveBack()
            }
        }

        @Test("Units that are wanted back: the holder is told, has its time, and is cancelled then")
        func unitsAreRevoked() async throws {
            try await withPool(boards: 1) { site in
                let hasBegun = Shared(false)
                let holder = Task {
                    try await site.otherPool.withClaim(UnitRequest("board")) { claim in
                        hasBegun.change { $0 = true }
                        try await eventually { claim.revocation != nil }
                        #expect(claim.revocation?.reason == "a demo")
                        try await Task.sleep(for: .seconds(60))
                    }
                }
                try await eventually { hasBegun.value }
                try await site.pool.revoke("board-0", after: .seconds(1), because: "a demo")
                let error = await #expect(throws: PoolError.self) { try await holder.value }
                #expect(error?.code == .revoked)
                #expect(try await site.pool.claims().isEmpty)
            }
        }

        @Test("A holder that does not give its units back loses them, and its token")
        func stubbornHoldersLoseTheirUnits() async throws {
            try await withPool(boards: 1, protectedBy: .rest(.zero)) { site in
                let claim = try #require(try await site.otherPool.tryClaim(UnitRequest("board")))
                try await site.pool.revoke("board-0", after: .zero, because: "it hangs")
                let isLost = await claim.lease.ended()
                #expect(isLost)
                try await site.pool.withClaim(UnitRequest("board"), wait: .atMost(.seconds(20))) { next in
                    #expect(next.fencingToken > claim.fencingToken)
                }
            }
        }

        @Test("A pool in two databases is found out, and no unit is in two hands")
        func twoDatabasesAreFoundOut() async throws {
            try await withPool(boards: 1) { site in
                let other = try await ResourcePool.quick(
                    "lab",
                    in: try await SQLiteDatabase.inMemory(),
                    site.clients[1]
                )
                try await other.define([UnitDefinition("board-0", kind: "board", protectedBy: .processGroup)])
                try await site.pool.withClaim(UnitRequest("board")) { _ in
                    let error = await #expect(throws: PoolError.self) {
                        try await other.withClaim(UnitRequest("board")) { _ in }
                    }
                    #expect(error?.code == .otherDatabase)
                }
            }
        }

        @Test(arguments: [false, true])
        func lostCommitsAreNoticedAtTheSameVersion(_ readsFirst: Bool) async throws {
            try await withPool(boards: 1) { site in
                try await site.pool.markClean("board-0")
                try await site.database.write {
                    try $0.run("UPDATE pool_records SET name = name || 'x' WHERE kind = 'commit'")
                }
                if readsFirst { _ = try await site.pool.units() }
                #expect((try? await site.pool.tryClaim(UnitRequest("board"))) == nil)
                #expect(try await site.otherPool.tryClaim(UnitRequest("board")) == nil)
            }
        }

        @Test(arguments: [true, false])
        func aProcessThatStartsAfterARestoreFindsItOutOnce(isRestored: Bool) async throws {
            try await withPool(boards: 1) { site in
                for table: SQL in ["pools", "pool_records"] {
                    try await site.database.run("CREATE TABLE \(sql: table)_copy AS SELECT * FROM \(sql: table)")
                }
                try await site.pool.distrust("board-0", because: "it smokes")
                if isRestored {
                    for table: SQL in ["pools", "pool_records"] {
                        try await site.database.run("DELETE FROM \(sql: table)")
                        try await site.database.run("INSERT INTO \(sql: table) SELECT * FROM \(sql: table)_copy")
                    }
                } else {
                    for node in 0..<3 {
                        let key = try #require(try await site.redis[node].send("KEYS", "redlock:store:pool/lab/*"))
                        #expect(try await site.redis[node].send("DEL", key) == "1")
                    }
                }
                let first = try await ResourcePool.quick("lab", in: site.database, site.clients[1])
                let result = await Result(awaiting: { try await first.tryClaim(UnitRequest("board")) == nil })
                #expect((try? result.get()) == (isRestored ? nil : true))
                #expect(try await first.state(of: "board-0") != .free)
                try await first.markClean("board-0")
                let second = try await ResourcePool.quick("lab", in: site.database, site.clients[1])
                try await second.withClaim(UnitRequest("board"), wait: .atMost(.seconds(10))) { _ in }
            }
        }

        @Test("A database that is put back to an older state makes all units unclean")
        func restoredDatabasesAreFoundOut() async throws {
            try await withPool(boards: 2) { site in
                try await site.pool.withClaim(UnitRequest("board")) { _ in }
                try await site.database.write { try $0.run("UPDATE pools SET version = 1") }
                let error = await #expect(throws: PoolError.self) {
                    try await site.pool.withClaim(UnitRequest("board", count: 2)) { _ in }
                }
                #expect(error?.code == .databaseRestored)
                #expect(try await site.pool.tryClaim(UnitRequest("board")) == nil)
                try await site.pool.markClean("board-1")
                try await site.pool.withClaim(UnitRequest("board")) { claim in #expect(claim.units[0].name == "board-1")
                }
            }
        }
    }

#endif
