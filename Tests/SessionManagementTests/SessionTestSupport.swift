// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import LocalRedis
import Redlock
import Synchronization
import TestSupport

@testable import SessionManagement

/// Where the sessions of a test are.
enum StoreKind: Sendable {
    case memory, redis, redisCluster
    #if SQLite && PostgreSQL
        case sqlite, postgreSQL

        /// Without the cluster, which takes seconds to start.
        static let allCases: [StoreKind] = [.memory, .redis, .sqlite, .postgreSQL]
    #else
        static let allCases: [StoreKind] = [.memory, .redis]
    #endif

    /// - Parameter body: is given what opens the storage, as each server does.
    func withStorage<Result>(
        _ body: (_ open: () async throws -> any SessionStorage) async throws -> Result
    ) async throws -> Result {
        switch self {
        case .memory:
            let sessions = MemorySessionStorage()
            return try await body { sessions }
        case .redisCluster:
            var options = LocalRedisOptions()
            options.topology = .cluster
            return try await withLocalRedis(nodes: 3, options: options) { set in
                try await body { try await RedisSessionStorage(set.urls[0] + "&allow-data-loss=true") }
            }
        case .redis:
            return try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) {
                set in
                try await body { try await RedisSessionStorage(set[0].url) }
            }
        #if SQLite && PostgreSQL
            case .sqlite:
                return try await withFolder { folder in
                    try await body {
                        try await SQLSessionStorage(SQLiteDatabase(path: folder.path + "/sessions.sqlite"))
                    }
                }
            case .postgreSQL:
                return try await withPostgreSQL { server in
                    try await body { try await SQLSessionStorage(PostgreSQLDatabase(server.url)) }
                }
        #endif
        }
    }
}

extension SessionKey where Value == Int {
    static var views: Self { SessionKey("views", default: 0, .counter) }
    static var balance: Self { SessionKey("balance", default: 0, .exclusive) }
    static var stock: Self { SessionKey("stock", default: 0) }
}

extension SessionKey where Value == Set<String> {
    static var seen: Self { SessionKey("seen", default: [], .members) }
}

extension SessionKey where Value == [String] {
    static var cart: Self { SessionKey("cart", default: []) }
}

extension SessionKey where Value == String? {
    static var theme: Self { SessionKey("theme", default: nil, .lastWriteWins) }
    static var notice: Self { SessionKey("notice", default: nil, .lastWriteWins) }
}

extension Browser {
    @discardableResult
    func request<Answer>(
        _ sessions: SessionManager,
        _ access: SessionAccess = .merge,
        route: String = "",
        _ handler: (Session) async throws -> Answer
    ) async throws -> Answer {
        // A character that takes the `;` behind it along, and other cookies.
        let headers = cookie.map { ["odd=\u{600}; theme=dark; \($0)"] } ?? []
        let answer = try await sessions.withSession(cookieHeaders: headers, access: access, route: route, handler)
        answer.setCookieHeaders.forEach(take)
        return answer.value
    }
}

/// A wall clock that a test sets.
final class SetClock: Sendable {
    private let state = Mutex(Duration.seconds(1_800_000_000))

    var wallTime: @Sendable () -> Duration { { self.state.withLock { $0 } } }

    func advance(by duration: Duration) { state.withLock { $0 += duration } }
}

/// Two servers of one service, and requests that come at the same time.
enum Servers {
    static func withServers(
        _ kind: StoreKind,
        configuration: SessionConfiguration = SessionConfiguration(),
        _ body: (_ servers: [SessionManager]) async throws -> Void
    ) async throws {
        try await kind.withStorage { open in
            var servers: [SessionManager] = []
            for _ in 0..<2 {
                servers.append(try SessionManager(store: SessionStore(try await open()), configuration: configuration))
            }
            try await body(servers)
        }
    }

    /// Has eight requests at a time come to two servers, and returns how many were answered.
    static func race(
        _ browser: Browser,
        _ servers: [SessionManager],
        count: Int = 80,
        _ handler: @escaping @Sendable (Session, Int) throws -> Void
    ) async throws -> Int {
        try await withThrowingTaskGroup(of: Int.self) { group in
            for worker in 0..<8 {
                group.addTask {
                    var answered = 0
                    for number in 0..<count / 8 {
                        do {
                            try await browser.copy.request(servers[worker % 2]) {
                                try handler($0, worker * count / 8 + number)
                            }
                            answered += 1
                        } catch let error as SessionError where error.code == .conflict {
                            // It was told, and nothing of it is kept.
                        }
                    }
                    return answered
                }
            }
            return try await group.reduce(0, +)
        }
    }
}

/// Sessions that stand before those of a store, and hand on what they do not change.
protocol SessionStorageWrapper: SessionStorage {
    var sessions: any SessionStorage { get }
}

extension SessionStorageWrapper {
    func readRevocation(of user: String) async throws -> (now: UnixTime, revocation: SessionRevocation?) {
        try await sessions.readRevocation(of: user)
    }

    func revoke(
        _ user: String,
        as identifier: String,
        except lockIdentifier: String?,
        after former: SessionRevocation?
    ) async throws -> Bool {
        try await sessions.revoke(user, as: identifier, except: lockIdentifier, after: former)
    }

    func sessions(of user: String) async throws -> [SessionSnapshot] { try await sessions.sessions(of: user) }
    func sessions(withPrefix prefix: String, after cursor: String?) async throws -> SessionPage {
        try await sessions.sessions(withPrefix: prefix, after: cursor)
    }
    func purge() async throws { try await sessions.purge() }
}

extension SessionStorage {
    func sessions(withPrefix prefix: String) async throws -> [SessionSnapshot] {
        var sessions: [SessionSnapshot] = []
        try await forEachSession(withPrefix: prefix) { sessions.append($0) }
        return sessions
    }
}
