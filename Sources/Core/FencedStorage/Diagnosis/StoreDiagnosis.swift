// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import Redlock
import TaskScheduling

/// Whether a store is what the use cases need, as far as it tells of itself.
struct StoreDiagnosis: Sendable {
    /// What is checked.
    enum Need: String, Sendable {
        case answers
        case durability
        case eviction
        case primary
        case failover
        case separation
        case localDisk
        case schemas
        case clock

        var title: String {
            switch self {
            case .answers: "answers"
            case .durability: "fsync before the reply"
            case .eviction: "evicts no keys"
            case .primary: "takes writes"
            case .failover: "no replica lags"
            case .separation: "grants no locks"
            case .localDisk: "on a local disk"
            case .schemas: "schema versions"
            case .clock: "clock"
            }
        }
    }

    struct Finding: Hashable, Sendable {
        let need: Need
        let verdict: Diagnosis.Verdict
        let reason: String
        var remedy: String?

        static func pass(_ need: Need, _ reason: String) -> Finding {
            Finding(need: need, verdict: .pass, reason: reason)
        }

        static func fail(_ need: Need, _ reason: String, _ remedy: String) -> Finding {
            Finding(need: need, verdict: .fail, reason: reason, remedy: remedy)
        }

        static func unknown(_ need: Need, _ reason: String, _ remedy: String? = nil) -> Finding {
            Finding(need: need, verdict: .unknown, reason: reason, remedy: remedy)
        }
    }

    /// Where it is, without a password.
    let store: String
    /// Its program and version; nil if it did not answer.
    var server: String?
    var contents: [StoreContents] = []
    var findings: [Finding] = []

    var failures: [Finding] { findings.filter { $0.verdict == .fail } }

    /// Examines a store, and writes nothing to it.
    ///
    /// - Parameters:
    ///   - settings: tell the nodes that grant locks.
    ///   - connect: gives the connection.
    init(of url: StoreURL, beside settings: Settings, connect: () async throws -> StoreConnection) async {
        store = url.description
        do {
            let connection = try await connect()
            for kind in StoreContents.allCases where try await connection.has(kind) { contents.append(kind) }
            switch connection {
            case .sql(let database):
                if let file = url.file { try await examine(file: file, database) } else { try await examine(database) }
                if !findings.contains(where: { $0.need == .schemas }) {
                    findings.append(try await Self.schemas(in: database))
                }
            case .redis(let server, let text):
                try await examine(server, beside: settings)
                if contents.contains(.ledger) { findings += await Self.layout(ofLedger: text) }
            }
        } catch {
            let reason = CommandFailure.text(of: error)
            findings = [
                .fail(.answers, reason, "start it, or correct its URL; until then, what is kept in it stands still")
            ]
        }
    }

    private static func schemas(in database: any SQLDatabase) async throws -> Finding {
        var found: [(name: String, version: Int, known: Int)] = []
        for kind in StoreContents.allCases {
            guard let version = try await database.schemaVersion(of: kind.schema.component) else { continue }
            found.append((kind.rawValue, version, kind.schema.version))
        }
        func list(_ schemas: [(name: String, version: Int, known: Int)]) -> String {
            schemas.map {
                "\($0.name) \($0.version)" + ($0.version == $0.known ? "" : " (this redlock knows \($0.known))")
            }
            .joined(separator: ", ")
        }
        if found.contains(where: { $0.version > $0.known }) {
            return .fail(.schemas, list(found), "a newer version has made these tables: update this program")
        }
        if found.contains(where: { $0.version < $0.known }) {
            return .unknown(.schemas, list(found), "the first service of this version that starts updates the tables")
        }
        return .pass(.schemas, found.isEmpty ? "no tables of this package" : list(found))
    }

    /// Nothing if the ledger is refused for another reason, which other findings tell.
    private static func layout(ofLedger url: String) async -> [Finding] {
        do {
            _ = try await ScheduleLedger.redis(url)
            return [.pass(.schemas, "this version reads the ledger")]
        } catch let error as StorageError where error.code == .newerSchema {
            return [.fail(.schemas, "a newer version has made the ledger", "update this program")]
        } catch {
            return []
        }
    }

    /// Compares the clock of the store, which decides what is due and what has expired, with that of this machine.
    ///
    /// - Parameter read: asks the store for its time, in milliseconds since 1970.
    static func clock(_ read: () async throws -> Int64) async rethrows -> Finding {
        let before = UnixTime(Date())
        let time = UnixTime(milliseconds: try await read())
        return clock(time, readBetween: before, and: UnixTime(Date()))
    }

    static func clock(_ time: UnixTime, readBetween before: UnixTime, and after: UnixTime) -> Finding {
        let (ahead, behind, tolerance) = (time - after, before - time, SchedulerConfiguration().clockTolerance)
        guard max(ahead, behind) > tolerance else {
            return .pass(.clock, "within \(tolerance.readable) of this machine's")
        }
        let distance = ahead > .zero ? "\(ahead.readable) ahead of" : "\(behind.readable) behind"
        return .fail(
            .clock,
            "\(distance) this machine's",
            "set both by NTP: this clock decides what is due and what has expired"
        )
    }
}
