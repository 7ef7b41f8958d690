// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import MicroservicesCoordination
    import Redlock
    import TestSupport
    import Testing

    /// Coordinators on real locks: shares, drains, versions.
    @Suite(.timeLimit(.minutes(3)))
    struct CoordinatorTests {
        @Test
        func parallelStepsAreUnderWayTogetherAndLaterStepsGetTheirAnswers() async throws {
            try await Store.sqlite.withSite { site in
                let gate = Gate()
                let slow = ["a", "b"].map { SagaStage<Int>.step($0, .waiting(at: gate), compensation: .nothing) }
                let definition = try quickSaga([
                    .parallel(slow + [site.account.step("c")]),
                    .pivot("double", .call("calculator") { try 2 * $0.answers.value(of: "c", as: Int.self) }),
                ])
                try await site.coordinate(definition)
                let id = try await site.start(definition, 21)
                try await gate.awaitArrivals(2)
                gate.open()
                guard case .completed(let answers) = try await site.log.result(of: id) else {
                    throw SagaFailure.abort(reason: "not completed")
                }
                #expect(try answers.value(of: "double") == 42)
            }
        }

        @Test(arguments: Store.allCases)
        func shardsAreSharedFairlyAndGoToTheOthersAtADrain(store: Store) async throws {
            try await store.withSite { site in
                let definition = try quickSaga(shards: 8, [site.account.step("a")])
                func expectShares(_ shares: [Int]) async throws {
                    try await eventually("\(shares)") {
                        try await site.log.statistics().definitions.first?.coordinators.map(\.shardCount).sorted()
                            == shares
                    }
                }
                let first = try await site.coordinate(definition)
                try await expectShares([8])
                for name in ["second", "third"] { try await site.coordinate(definition, as: name) }
                try await expectShares([2, 3, 3])
                first.coordinator.drain()
                try await first.task.value
                try await expectShares([4, 4])
                #expect(try await site.end(of: site.start(definition)) == .completed)
                #expect(try await site.log.statistics().participants.map(\.calls) == [[.performed: 1]])
            }
        }

        @Test("A drain logs the call that is under way; after a cancellation it is in doubt", arguments: [true, false])
        func drain(isDrained: Bool) async throws {
            try await Store.sqlite.withSite { site in
                let gate = Gate()
                let definition = try quickSaga([
                    .pivot("pay", .waiting(at: gate), whenUnanswered: .askOperator), .retriable("ship", .nothing),
                ])
                let first = try await site.coordinate(definition) { $0.lockTTL = .seconds(20) }
                let id = try await site.start(definition)
                try await gate.awaitArrivals()
                if isDrained { first.coordinator.drain() } else { await first.stop() }
                gate.open()
                try await first.task.value
                try await site.coordinate(definition, as: "second")
                #expect(try await site.end(of: id) == (isDrained ? .completed : .stuck))
                #expect(gate.arrivals == 1)
            }
        }

        @Test(arguments: Store.allCases)
        func aSlowCallDelaysNoOtherSagaOfItsShardInADeploy(store: Store) async throws {
            try await store.withSite { site in
                let gate = Gate()
                defer { gate.open() }
                let pay = SagaAction<Int>.call("bank") { if $0.input == 0 { await gate.pass() } }
                let definition = try quickSaga(
                    shards: 1,
                    [.pivot("pay", pay, whenUnanswered: .askOperator), .retriable("ship", .nothing)]
                )
                let old = try await site.coordinate(definition) { $0.lockTTL = .seconds(20) }
                let slow = try await site.start(definition, 0)
                try await gate.awaitArrivals()
                try await site.coordinate(definition, as: "new")
                old.coordinator.drain()
                #expect(try await site.end(of: site.start(definition, 1)) == .completed)
                #expect(try await site.log.result(of: slow, timeout: .milliseconds(50)) == nil)
                gate.open()
                try await old.task.value
                #expect(try await site.end(of: slow) == .completed && gate.arrivals == 1)
                #expect(try await site.log.timeline(of: slow).map(\.author) == ["first", "first", "new"])
            }
        }

        @Test(arguments: [false, true])
        func aRefusedCallIsCompensatedOnlyAfterAnUnansweredAttempt(isFirstLost: Bool) async throws {
            try await Store.sqlite.withSite { site in
                let (attempts, refunds) = (Shared(0), Shared(0))
                let charge = SagaAction<Int>.call("bank") { _ -> Void in
                    attempts.change { $0 += 1 }
                    if isFirstLost, attempts.value == 1 { throw SagaError(.unanswered, "lost") }
                    throw SagaFailure.abort(reason: "declined")
                }
                let definition = try quickSaga([
                    .step("charge", charge, compensation: .call("bank") { _ in refunds.change { $0 += 1 } })
                ])
                try await site.coordinate(definition)
                #expect(try await site.end(of: site.start(definition)) == .compensated)
                #expect(refunds.value == (isFirstLost ? 1 : 0))
            }
        }

        @Test(arguments: Store.allCases)
        func aBusinessKeyStartsOneSaga(store: Store) async throws {
            try await store.withSite { site in
                let versions = try [1, 2].map { try quickSaga(version: $0, [site.account.step("a")]) }
                let ids = try await withThrowingTaskGroup(of: SagaID.self) { group in
                    for number in 0..<20 {
                        group.addTask { try await site.log.start(versions[number % 2], key: "order-1", 5) }
                    }
                    return try await group.reduce(into: Set<SagaID>()) { $0.insert($1) }
                }
                let id = try #require(try await site.log.id(of: versions[0], key: "order-1"))
                #expect(ids == [id])
                #expect(
                    try await site.database.write { try site.log.enqueue(versions[0], key: "order-1", 5, in: $0) } == id
                )
                #expect(
                    try await errorCode { try await site.log.start(versions[0], key: "order-1", 6) }
                        == .repeatedWithOtherInput
                )
                #expect(try await errorCode { try await site.log.start(versions[0], key: "", 5) } == .invalidArgument)
                #expect(
                    try await site.log.start(quickSaga(named: "other", [site.account.step("a")]), key: "order-1", 5)
                        != id
                )
                try await site.coordinate(versions[0], versions[1])
                #expect(try await site.log.result(of: id, timeout: .seconds(60)) != nil)
                #expect(try await site.log.result(of: id, timeout: .zero) != nil)
                #expect(try await site.account.cents == 5)
            }
        }

        @Test
        func noShardIsHandedToACoordinatorWithoutLockServers() async throws {
            try await Store.sqlite.withSite { site in
                let definition = try quickSaga([site.account.step("a")])
                func tokens() async throws -> [SQLRow] {
                    try await site.database.run("SELECT token FROM saga_shards ORDER BY shard")
                }
                try await site.coordinate(definition, as: "cut off", nodes: ["redis://127.0.0.1:1"])
                try await site.coordinate(definition) { $0.lockTTL = .seconds(6) }
                try await eventually { try await tokens().count == 2 }
                let first = try await tokens()
                try await Task.sleep(for: .seconds(3))
                #expect(try await tokens() == first)
            }
        }

        @Test
        func aParticipantThatIsDownUntilTheDeadlineTurnsTheSagaBack() async throws {
            try await Store.sqlite.withSite { site in
                let down = SagaAction<Int>.call("down") { _ -> Int in throw SagaError(.unanswered, "no route") }
                let definition = try quickSaga([
                    site.account.step("a"), .step("b", down, compensation: site.account.adding(-1)),
                ])
                try await site.coordinate(definition)
                let id = try await site.start(definition, deadline: .seconds(1))
                #expect(try await site.end(of: id) == .compensated)
                #expect(try await site.log.status(of: id).abortReason?.hasPrefix("the deadline has passed") == true)
                #expect(try await site.account.cents == 0)
            }
        }

        @Test
        func anAnswerThatDoesNotDecodeMakesTheSagaStuck() async throws {
            try await Store.sqlite.withSite { site in
                let definition = try quickSaga([
                    site.account.step("a"),
                    .pivot("b", .call("reader") { try $0.answers.value(of: "a", as: String.self) }),
                ])
                try await site.coordinate(definition)
                let result = try await site.log.result(of: site.start(definition))
                #expect(result == .stuck(step: "b", reason: "undecodable: the answer of a cannot be read as String"))
            }
        }

        @Test(arguments: Store.allCases)
        func orphanedSagasAreMigratedOrToldAndNeverSkipped(store: Store) async throws {
            try await store.withSite { site in
                let account = site.account
                let versions = try [
                    quickSaga(version: 1, [account.step("a")]), quickSaga(version: 2, [account.step("removed")]),
                    quickSaga(version: 3, [account.step("a")]),
                ]
                let (forgotten, removed, migrated) = try await (
                    site.start(versions[0]), site.start(versions[1]), site.start(versions[2])
                )
                let newest = try quickSaga(version: 4, [account.step("a"), account.step("b")])
                try await site.coordinate(
                    newest.migrating(from: 2) { (euros: Int) in euros }.migrating(from: 3) { (euros: Int) in euros * 100
                    }
                )
                #expect(try await site.end(of: migrated) == .completed)
                #expect(try await account.cents == 200)
                #expect(try await site.log.start(versions[2], id: migrated, 1) == false)
                #expect("\(try await site.log.result(of: removed))".contains("stepRemoved"))
                #expect(try await site.log.status(of: forgotten).isOrphaned)
                #expect(try await site.log.statistics().definitions.map(\.isOrphaned) == [true, true, false])

                try await site.coordinate(versions[0], versions[1], as: "old") { $0.lockTTL = .seconds(20) }
                try await eventually { try await !site.log.status(of: removed).isOrphaned }
                try await site.log.retry(removed, by: "ann")
                for id in [forgotten, removed] { #expect(try await site.end(of: id) == .completed) }
            }
        }

        @Test
        func aDrainingCoordinatorKeepsItsSagasFromAMigration() async throws {
            try await Store.sqlite.withSite { site in
                let gate = Gate()
                let stages = [SagaStage<Int>.pivot("pay", .waiting(at: gate), whenUnanswered: .askOperator)]
                let old = try await site.coordinate(quickSaga(stages)) { $0.lockTTL = .seconds(20) }
                let id = try await site.start(quickSaga(stages))
                try await gate.awaitArrivals()
                old.coordinator.drain()
                try await site.coordinate(
                    quickSaga(version: 2, stages).migrating(from: 1) { (input: Int) in input },
                    as: "new"
                )
                try await Task.sleep(for: .seconds(3))
                gate.open()
                #expect(try await site.end(of: id) == .completed)
                #expect(try await site.events(of: id) == [.announced, .performed])
            }
        }

        @Test
        func neitherAHangingDefinitionNorADamagedRowHoldsUpOtherSagas() async throws {
            try await Store.sqlite.withSite { site in
                let gate = Gate()
                defer { gate.open() }
                let (hanging, healthy) = try (
                    quickSaga(named: "hanging", [.retriable("a", .waiting(at: gate))]),
                    quickSaga([site.account.step("a")])
                )
                for _ in 0..<3 { _ = try await site.start(hanging) }
                let damaged = try await site.start(healthy)
                try await site.database.run("UPDATE sagas SET progress = '{' WHERE id = \(damaged)")
                try await site.coordinate(hanging, healthy) {
                    ($0.concurrency, $0.lockTTL, $0.callTimeout) = (1, .seconds(20), .seconds(600))
                }
                try await gate.awaitArrivals()
                #expect(try await site.end(of: site.start(healthy)) == .completed)
                #expect(
                    try await errorCode { try await site.log.status(of: damaged) } == .undecodable && gate.arrivals == 1
                )
            }
        }

        @Test
        func aTTLThatTheClientRefusesIsRefusedAtOnce() async throws {
            try await Store.sqlite.withSite { site in
                let saga = try quickSaga([site.account.step("a")])
                let error = await #expect(throws: SagaError.self) {
                    _ = try await site.coordinate(saga) { $0.lockTTL = .seconds(3_600) }
                }
                #expect(error?.code == .invalidArgument)
            }
        }
    }

#endif
