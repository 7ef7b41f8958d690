// SPDX-License-Identifier: Apache-2.0

import Configuration
import Hummingbird
import HummingbirdRedlock

let config = ConfigReader(provider: EnvironmentVariablesProvider())
let redlock = try await RedlockClient.setUp(config: config.scoped(to: "redlock"))

let router = Router()
router.add(middleware: RedlockErrorMiddleware())
router.get("ready") { [redlock] _, _ -> HTTPResponse.Status in await redlock.isHealthy ? .ok : .serviceUnavailable }
router.group("invoices/:id")
    .add(middleware: LockMiddleware(redlock) { "invoices/\(try $1.parameters.require("id", as: Int.self))" })
    .post { _, context in "sent under \(try context.lease.resource)" }

let port = config.int(forKey: "port", default: 8080)
let address = ApplicationConfiguration(address: .hostname("127.0.0.1", port: port))
try await Application(router: router, configuration: address, services: [redlock]).runService()
