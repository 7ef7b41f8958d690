// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
package import RedisTransport
import RedlockSupport

/// The results of checking a store's reported settings against the requirements of the use cases.
package struct StoreDiagnosis: Sendable {
    /// A requirement that a store is checked for.
    package enum Requirement: String, Sendable {
        case answers
        case durability
        case eviction
        case primary
        case failover
        case separation
        case localDisk
        case privacy
        case schemas
        case clock
        case connections
        case size

        package var title: String {
            switch self {
            case .answers: "answers"
            case .durability: "fsync before the reply"
            case .eviction: "evicts no keys"
            case .primary: "takes writes"
            case .failover: "no replica lags"
            case .separation: "grants no locks"
            case .localDisk: "on a local disk"
            case .privacy: "private to its users"
            case .schemas: "schema versions"
            case .clock: "clock"
            case .connections: "connections"
            case .size: "size"
            }
        }
    }

    package struct Finding: Hashable, Sendable {
        package let need: Requirement
        package let verdict: CheckVerdict
        package let reason: String
        package var remedy: String?
        /// Whether services cannot use the store, as opposed to a risk.
        package var stopsWork: Bool = false

        package static func pass(_ need: Requirement, _ reason: String) -> Finding {
            Finding(need: need, verdict: .pass, reason: reason)
        }

        package static func fail(_ need: Requirement, _ reason: String, _ remedy: String, stopsWork: Bool = false)
            -> Finding
        {
            let stops: Bool = stopsWork || [.answers, .primary, .schemas].contains(need)
            return Finding(need: need, verdict: .fail, reason: reason, remedy: remedy, stopsWork: stops)
        }

        package static func unknown(_ need: Requirement, _ reason: String, _ remedy: String? = nil) -> Finding {
            Finding(need: need, verdict: .unknown, reason: reason, remedy: remedy)
        }
    }

    /// The address of the store, without a password.
    package let store: String
    /// The server's product name and version, or nil if it did not respond.
    package var server: String?
    /// The names of the use cases that have data in the store.
    package var contents: [String] = []
    /// The number of entries in `contents` that only a loss of data can remove, or nil if they could not be read.
    package var permanentContentCount: Int?
    package var findings: [Finding] = []

    package var failures: [Finding] { findings.filter { $0.verdict == .fail } }

    /// The servers that grant locks.
    package struct LockNodes: Sendable {
        package let keyPrefix: String
        let endpoints: [RedisEndpoint]

        package init(keyPrefix: String, endpoints: [RedisEndpoint]) {
            self.keyPrefix = keyPrefix
            self.endpoints = endpoints
        }
    }

    static let readOnlyUserFinding: Finding = .unknown(
        .primary,
        "this user is read-only",
        "that is enough for monitoring; services need write privileges"
    )

    /// The maximum acceptable clock skew, which matches the scheduler's default.
    private static let clockTolerance: Duration = .seconds(5)

    package init(store: String) {
        self.store = store
    }

    /// Checks the settings of a database, and the versions of the given schemas in it.
    package mutating func examine(_ database: any SQLDatabase, file: String?, schemas: [(String, Schema)]) async throws
    {
        if let file {
            try await examine(file: file, database)
        } else {
            try await examine(server: database, schemas: schemas)
        }
        guard !findings.contains(where: { $0.need == .schemas }) else { return }
        findings.append(try await Self.versions(of: schemas, in: database))
    }

    private static func versions(of schemas: [(String, Schema)], in database: any SQLDatabase) async throws -> Finding {
        var found: [(name: String, version: Int, known: Int)] = []
        var pending: [String] = []
        for (name, schema) in schemas {
            let state: SchemaState = try await database.state(of: schema)
            guard let version = state.version else { continue }
            if schema.isPending(state) { pending.append(name) }
            found.append((name, version, schema.version))
        }
        func list(_ schemas: [(name: String, version: Int, known: Int)]) -> String {
            schemas.map {
                "\($0.name) \($0.version)" + ($0.version == $0.known ? "" : " (this redlock knows \($0.known))")
            }
            .joined(separator: ", ")
        }
        if found.contains(where: { $0.version > $0.known }) {
            return .fail(.schemas, list(found), "a newer version created these tables: update this program")
        }
        guard pending.isEmpty else {
            return .fail(
                .schemas,
                "\(list(found)); migrations are pending for \(pending.joined(separator: ", "))",
                "run `redlock store migrate`"
            )
        }
        return .pass(.schemas, found.isEmpty ? "no tables of this package" : list(found))
    }

    /// Compares the clock of the store, which decides what is due and what has expired, with that of this machine.
    ///
    /// - Parameter read: Returns the store's time, in milliseconds since 1970.
    static func clock(_ read: () async throws -> Int64) async rethrows -> Finding {
        let before = UnixTime(Date())
        let time = UnixTime(milliseconds: try await read())
        return clock(time, readBetween: before, and: UnixTime(Date()))
    }

    static func clock(_ time: UnixTime, readBetween before: UnixTime, and after: UnixTime) -> Finding {
        let ahead = time - after
        let behind = before - time
        let tolerance = clockTolerance
        guard max(ahead, behind) > tolerance else {
            return .pass(.clock, "within \(tolerance.briefText) of this machine's")
        }
        let distance = ahead > .zero ? "\(ahead.briefText) ahead of" : "\(behind.briefText) behind"
        return .fail(
            .clock,
            "\(distance) this machine's",
            "synchronise both with NTP: this clock decides what is due and what has expired"
        )
    }
}
