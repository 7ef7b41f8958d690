// SPDX-License-Identifier: Apache-2.0

/// What the environment tells a server of the shop.
struct ShopSettings {
    struct Problem: Error, CustomStringConvertible {
        let description: String
    }

    /// `REDLOCK_REDIS`: the servers that grant locks, separated by commas.
    let nodes: [String]
    /// `SHOP_NAME`: tells this server from the others.
    let name: String
    /// `SHOP_PORT`: where it listens, on the loopback; 0 for any free port.
    let port: Int
    /// `SHOP_DATABASE`: `sqlite:PATH` or `postgresql://…`, for all but money.
    let database: String
    /// `SHOP_BANK`: another database, for money.
    let bank: String
    /// `SHOP_SESSIONS`: a Redis server for the sessions; without it, they are in the database.
    let sessions: String?
    /// `SHOP_PRINTERS`: a folder, in which each label printer is a file.
    let printers: String
    /// `SHOP_REPORT`: when the report is written, as a line of cron has it.
    let reportSchedule: String
    /// `SHOP_TTL`: after how many seconds others take over from a server that has died.
    let lockTTL: Duration

    init(_ environment: [String: String]) throws(Problem) {
        func text(_ name: String) throws(Problem) -> String {
            guard let text = environment[name] else {
                throw Problem(description: "\(name) is not set; `make shop` sets all")
            }
            return text
        }
        func number(_ name: String, default usual: Int) throws(Problem) -> Int {
            guard let number = Int(environment[name] ?? "\(usual)") else {
                throw Problem(description: "\(name) is no number")
            }
            return number
        }
        nodes = try text("REDLOCK_REDIS").split(separator: ",").map(String.init)
        name = try text("SHOP_NAME")
        port = try number("SHOP_PORT", default: 8080)
        database = try text("SHOP_DATABASE")
        bank = try text("SHOP_BANK")
        sessions = environment["SHOP_SESSIONS"]
        printers = try text("SHOP_PRINTERS")
        reportSchedule = environment["SHOP_REPORT"] ?? "30 2 * * *"
        lockTTL = .seconds(try number("SHOP_TTL", default: 10))
    }
}
