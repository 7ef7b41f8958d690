// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite && PostgreSQL

    import Foundation
    import Synchronization
    import TestSupport
    import Testing
    import TrialSupport

    /// The processes of the shop.
    final class ShopServers: Sendable {
        private let environment: [String: String]
        private let folder: URL
        private let servers = Mutex<[Int: (process: Process, port: Int)]>([:])

        init(count: Int, nodes: [String], database: String, bank: String, in folder: URL) async throws {
            self.folder = folder
            environment = [
                "REDLOCK_REDIS": nodes.joined(separator: ","), "SHOP_DATABASE": database, "SHOP_BANK": bank,
                "SHOP_PRINTERS": folder.path, "SHOP_PORT": "0", "SHOP_TTL": "2",
            ]
            // At the same moment, as a deploy does it.
            try await withThrowingDiscardingTaskGroup { group in
                for number in 0..<count { group.addTask { try await self.start(number) } }
            }
        }

        var anyPort: Int { servers.withLock { $0.values.map(\.port) }.randomElement() ?? 0 }

        var areAllRunning: Bool { servers.withLock { $0.values.allSatisfy(\.process.isRunning) } }

        func killAndStart(_ number: Int) async throws {
            send(SIGKILL, to: number)
            try await start(number)
        }

        func stop(_ number: Int, for time: Duration) async throws {
            send(SIGSTOP, to: number)
            defer { send(SIGCONT, to: number) }
            try await Task.sleep(for: time)
        }

        func end() {
            for number in servers.withLock({ Array($0.keys) }) { send(SIGKILL, to: number) }
        }

        private func send(_ signal: Int32, to number: Int) {
            guard let process = servers.withLock({ $0[number]?.process }), process.isRunning else { return }
            kill(process.processIdentifier, signal)
        }

        private func start(_ number: Int) async throws {
            let log = folder.appending(path: "\(UUID()).log")
            try Data().write(to: log)
            let (process, output) = (Process(), try FileHandle(forWritingTo: log))
            defer { try? output.close() }
            process.executableURL = URL(filePath: BuiltProgram.path("ExampleShop"))
            process.environment = environment.merging(["SHOP_NAME": "shop-\(number)"]) { $1 }
            (process.standardOutput, process.standardError) = (output, output)
            try process.run()
            servers.withLock { $0[number] = (process, $0[number]?.port ?? 0) }
            func said() throws -> String { String(decoding: try Data(contentsOf: log), as: UTF8.self) }
            try await eventually("the shop sells", within: .seconds(90)) {
                try said().contains("sells at") || !process.isRunning
            }
            let text = try said()
            let port = try #require(text.firstMatch(of: /sells at .*:(\d+)/).flatMap { Int($0.1) }, "\(text)")
            servers.withLock { $0[number] = (process, port) }
        }
    }

    /// A buyer, whose requests go to any server, and who sends a form again that had no answer.
    struct Buyer {
        private let name: String
        private let servers: ShopServers
        private let browser = Browser()

        init(_ name: String, at servers: ShopServers) {
            (self.name, self.servers) = (name, servers)
        }

        /// - Returns: the IDs of the orders that the shop has acknowledged.
        func shop(orders count: Int) async throws -> [String] {
            var page = try await request("GET", "/")
            while !page.contains("action=/orders") {
                _ = try await request("POST", "/sign-in", form: form(name, on: page))
                page = try await request("GET", "/")
            }
            var identifiers: [String] = []
            for number in 0..<count {
                for sku in number == 1 ? ["mug", "poster"] : ["mug"] {
                    _ = try await request("POST", "/cart", form: form(sku, on: page))
                }
                page = try await request("GET", "/")
                let identifier = String(try #require(page.firstMatch(of: /value="([0-9a-f-]{36})"/)).1)
                _ = try await request("POST", "/orders", form: form(identifier, on: page))
                identifiers.append(identifier)
                try await Task.sleep(for: .milliseconds(300))
            }
            return identifiers
        }

        /// Returns whether the shop refuses an order with 401, and no longer knows the buyer afterwards.
        func isSignedOutByAnOrder() async throws -> Bool {
            let page = try await request("GET", "/")
            let identifier = String(try #require(page.firstMatch(of: /value="([0-9a-f-]{36})"/)).1)
            let order = TrialRequest("POST", "/orders", cookie: browser.cookie, form: try form(identifier, on: page))
            guard try await order.send(toPort: servers.anyPort)?.status == 401 else { return false }
            return try await request("GET", "/").contains("action=/sign-in")
        }

        private func form(_ value: String, on page: String) throws -> String {
            let token = try #require(page.firstMatch(of: /name=csrf value="([^"]*)"/)).1
            return "csrf=\(token)&value=\(value)"
        }

        private func request(_ method: String, _ path: String, form: String = "") async throws -> String {
            while true {
                let request = TrialRequest(method, path, cookie: browser.cookie, form: form)
                if let answer = try? await request.send(toPort: servers.anyPort) {
                    for header in answer.headers("Set-Cookie") { browser.take(header) }
                    if answer.status < 500, answer.status != 409 {
                        try #require(answer.status < 400, "\(path): \(answer.body)")
                        return answer.body
                    }
                }
                try await Task.sleep(for: .milliseconds(50))
            }
        }
    }

#endif
