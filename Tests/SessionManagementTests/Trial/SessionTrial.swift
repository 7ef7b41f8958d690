// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && GRDB && PostgreSQL && os(Linux)

    import MutationSwitch
    import Foundation
    import LocalRedis
    import TestSupport
    import Testing
    import TrialSupport

    @testable import SessionServer

    /// The servers of one service in processes of their own, its visitors, and everything that can befall the servers.
    final class SessionTrial {
        let scale: SessionTrialScale
        let log: TrialLog

        private let site: TrialSite
        private let fleet: TrialFleet
        private let service: TrialService

        init(
            _ scale: SessionTrialScale,
            on site: TrialSite,
            mistake: ServerPlan.Mistake? = nil
        ) throws {
            self.scale = scale
            self.site = site
            log = try TrialLog(tables: SessionTrialJudge.tables)
            let folder = site.folder.appending(path: mistake?.rawValue ?? "right")
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            let service = TrialService(scale, log: log, folder: folder)
            self.service = service
            let plan = ServerPlan(
                nodes: site.redis.urls,
                store: site.store.url,
                lockTTL: scale.lockTTL,
                wait: scale.wait,
                work: scale.work,
                mistake: mistake
            )
            let file = folder.appending(path: "plan.json")
            try JSONEncoder().encode(plan).write(to: file)
            fleet = try TrialFleet(scale.servers, of: "SessionServer", on: site, log: log) { number, _ in
                [file.path, service.socket(of: number)]
            }
        }

        // MARK: The course of events

        /// Has all visitors load their pages while servers fail.
        func run() async throws {
            try await withVisits { visits in
                try await fleet.inject(scale.plan)
                try await visits.value
                await service.tryAllCookies()
            }
            try await fleet.endInOrder()
        }

        /// Has visitors load pages, and servers stand still, until something shows.
        func run(until isShown: () throws -> Bool) async throws {
            let plan = TrialPlan(
                repeated: [(.stop(scale.stop), .milliseconds(500))],
                single: [],
                over: .seconds(1),
                seed: 1
            )
            try await withVisits { _ in
                try await eventually("the mistake shows", within: .seconds(60)) {
                    try await fleet.inject(plan)
                    return try isShown()
                }
            }
        }

        private func withVisits(_ body: (Task<Void, any Error>) async throws -> Void) async throws {
            try await eventually("all servers answer", within: .seconds(60)) {
                for server in 0..<scale.servers {
                    guard await service.ask("GET", "/counts", Browser(), at: server).status == 401 else { return false }
                }
                return true
            }
            let visits = Task { [scale, service] in
                let began = ContinuousClock.now
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for number in 0..<scale.visitors {
                        group.addTask {
                            var visitor = TrialVisitor(number, of: service)
                            try await visitor.visit(since: began)
                        }
                    }
                    try await group.waitForAll()
                }
            }
            defer { visits.cancel() }
            try await body(visits)
        }

        func end() { fleet.end() }
    }

#endif
