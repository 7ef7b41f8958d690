// SPDX-License-Identifier: Apache-2.0

// A conformance applies to the whole process, so these cannot be in a test bundle.

import FencedStorage
import Foundation

// swift-format-ignore: AvoidRetroactiveConformances
extension UUID: @retroactive CustomSQLConvertible {
    /// Upper-case text.
    public var sqlValue: SQLValue { .text(uuidString) }
}

// swift-format-ignore: AvoidRetroactiveConformances
extension Date: @retroactive CustomSQLConvertible {
    /// Seconds since 1970.
    public var sqlValue: SQLValue { .real(timeIntervalSince1970) }

    /// Reads those seconds.
    public init?(_ value: SQLValue) {
        guard let seconds = Double(value) else { return nil }
        self.init(timeIntervalSince1970: seconds)
    }
}

extension StoreClient {
    /// Prints the stored forms of a UUID and a date, and whether they are read back unchanged.
    static func printCustomValues() async throws {
        #if SQLite
            let database = try await SQLiteDatabase.inMemory()
            let (id, date) = (UUID(uuidString: "ABCDEF00-0000-4000-8000-000000000000"), Date(timeIntervalSince1970: 60))
            let row = try await database.run("SELECT \(id) AS id, \(date) AS date")[0]
            print(try row.get("id", as: String.self), try row.get("date", as: Double.self))
            print(try row.get("id") == id && row.get("date") == date)
        #endif
    }
}
