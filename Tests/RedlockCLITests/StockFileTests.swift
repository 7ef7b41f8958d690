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
        #expect(try await run("import - --dry-run", file).output.contains(/\nmug +a +- +10 +created\n/))
        #expect(try await run("export").output == "sku,location,quantity,stock_version\n")
        #expect(try await run("import - --key launch", file).output.hasPrefix("3 created"))
        try await run("reserve mug 2 --key first --for 1h")
        try await run("reserve mug 5 --key order --for 1h --replacing first --at a")
        try await run("extend order --for 2h")
        try await run("import - --new-skus", header + "cap,a,1\nmug,a,4\n", exitCode: 1)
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
        let refusal = try await run(
            "import -",
            "sku,qty,counted\nTotal,1,1\nmug,\"1,250\",1\nMug,1,1\nMug,1,1\n",
            exitCode: 64
        )
        for option in ["--quantity-column", "--decimal-mark", "--duplicates", "--at", "--new-skus"] {
            #expect(refusal.errors.contains(option), "\(refusal)")
        }
        let delivery = "sku,location,quantity,status\npin,a,+45,draft\nMug,a,+2,archived\n"
        try await run("receive --file - --key pallet", delivery, exitCode: 64)
        for start in ["+47 units", "nothing changed"] {
            #expect(try await run("receive --file - --key pallet --new-skus", delivery).output.hasPrefix(start))
        }
        #expect(try await run("import -", export, exitCode: 0).output.contains("1 not applied"))
        try await run("import -", header + "pin,a,50\nMug,a,0\n")
        try await run("import -", export, exitCode: 1)
        try await run("remove pin", exitCode: 1)
        try await run("remove Mug")
        #expect(try await run("import - --restore --new-skus", export).output.hasPrefix("1 created, 0 changed"))
        try await run("reserve" + String(repeating: " pin 1", count: 50) + " --key long --for 1h")
        try await run("reserve pin 1 --key more --for 1h", exitCode: 1)
        try await run("audit")
    }
}
