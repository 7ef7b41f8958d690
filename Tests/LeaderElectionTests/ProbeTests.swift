// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import Hummingbird
    import LeaderElection
    import LocalRedis
    import Redlock
    import ServiceSupport
    import TestSupport
    import Testing

    /// The probes of a service, as the documentation shows them.
    @Suite(.serialized)
    struct ProbeTests {
        @Test
        func probesTellWhatTheCandidateDoes() async throws {
            try await withCandidates(2) { electors, redis in
                let routes = ServiceRoutes(Self.router(of: electors[0]))
                // It neither leads nor follows.
                #expect(try await routes.ask(.get, "/health").status == .serviceUnavailable)
                #expect(try await routes.ask(.get, "/leader").status == .notFound)
                try await withThrowingTaskGroup(of: Void.self) { group in
                    campaign([electors[1]], noting: TermBook(), in: &group)
                    try await eventually { electors[1].isLeading }
                    campaign([electors[0]], noting: TermBook(), in: &group)
                    try await eventually { electors[0].isFollowing }
                    try await eventually { try await routes.ask(.get, "/health").status == .ok }
                    // A look that too few nodes answer in time says nothing.
                    try await eventually("the leader is told") {
                        try await routes.ask(.get, "/leader").body == "candidate 1 port 8001"
                    }
                    for server in redis.servers.prefix(3) { try await server.pause() }
                    try await eventually("it is out of touch") { !electors[0].isHealthy }
                    #expect(try await routes.ask(.get, "/health").status == .serviceUnavailable)
                    for server in redis.servers.prefix(3) { try await server.resume() }
                    group.cancelAll()
                }
            }
        }

        private static func router(of elector: LeaderElector) -> Router<BasicRequestContext> {
            let router = Router()
            router.get("/health") { _, _ -> HTTPResponse.Status in elector.isHealthy ? .ok : .serviceUnavailable }
            router.get("/leader") { _, _ -> String in
                guard let leader = try await elector.currentLeader() else {
                    throw HTTPError(.notFound, message: "no candidate leads")
                }
                return "\(leader.candidate.identity) \(leader.candidate.metadata ?? "")"
            }
            return router
        }
    }

#endif
