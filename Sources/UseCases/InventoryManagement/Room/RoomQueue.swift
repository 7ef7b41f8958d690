// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The queue of a waiting room, which all processes share through the database.
struct RoomQueue: Sendable {
    let room: String
    let process: String

    /// The notification topic on which departures of buyers are announced.
    var topic: String { "stock_room_buyers/\(room)" }

    /// A process's update of its buyers.
    struct Report: Sendable {
        /// The sequence number, which is higher than all previous ones of this process.
        let number: Int
        /// The number of the report that this one continues; nil if its arrivals are all buyers of the process.
        let base: Int?
        let changes: RoomBuyers.Changes
        /// Whether the process has no buyers left.
        let isLast: Bool
        let relevantPlaceCount: Int
    }

    /// Appends a process's new buyers to the queue, and removes those that have left.
    ///
    /// - Parameter dead: The dead processes, whose buyers are removed.
    /// - Returns: The number of buyers ahead of each buyer, and the latest report number of each process; nil if the
    ///   database lacks the report's base, because this process was presumed dead or commits were lost.
    func store(_ report: Report, without dead: Set<String>, in database: any SQLDatabase) async throws
        -> (buyersBefore: [Int64: Int], reports: [String: Int])?
    {
        try await database.write { transaction in
            guard let reports = try storeNumber(of: report, without: dead, in: transaction) else { return nil }
            let dialect: SQLDialect = transaction.dialect
            func numbers(_ buyers: Set<Int64>) -> SQL {
                let list: String = StoredJSON.text(ofRows: buyers.sorted().map { [.integer($0)] }, named: ["buyer"])
                let table: JSONTable = JSONTable("\(list)", as: "present", ["buyer": "bigint"], for: dialect)
                return "(SELECT \(sql: table["buyer"]) AS buyer FROM \(sql: table.source))"
            }
            let hasLeft: SQL =
                report.base == nil
                ? "NOT IN \(sql: numbers(report.changes.arrived))" : "IN \(sql: numbers(report.changes.departed))"
            let leftCount = try transaction.run(
                """
                DELETE FROM stock_room_buyers WHERE room = \(room) AND (
                    \(sql: dialect.isOne("process", of: dead)) OR process = \(process) AND buyer \(sql: hasLeft)
                )
                """
            )
            try transaction.run(
                """
                INSERT INTO stock_room_buyers (room, place, process, buyer)
                SELECT \(room), last + row_number() OVER (ORDER BY buyer), \(process), buyer
                FROM (SELECT coalesce(max(place), 0) AS last FROM stock_room_buyers WHERE room = \(room)) AS queue,
                    \(sql: numbers(report.changes.arrived)) AS newcomers
                WHERE buyer NOT IN (SELECT buyer FROM stock_room_buyers WHERE room = \(room) AND process = \(process))
                """
            )
            if leftCount > 0 { try transaction.announceChange(of: topic) }
            return (try buyersBefore(amongFirst: report.relevantPlaceCount, in: transaction), reports)
        }
    }

    /// Locks the room's row and stores the number of this process's report.
    ///
    /// The lock serialises reports, which keeps the queue in report order and prevents deadlocks.
    ///
    /// - Returns: The latest report number of each process that has buyers in the room; nil if the base is missing.
    private func storeNumber(of report: Report, without dead: Set<String>, in transaction: any SQLTransaction) throws
        -> [String: Int]?
    {
        try transaction.run("INSERT INTO stock_rooms (name, reports) VALUES (\(room), '{}') ON CONFLICT DO NOTHING")
        let row = try transaction.row(
            "SELECT reports FROM stock_rooms WHERE name = \(room) \(sql: transaction.dialect.forUpdate)"
        )
        var reports: [String: Int] = try row?.getJSON("reports") ?? [:]
        guard report.base == nil || report.base == reports[process] else { return nil }
        for process in dead { reports[process] = nil }
        reports[process] = report.isLast ? nil : report.number
        try transaction.run("UPDATE stock_rooms SET reports = \(StoredJSON.text(of: reports)) WHERE name = \(room)")
        return reports
    }

    /// Returns the number of buyers ahead of each buyer of this process that has one of the first places.
    func buyersBefore(amongFirst count: Int, in database: any SQLDatabase) async throws -> [Int64: Int] {
        try await database.read { try buyersBefore(amongFirst: count, in: $0) }
    }

    private func buyersBefore(amongFirst count: Int, in transaction: any SQLTransaction) throws -> [Int64: Int] {
        let rows = try transaction.rows(
            """
            SELECT buyer, buyers_before FROM (
                SELECT process, buyer, row_number() OVER (ORDER BY place) - 1 AS buyers_before
                FROM stock_room_buyers WHERE room = \(room) ORDER BY place LIMIT \(count)
            ) AS queue WHERE process = \(process)
            """
        )
        return try rows.reduce(into: [:]) { $0[try $1.get("buyer")] = try $1.get("buyers_before", as: Int.self) }
    }
}
