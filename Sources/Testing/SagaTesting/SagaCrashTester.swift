// SPDX-License-Identifier: Apache-2.0

#if SQLite

    public import RedlockSupport
    import FoundationSubset
    public import MicroservicesCoordination

    /// Runs a saga of yours in memory with a fault at every point, and with every pair of faults.
    ///
    /// Each transaction of the log and of the participants fails in four ways. Each call is doubled, delayed, refused and left without
    /// an answer. Its coordinator dies before it and after it, or stands still and comes back. At the end, all calls arrive once more,
    /// before and after a purge. The log, the barriers and the decisions are the real code; no time passes, and no server is needed.
    ///
    /// It tries one saga at a time, and calls parallel steps one after the other. It does not find what sagas do to each other.
    /// It counts the effects of transactions behind its barriers; external effects are judged by your check alone.
    public enum SagaCrashTester {
        /// Tries all faults, the single ones first.
        ///
        /// - Parameters:
        ///   - isInPairs: whether two faults in one run are tried as well: thousands of runs in place of about a hundred.
        ///   - setUp: makes new participants and the saga, for each run. The same faults must lead to the same run.
        /// - Returns: how many runs there were.
        /// - Throws: ``SagaCrashStory``: of the runs that fail with the fewest faults, the shortest. What `setUp` throws.
        @discardableResult
        public static func exhaust(
            isInPairs: Bool = true,
            _ setUp: (SagaTestSite) async throws -> SagaTestCase
        ) async throws -> Int {
            var plans: [[PlannedFault]] = [[]]
            var runCount = 0
            var recordedSteps: Set<String> = []
            let mostFaults = isInPairs ? 2 : 1
            for faultCount in 0...mostFaults {
                var nextPlans: [[PlannedFault]] = []
                var shortest: SagaCrashStory?
                for faults in plans {
                    try Task.checkCancellation()
                    let site = SagaTestSite(faults)
                    let run = try await CrashRun(setUp(site), on: site)
                    if let problem = try await run.problem(recordedSteps: &recordedSteps),
                        site.story.count < shortest?.events.count ?? .max
                    {
                        shortest = SagaCrashStory(problem: problem, events: site.story)
                    }
                    if faultCount < mostFaults { nextPlans += site.laterFaults.map { faults + [$0] } }
                }
                if let shortest { throw shortest }
                runCount += plans.count
                plans = nextPlans
            }
            return runCount
        }
    }

    /// A saga to try, and what must be true when it is over.
    public struct SagaTestCase: Sendable {
        let definition: AnySagaDefinition
        let start: @Sendable (SagaLog, SagaID) async throws -> Void
        let check: @Sendable (SagaResult) async throws -> Void
        private(set) var signals: [(event: String, payload: SagaAnswer)] = []

        static let deadline = Duration.seconds(3_600)

        /// A test case.
        ///
        /// - Parameters:
        ///   - definition: with steps that use the barriers of the site.
        ///   - input: what the saga is started with.
        ///   - check: throws if the data do not fit the result. Faults make any saga turn back in some runs. It is stuck only at a pivot
        ///     that asks an operator; stuck at any other step, the run fails.
        public init<Input>(
            _ definition: SagaDefinition<Input>,
            _ input: Input,
            check: @escaping @Sendable (SagaResult) async throws -> Void
        ) {
            (self.definition, self.check) = (definition.erased, check)
            start = { log, id in try await log.start(definition, id: id, input, deadline: Self.deadline) }
        }

        /// Delivers an event when the saga waits for it; as faults, it also arrives early, or never.
        public func signalling(_ event: String, payload: some Encodable = true) throws(SagaError) -> SagaTestCase {
            var testCase: SagaTestCase = self
            testCase.signals.append((event, try SagaAnswer(payload)))
            return testCase
        }
    }

    /// A run in which a saga went wrong.
    public struct SagaCrashStory: DescribedError {
        /// What is wrong in the end.
        public let problem: String
        /// The calls and the faults, in their order.
        public let events: [String]

        /// The problem, and below it the events.
        public var description: String {
            ([problem] + zip(1..., events).map { "  \($0). \($1)" }).joined(separator: "\n")
        }
    }

#endif
