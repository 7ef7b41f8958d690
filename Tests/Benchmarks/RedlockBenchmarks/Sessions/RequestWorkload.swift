// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import FencedStorage
    import LocalRedis
    import SessionManagement

    /// Requests in this process, each with the next session: what lies between a handler and the store.
    struct RequestWorkload {
        let store: LocalRedisServer
        let subject: SessionRow.Subject
        let concurrency: Int
        let seconds: Double

        /// Serves a request of the session with the given number.
        private typealias Request = @Sendable (Int) async throws -> Void

        func measure() async throws -> SessionMeasurement {
            let manager = try SessionManager(store: try await .redis(store.url))
            let visitors = try await VisitorSessions(VisitorSessions.usualCount, with: manager)
            let request = try await request(of: visitors)
            // What the first requests cost, connections and memory, is not measured.
            _ = try await serve(request, seconds: 0.3)

            let viewsBefore = try await visitors.countViews()
            let writesBefore = try await countWrites()
            let (usage, begin) = (ProcessUsage.now, MonotonicClock.now)
            let count = try await serve(request, seconds: seconds)
            var measurement = SessionMeasurement(seconds: Double(MonotonicClock.now - begin) / 1e9, requests: count)
            measurement.processorSeconds = ProcessUsage.now.processorSeconds - usage.processorSeconds
            measurement.writes = try await countWrites() - writesBefore

            let changes = try await visitors.countViews() - viewsBefore
            guard changes == (subject == .merge ? count : 0) else {
                throw BenchmarkError("\(count) requests with \(subject.rawValue) have made \(changes) changes")
            }
            return measurement
        }

        private func countWrites() async throws -> Int {
            try await ServerCounters.read(from: store).calls["set"] ?? 0
        }

        /// - Returns: how many requests were served.
        private func serve(_ request: @escaping Request, seconds: Double) async throws -> Int {
            let end = MonotonicClock.now + Int64(seconds * 1e9)
            return try await withThrowingTaskGroup { group in
                for first in 0..<concurrency {
                    group.addTask {
                        var count = 0
                        repeat {
                            try await request((first + count * concurrency) % VisitorSessions.usualCount)
                            count += 1
                        } while MonotonicClock.now < end
                        return count
                    }
                }
                return try await group.reduce(0, +)
            }
        }

        // MARK: Subjects

        private func request(of visitors: VisitorSessions) async throws -> Request {
            let (manager, cookies) = (visitors.manager, visitors.cookies)
            switch subject {
            case .readOnly:
                return { number in
                    _ = try await manager.withSession(cookieHeaders: [cookies[number]], access: .readOnly) { session in
                        guard try session[.views] > 0 else { throw BenchmarkError("a cookie leads to no session") }
                    }
                }
            case .merge: return { number in try await Self.addView(to: cookies[number], manager) }
            case .usualStore:
                let values = try StoredJSON.text(of: UsualValues(cart: VisitorSessions.cart, views: 1))
                return try await readingAndWriting(values) { text in
                    var values = try StoredJSON.value(UsualValues.self, of: text)
                    values.views += 1
                    return try StoredJSON.text(of: values)
                }
            default:
                let session = try await storedSession(visitors)
                return try await readingAndWriting(session) { $0 }
            }
        }

        private static func addView(to cookie: String, _ manager: SessionManager) async throws {
            _ = try await manager.withSession(cookieHeaders: [cookie], access: .merge) { session in
                try session.update(.views) { $0 += 1 }
            }
        }

        /// A session as the store has it, which has changed a few times.
        private func storedSession(_ visitors: VisitorSessions) async throws -> String {
            let (manager, cookie) = (visitors.manager, visitors.cookies[0])
            for _ in 0..<10 { try await Self.addView(to: cookie, manager) }
            let id = try await manager.withSession(cookieHeaders: [cookie], access: .readOnly) { $0.id ?? "" }.value
            guard let session = try await store.send("GET", "sessions/kept/\(id)") else {
                throw BenchmarkError("the store has its sessions under other keys")
            }
            return session
        }

        /// Reads a text and writes what becomes of it, in two round trips, as usual session stores do.
        private func readingAndWriting(
            _ first: String,
            _ change: @escaping @Sendable (String) throws -> String
        ) async throws -> Request {
            let server = try RedisDataServer(store.url, for: "values", configuration: .init(name: "benchmark"))
            for number in 0..<VisitorSessions.usualCount {
                _ = try await server.sendCommand(["SET", "benchmark/\(number)", first])
            }
            return { number in
                let key = "benchmark/\(number)"
                let text = try await server.sendCommand(["GET", key], isRead: true).text ?? ""
                _ = try await server.sendCommand(["SET", key, try change(text), "EX", "1800"])
            }
        }
    }

    /// What usual session stores keep: the values alone.
    private struct UsualValues: Codable {
        var cart: [String]
        var views: Int
    }

#endif
