// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import MicroservicesCoordination
import Redlock
import SessionManagement

/// Writes the fixtures that the command cannot write, and continues their work in `UpgradeTests`.
///
/// It uses only documented API, so that it builds against a release too.
@main
struct StoreClient {
    static let environment = ProcessInfo.processInfo.environment
    static let grant = ReceivedGrant("report", FencingToken(rawValue: 41))

    static func main() async throws {
        let arguments = CommandLine.arguments
        switch arguments[1] {
        case "sessions": try await signIn(at: environment["REDLOCK_SESSIONS"] ?? "")
        case "file": try await FileGuard(path: arguments[2]).write(grant, Array("guarded\n".utf8))
        case "values": try await printCustomValues()
        case "jobs": try await runJobs(in: openDatabase(environment["REDLOCK_SAGAS"] ?? ""))
        default:
            guard let id = SagaID(arguments[2]), let url = environment["REDLOCK_SAGAS"] else { exit(64) }
            switch arguments[1] {
            case "waits": try await runWaitingSaga(id, in: openDatabase(url))
            case "marks": try await runMarkingSaga(id, in: openDatabase(url))
            default: try await runSaga(id, at: url, crashes: arguments.last == "crash")
            }
        }
    }

    static func openDatabase(_ url: String) async throws -> any SQLDatabase {
        guard let address = StoreAddress(url) else { exit(64) }
        return try await address.openDatabase()
    }

    /// Prints the cookies of two users, and signs the second out.
    static func signIn(at url: String) async throws {
        let store: SessionStore = try await url.hasPrefix("redis") ? .redis(url) : .sql(openDatabase(url))
        let sessions = try SessionManager(store: store)
        for user in ["ada", "bob"] {
            let result = try await sessions.withSession(cookieHeaders: []) { session in
                try session.signIn(as: user)
                try session.set(SessionKey("cart", default: 0, .counter), to: 3)
            }
            print(result.setCookieHeaders[0].prefix { $0 != ";" })
        }
        try await store.signOutEverywhere("bob")
    }
}
