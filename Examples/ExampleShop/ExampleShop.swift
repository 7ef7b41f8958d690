// SPDX-License-Identifier: Apache-2.0

import Foundation

/// One server of a small shop that uses every module; start as many as you like.
///
/// `make shop` starts two.
///
/// | File | What it shows |
/// | --- | --- |
/// | `Shop.swift` | how the parts are opened, and run as services |
/// | `Storefront.swift` | sessions: a cart that any server can change |
/// | `Orders.swift` | a saga over the stock, a bank and a printer |
/// | `Bank.swift` | a participant with a database of its own |
/// | `LabelPrinters.swift` | a pool: each printer prints one label at a time |
/// | `NightlyReport.swift` | a scheduled task under an elected leader |
@main
enum ExampleShop {
    static func main() async {
        #if Hummingbird && SQLite && PostgreSQL
            do {
                return try await Shop(ShopSettings(ProcessInfo.processInfo.environment)).run()
            } catch {
                FileHandle.standardError.write(Data("shop: \(error)\n".utf8))
            }
        #else
            print("shop: build it with the traits Hummingbird, SQLite and PostgreSQL")
        #endif
        exit(1)
    }
}
