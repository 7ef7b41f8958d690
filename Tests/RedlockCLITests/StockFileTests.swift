// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(3)))
struct StockFileTests {
    @Test(arguments: StockCommandTests.Kind.allCases)
    func catalogueIsImportedSoldAndExported(_ kind: StockCommandTests.Kind) async throws {
        try await kind.withShop(exercise)
    }

    private func exercise(_ shop: StockCommandTests.Shop) async throws {
        @discardableResult
        func run(_ line: String, _ input: String = "", exitCode: Int = 0) async throws -> Executable.Result {
            let result = try await Executable.run(
                ["stock"] + line.components(separatedBy: " "),
                environment: ["REDLOCK_STOCK": shop.url],
                input: input
            )
            #expect(result.exitCode == exitCode, "\(line): \(result)")
            return result
        }
        let header = "sku,location,quantity\n"
        let file = header + "=1+1,a,0\nMug,a,1\nmug,a,10\n"
        try await run("init")
        let preview = try await run("import - --dry-run", file, exitCode: 64)
        #expect(preview.errors.contains("differ only in case"))
        #expect(try await run("export").output == "sku,location,quantity,stock_version\n")
        #expect(try await run("import - --key launch --allow-similar-skus", file).output.hasPrefix("3 created"))
        try await run("reserve mug 2 --key first --for 1h")
        try await run("reserve mug 5 --key order --for 1h --replacing first --at a")
        try await run("extend order --for 2h")
        try await run("import -", header + "cap,a,1\nmug,a,4\n", exitCode: 1)
        try await run("split order mug 3 --key parcel")
        #expect(try await run("holds --limit 1").output.contains("parcel") == false)
        #expect(try await run("holds --after order").output.contains("parcel"))
        try await run("commit parcel")
        try await run("refund parcel mug 1 --key return")
        try await run("transfer mug 2 --from a --to b --key move")
        try await run("reserve mug 3 --key far --for 1h --at b", exitCode: 1)
        try await run("import - --key launch", file)
        let export = try await run("export").output
        #expect(
            Set(export.replacing(/,v[0-9].*/, with: "").split(separator: "\n").dropFirst()) == [
                "'=1+1,a,0", "Mug,a,1", "mug,a,6", "mug,b,2",
            ]
        )
        #expect(
            try await run("import -", export).output.hasPrefix("0 created, 0 changed, 4 unchanged\nSKU from \"sku\"")
        )
        try await run("import - --key launch --dry-run", header + "mug,a,99\n", exitCode: 1)
        #expect(try await run("import -", "sku,Raktár,qty\nmug,a,6\n", exitCode: 64).errors.contains("--at"))
        let mapping = "--sku-column item --quantity-column n --location-column raktár --duplicates sum --skip-invalid"
        #expect(
            try await run("import - " + mapping, "Item,Raktár,N\nmug,a,2\nmug,a,4\ncap,a,?").output.contains(
                "1 unchanged"
            )
        )
        try await run("import -", header + "pin,a,50\n")
        try await run("reserve" + String(repeating: " pin 1", count: 50) + " --key long --for 1h")
        try await run("reserve pin 1 --key more --for 1h", exitCode: 1)
        try await run("audit")
    }
}
