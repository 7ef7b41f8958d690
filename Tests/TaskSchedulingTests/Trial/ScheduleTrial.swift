// SPDX-License-Identifier: Apache-2.0

#if GRDB && PostgreSQL && os(Linux)

    import FencedStorage
    import Foundation
    import LocalRedis
    import TaskScheduling
    import TestSupport
    import Testing
    import TrialSupport

    @testable import ScheduleWorker

    /// The workers of one scheduler in processes of their own, and everything that can befall them.
    final class ScheduleTrial {
        let scale: ScheduleTrialScale
        let log: TrialLog
        /// When the last fault was over, in milliseconds since 1970.
        private(set) var calmSince: Int64 = 0

        private let site: TrialSite
        private let fleet: TrialFleet
        private let ledger: ScheduleLedger

        init(_ scale: ScheduleTrialScale, on site: TrialSite, ledger: ScheduleLedger) throws {
            self.scale = scale
            self.site = site
            self.ledger = ledger
            log = try TrialLog(tables: ScheduleJudge.tables)
            let hosts = try TrialHosts(scale.workers, log: log)
            func file(ofEdition edition: Int) -> URL { site.folder.appending(path: "edition-\(edition).json") }
            for edition in 1...2 {
                let plan = WorkerPlan(
                    nodes: site.redis.urls,
                    database: site.postgreSQL.url,
                    lockTTL: scale.lockTTL,
                    reportInterval: scale.reportInterval,
                    isNamedByProcess: scale.isNamedByProcess,
                    tasks: scale.tasks(inEdition: edition)
                )
                try JSONEncoder().encode(plan).write(to: file(ofEdition: edition))
            }
            fleet = try TrialFleet(
                scale.workers,
                of: "ScheduleWorker",
                on: site,
                log: log,
                environment: hosts.environment,
                arguments: { number, edition in [file(ofEdition: edition).path, "worker-\(number)"] }
            )
        }

        // MARK: The course of events

        func run() async throws {
            let watch = Task { [scale, ledger, log] in await ScheduleTrial.watchDefinitions(scale, ledger, log) }
            defer { watch.cancel() }
            let cancels = Task { [scale, ledger] in
                while true {
                    try await Task.sleep(for: scale.lockTTL)
                    // The at-most-once tasks with long runs.
                    _ = try? await ledger.cancel("once-\(2 * Int.random(in: 0...2))", in: WorkerPlan.scheduler)
                }
            }
            defer { cancels.cancel() }
            try await eventually("all workers run tasks", within: .seconds(60)) {
                try log.count("SELECT DISTINCT process FROM started") == scale.workers
            }
            // The second edition of the code is rolled back.
            for edition in [2, 1] {
                try await fleet.inject(scale.plan(deploying: edition))
                try await eventually("all follow edition \(edition) of the code", within: .seconds(200)) {
                    try await schedules() == scale.tasks(inEdition: edition).schedules
                }
            }
            cancels.cancel()
            try await site.allNodesVote()
            calmSince = Date.now.milliseconds
            try await Task.sleep(for: scale.calm)
            watch.cancel()
            await watch.value
            try await fleet.endInOrder()
        }

        func end() {
            fleet.end()
        }

        // MARK: Definitions

        /// Those that count, by the names of the tasks.
        private func schedules() async throws -> [String: Schedule] {
            let tasks = try await ledger.status(of: WorkerPlan.scheduler)
            return Dictionary(uniqueKeysWithValues: tasks.filter { !$0.isRetired }.map { ($0.name, $0.schedule) })
        }

        /// Looks again and again which definitions count, and notes from when until when each surely did.
        private static func watchDefinitions(
            _ scale: ScheduleTrialScale,
            _ ledger: ScheduleLedger,
            _ log: TrialLog
        ) async {
            let edited = (1...2).flatMap { scale.tasks(inEdition: $0).suffix(scale.edits) }
            let intervals = Dictionary(edited.map { ($0.schedule, $0.interval) }) { first, _ in first }
            var reigns: [String: (interval: Int64, start: Int64, end: Int64)] = [:]
            func note(_ task: String) {
                guard let reign = reigns[task] else { return }
                log.insert([task, reign.interval, reign.start, reign.end], of: 0, into: "reign")
            }
            while !Task.isCancelled {
                let asked = Date.now.milliseconds
                // While the database is down, there is no knowing.
                let tasks = (try? await ledger.status(of: WorkerPlan.scheduler)) ?? []
                let answered = Date.now.milliseconds
                for task in tasks {
                    guard let interval = intervals[task.schedule] else { continue }
                    if reigns[task.name]?.interval == interval {
                        reigns[task.name]?.end = asked
                    } else {
                        note(task.name)
                        reigns[task.name] = (interval, answered, answered)
                    }
                }
                try? await Task.sleep(for: .milliseconds(200))
            }
            for task in reigns.keys { note(task) }
        }
    }

    extension [TaskPlan] {
        fileprivate var schedules: [String: Schedule] {
            Dictionary(uniqueKeysWithValues: map { ($0.name + $0.suffix, $0.schedule) })
        }
    }

#endif
