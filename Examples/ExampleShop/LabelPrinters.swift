// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import Logging
    import Redlock
    import ResourceAllocation

    /// The printers that all servers share; here each is a file.
    struct LabelPrinters {
        private let pool: ResourcePool

        init(in database: any SQLDatabase, redlock: RedlockClient, _ settings: ShopSettings, logger: Logger)
            async throws
        {
            var configuration = ResourcePool.Configuration()
            configuration.lockTTL = settings.lockTTL
            pool = try await ResourcePool(
                "printers",
                in: database,
                redlock: redlock,
                configuration: configuration,
                logger: logger
            )
            let units = ["left", "right"].map {
                UnitDefinition($0, kind: "printer", protectedBy: .file("\(settings.printers)/\($0)"))
            }
            _ = try await pool.define(units)
        }

        /// Prints a label, and tells on which printer.
        ///
        /// Paper has no transactions: if the server dies just after the last line, its successor prints the label again.
        func print(_ lines: [String]) async throws -> String {
            try await pool.withClaim(UnitRequest("printer"), wait: .atMost(.seconds(3))) { claim in
                // Two labels at a time would mix their lines.
                for line in lines + [""] {
                    try Self.write(line, to: claim.units[0])
                    try await Task.sleep(for: .milliseconds(20))
                }
                return claim.units[0].name
            }
        }

        /// A server that has died may have left half a label in a printer; the next label must not begin on it.
        var cleaner: UnitCleaner {
            pool.cleaner(for: "printer") { claim in try Self.write("(torn off)\n", to: claim.units[0]) }
        }

        private static func write(_ line: String, to printer: ClaimedUnit) throws {
            guard let descriptor = printer.descriptor else { throw CocoaError(.fileNoSuchFile) }
            let file = FileHandle(fileDescriptor: descriptor)
            try file.seekToEnd()
            try file.write(contentsOf: Data("\(line)\n".utf8))
        }
    }

#endif
