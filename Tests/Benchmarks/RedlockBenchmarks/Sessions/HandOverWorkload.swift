// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import LocalRedis
    import Redlock
    import SessionManagement

    /// Requests of one browser that come at once to two servers, and want their session alone for 1 ms each.
    struct HandOverWorkload {
        let nodes: LocalRedisSet
        let store: LocalRedisServer
        let concurrency: Int
        let seconds: Double

        func measure() async throws -> SessionMeasurement {
            var managers: [SessionManager] = []
            for _ in 0..<2 {
                managers.append(
                    try SessionManager(store: try await .redis(store.url), redlock: RedlockClient(nodes: nodes.urls))
                )
            }
            let visitors = try await VisitorSessions(1, with: managers[0])
            // By then, all have their connections.
            for _ in 0..<10 { _ = try await serveBurst(managers, visitors.cookies) }

            let viewsBefore = try await visitors.countViews()
            let begin = MonotonicClock.now
            var bursts: [[Hold]] = []
            repeat {
                bursts.append(try await serveBurst(managers, visitors.cookies))
            } while MonotonicClock.now - begin < Int64(seconds * 1e9)
            let elapsed = Double(MonotonicClock.now - begin) / 1e9

            let (count, changes) = (bursts.count * concurrency, try await visitors.countViews() - viewsBefore)
            guard changes == count else { throw BenchmarkError("\(count) requests have made \(changes) changes") }
            return SessionMeasurement(seconds: elapsed, requests: count, bursts: bursts)
        }

        /// - Returns: when each handler had the session.
        private func serveBurst(_ managers: [SessionManager], _ cookies: [String]) async throws -> [Hold] {
            try await withThrowingTaskGroup { group in
                for number in 0..<concurrency {
                    group.addTask {
                        let manager = managers[number % managers.count]
                        return try await manager.withSession(cookieHeaders: cookies, access: .exclusive()) { session in
                            let begin = MonotonicClock.now
                            try session.update(.views) { $0 += 1 }
                            try await Task.sleep(for: .milliseconds(1))
                            return Hold(begin: begin, end: MonotonicClock.now)
                        }.value
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
        }
    }

#endif
