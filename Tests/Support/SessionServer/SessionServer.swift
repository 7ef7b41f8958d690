// SPDX-License-Identifier: Apache-2.0

import Foundation

#if Hummingbird

    import FencedStorage
    import Hummingbird
    import LockCore
    import Logging
    import Redlock
    import SessionManagement

    /// One of the servers of a service with sessions, for trials, which kill and stop it.
    ///
    ///     SessionServer PLAN-FILE SOCKET
    ///
    /// On standard output, it tells what it logs.
    @main
    struct SessionServer {
        static func main() async throws {
            let arguments = CommandLine.arguments
            guard arguments.count == 3 else { exit(64) }
            // A trial that crashes takes its processes with it.
            FileHandle.standardInput.readabilityHandler = { if $0.availableData.isEmpty { exit(1) } }
            let plan = try JSONDecoder().decode(ServerPlan.self, from: Data(contentsOf: URL(filePath: arguments[1])))
            plan.mistake?.plant()

            var locks = RedlockConfiguration()
            locks.maximumTTL = plan.lockTTL
            let redlock = try RedlockClient(nodes: plan.nodes, configuration: locks)
            var configuration = SessionConfiguration()
            configuration.lockTTL = plan.lockTTL
            let logger = Logger(label: "server") { StreamLogHandler.standardOutput(label: $0) }
            let sessions = try SessionManager(
                store: try await store(of: plan),
                redlock: redlock,
                configuration: configuration,
                logger: logger
            )
            // That of a server that was killed is still there.
            try? FileManager.default.removeItem(atPath: arguments[2])
            var application = Application(
                router: TrialRoutes.router(sessions, plan),
                configuration: .init(address: .unixDomainSocket(path: arguments[2])),
                logger: logger
            )
            application.addServices(redlock)
            try await application.runService()
        }

        /// Waits for the store, as a server that is started in an outage would.
        private static func store(of plan: ServerPlan) async throws -> SessionStore {
            while true {
                do {
                    if let store = try await plan.mistake?.store(plan.store) { return store }
                    return try await SessionStore.redis(plan.store)
                } catch let error as StorageError where [.unreachable, .timedOut].contains(error.code) {
                    try await Task.sleep(for: .milliseconds(200))
                }
            }
        }
    }

#else

    /// There is no service without Hummingbird.
    @main
    struct SessionServer {
        static func main() { exit(64) }
    }

#endif
