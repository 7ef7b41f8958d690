// SPDX-License-Identifier: Apache-2.0

import Configuration
import FencedStorage
import Foundation
import Hummingbird
import HummingbirdRedlock
import LeaderElection
import Logging
import MicroservicesCoordination

struct Invoice: Codable, Equatable {
    let number: Int
}

/// Sends each invoice once, reminds its customer later, and has one instance report the total.
@main
struct Starter {
    let logger: Logger = Logger(label: "starter")
    let redlock: RedlockClient
    let database: any SQLDatabase
    let jobs: SagaLog
    let reminder: DelayedJob<Invoice, String>

    static func main() async {
        let config: ConfigReader = ConfigReader(provider: EnvironmentVariablesProvider())
        do {
            try await Starter(config.scoped(to: "redlock")).serve(on: config.int(forKey: "port", default: 8080))
        } catch {
            // Such as an outage of the lock servers at the start. An error that leaves main would be a crash.
            Logger(label: "starter").critical("the service has failed", metadata: ["reason": "\(error)"])
            exit(EXIT_FAILURE)
        }
    }

    /// Reads `REDLOCK_REDIS` and `REDLOCK_STORE`; every step is safe at each start.
    init(_ config: ConfigReader) async throws {
        redlock = try await RedlockClient.setUp(config: config, logger: logger)
        database = try await StoreAddress(config: config).openDatabase(logger: logger)
        try await database.migrate(
            "starter",
            [Migration { try $0.run("CREATE TABLE invoices (number bigint PRIMARY KEY)") }]
        )
        jobs = try await SagaLog(database)
        reminder = try DelayedJob("reminder") { (job: JobContext<Invoice>) in
            // Send the mail here, with job.id as its idempotency key. An error is retried.
            "reminded of invoice \(job.payload.number)"
        }
    }

    func serve(on port: Int) async throws {
        let identity: String = "\(ProcessInfo.processInfo.hostName):\(port)"
        let elector: LeaderElector = try LeaderElector(redlock, name: "reporter", identity: identity)
        let worker: SagaCoordinator = try await SagaCoordinator(jobs, redlock: redlock, definitions: [reminder])
        try await Application(
            router: makeRouter(),
            configuration: ApplicationConfiguration(address: .hostname("127.0.0.1", port: port)),
            // The client comes first, so that it stops last.
            services: [redlock, worker, elector.service { _ in try await report() }],
            logger: logger
        ).runService()
    }

    func makeRouter() -> Router<BasicRequestContext> {
        let router: Router<BasicRequestContext> = Router()
        router.add(middleware: RedlockErrorMiddleware())
        router.get("ready") { _, _ -> HTTPResponse.Status in await redlock.isHealthy ? .ok : .serviceUnavailable }
        router.get("invoices/:number") { _, context -> String in
            let number: Int = try context.parameters.require("number", as: Int.self)
            guard let state = try await jobs.state(of: reminder, key: "\(number)") else { throw HTTPError(.notFound) }
            return "\(state)"
        }
        let lock: LockMiddleware<BasicRequestContext> = LockMiddleware(redlock) { _, context in
            "invoices/\(try context.parameters.require("number", as: Int.self))"
        }
        router.group("invoices/:number").add(middleware: lock).post { request, context -> String in
            let invoice: Invoice = Invoice(number: try context.parameters.require("number", as: Int.self))
            let delay: Int = request.uri.queryParameters.get("remind-in", as: Int.self) ?? 86_400
            return try await send(invoice, remindingAt: Date() + Double(delay), under: context.lease)
        }
        return router
    }

    /// Commits the invoice and its reminder together, unless a later holder of the lock has written.
    func send(_ invoice: Invoice, remindingAt date: Date, under lease: Lease<Fenced>) async throws -> String {
        try await database.write(under: lease) { transaction in
            let count: Int = try transaction.run(
                "INSERT INTO invoices VALUES (\(invoice.number)) ON CONFLICT DO NOTHING"
            )
            guard count == 1 else { return "sent already" }
            try jobs.enqueue(reminder, key: "\(invoice.number)", invoice, at: date, in: transaction)
            return "sent"
        }
    }

    /// Runs in the leader alone, and is cancelled when its term ends.
    func report() async throws {
        while true {
            let count: Int = try await database.run("SELECT count(*) AS count FROM invoices")[0].get("count")
            logger.info("invoices sent", metadata: ["count": "\(count)"])
            try await Task.sleep(for: .seconds(60))
        }
    }
}
