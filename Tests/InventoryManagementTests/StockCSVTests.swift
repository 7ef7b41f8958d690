// SPDX-License-Identifier: Apache-2.0

import InventoryManagement
import Testing

struct StockCSVTests {
    @Test(arguments: [
        "sku,location,quantity\nmug,berlin,1200\n",
        "\u{FEFF}Stock list;;\r\n;;\r\nSKU;Location;Quantity\r\n\"mug\"; berlin ;1.200,00\r\n;;\r\n",
        "sku,qty\nmug,1.200E+03", "sku,qty,committed\nmug,1200,4",
        "Quantity\tSKU\r1 200\tmug",
        "Handle,Title,SKU,HS Code,COO,berlin\nmug,\"A \"\"big\"\",\nmug\",mug,,,1200\ncap,Cap,cap,,,not stocked",
        "Handle,SKU,Location,Available (not editable),On hand (current),On hand (new)\nmug,mug,berlin,1200,1200,",
        "ID,Type,SKU,\"In stock?\",Stock\n1,simple,mug,1,1200\n2,variation,cap,1,parent\n3,simple,,1,4",
        "Handle,Title,SKU,Price,Inventory quantity\nmug,Mug,mug,899.00,1200",
        "URL handle,SKU,Inventory tracker,Inventory quantity\nmug,mug,shopify,1200\ncap,cap,,0\npen,pen,shopify,",
        "Handle,SKU,Location,Unavailable,Committed,Available,On hand\nmug,mug,berlin,1,4,1200,1205",
        "Handle,SKU,Location,Unavailable,Committed,Available,On hand (current),On hand (new)\nmug,mug,berlin,1,4,2,7,1205",
    ])
    func formsGiveTheSameResult(_ text: String) throws {
        #expect(
            try StockCSV(Array(text.utf8), location: "berlin").quantities == [StockQuantity("mug", at: "berlin", 1_200)]
        )
    }

    @Test(arguments: [
        ("Handle,SKU,Price\na,a,899", "--quantity-column"),
        ("Handle,SKU,HS Code,COO,Depot,Unit cost (EUR)\na,a,,,1,9", "--quantity-column"),
        ("Handle,SKU,HS Code,COO,Depot,Retail\na,a,,,1,899.00", "--quantity-column"),
        ("Handle,SKU,COO,A,B,Summe\na,a,,2,3,5", "--quantity-column"),
        ("Handle,SKU,COO,合計,A,B\na,a,,5,2,3\nb,b,,2,1,1\nc,c,,4,not stocked,4\nd,d,,9,8,1", "\"合計\" equals the sum"),
        ("Handle,SKU,COO,A,B,Both\na,a,,2,0,2\nb,b,,0,1,1\nc,c,,4,0,4", "\"Both\" equals the sum"),
        ("SKU,Quantity,Counted units\na,4,3", "--quantity-column"),
        ("Handle,SKU,COO,Stock,Berlin\na,a,,3,not stocked\nb,b,,not stocked,7", "Berlin"),
        ("Handle,SKU,COO,Stock,Berlin\na,a,,3,3", "Berlin"),
        ("sku,qty,note\na,1,200,\nb,3,", "row 2: it has more cells"),
        ("sku,qty,note\nb,3,\na,1,200,", "row 3: it has more cells"),
        ("sku,name,price,qty,note\na,Mug, large,12,40,\nb,cup,4,5,", "pass --quantity-column"),
        ("sku,price,qty,note\na,12,50,7,,\nb,4,5,,", "row 2: it has more cells"),
        ("sku,qty,\na,5,9", "--quantity-column"), ("Handle,SKU,COO,Berlin,Stock\na,a,,0,4", "Berlin"),
        ("Handle,SKU,COO,Berlin\na,a,,3\nHandle,SKU,COO,Paris\nb,b,,9", "its own file"),
        ("sku,name,qty\na,Mug, 12,\nb,B,3", "--quantity-column"),
        ("sku,qty,price\n\u{FEFF}Sku,Price,Qty", "its own file"),
        ("SKU,On hand,Available\na,5,1", "--quantity-column"),
        ("SKU,Warehouse,Quantity\na,berlin,3", "--location-column"), ("Item,Quantity\na,3", "--sku-column"),
        ("sku,name,qty,unit,\nb,Bolt 2,5,30,pcs", "more cells"),
        ("sku,qty\na,1\na,1", "--duplicates"), ("Variant SKU,Variant Inventory Qty\na,", "no row has stock"),
        ("sku,qty\n" + String(repeating: "a,x\n", count: 30), "row 31: "),
    ])
    func aRefusalNamesItsRemedy(_ text: String, _ remedy: String) {
        let error = #expect(throws: StockError.self) { try StockCSV(Array(text.utf8)) }
        #expect(error?.message.contains(remedy) == true)
    }

    @Test(arguments: [
        ("Handle,SKU,COO,A,B,C\na,a,,2,3,5", 1), ("Handle,SKU,COO,A,B,C\na,a,,2,3,5\nb,b,,1,1,1", 0),
        ("Handle,SKU,COO,A,B\na,a,,2,2\nb,b,,3,3\nc,c,,4,4", 1),
        ("Handle,SKU,COO,A,B,C\na,a,,2,3,5\nb,b,,1,1,2\nc,c,,1,1,7", 1),
        ("group,sku,qty\nTotal (all stores),2,7", 1), ("sku,bin,qty\na,X Total,7\nb,*Total¹,2", 2),
        ("Handle,SKU,COO,A\nTotal,4,,18", 1), ("sku,qty\nSub-total,3", 1), ("sku,qty\nSUM-26,3", 0),
        ("Handle,SKU,Location,On hand\na,a,Total (all stores),3", 1), ("Handle,SKU,COO,A\na,Mugs Total,,3", 1),
        ("Handle,SKU,COO,A,B,C\na,a,,2,3,5\nb,b,,1,2,\nc,c,,1,3,", 2), ("Handle,SKU,COO,A,B,C,D\na,a,,2,3,-9,5", 2),
        ("Handle,Variant SKU,Variant Inventory Qty\na,a,1\na,,2", 1),
        ("Handle,Variant SKU,Variant Inventory Qty\na,a,1\na,,", 0),
    ])
    func onlyDoubtfulRowsGetAWarning(_ text: String, _ count: Int) throws {
        #expect(try StockCSV(Array(text.utf8)).warnings.count == count)
    }

    @Test(arguments: ["\n", "\r", "\r\n"])
    func strayQuotesGetAWarning(_ lineEnd: String) throws {
        let text = ["sku,name,qty", "a,\",5", "b,\",6"].joined(separator: lineEnd)
        #expect(try StockCSV(Array(text.utf8)).warnings.contains { $0.contains("stray quote") })
    }

    @Test(arguments: [(StockCSV.DuplicateRule.sum, [7, 1]), (.first, [3, 1]), (.last, [4, 1]), (.skip, [1])])
    func duplicatesFollowTheRule(_ rule: StockCSV.DuplicateRule, _ expected: [Int]) throws {
        var options = StockCSV.Options()
        (options.duplicates, options.quantityColumn) = (rule, "qty#2")
        #expect(
            try StockCSV(Array("sku,qty,qty\na,0,3\nb,0,1\na,0,4".utf8), options: options).quantities.map(\.quantity)
                == expected
        )
    }

    @Test(arguments: [
        "SKU,Qty,\na,1,recount\nb,2\nGrand Total:,9", "SKU,Location,Qty\na,x,1\na,y,2\na,Total,3",
        "Handle,SKU,Location,On hand\na,a,x,1\na,a,y,2\na,a,All\u{A0}locations,3",
        "Handle,SKU,HS Code,COO,Depot,Max-Planck-Str. 5\na,a,,,1,2",
        "Handle,SKU,COO,Depot,12 Price Street\na,a,,1,2", "sku,qty,price\na,1,200,\nb,2,300,",
    ])
    func totalsAreNoStockAndAddressesAreLocations(_ text: String) throws {
        #expect(try StockCSV(Array(text.utf8)).quantities.map(\.quantity) == [1, 2])
    }

    @Test
    func numericSKUsLoseShopifysApostropheAndRoundedOnesAreReported() throws {
        let file = try StockCSV(Array("Variant SKU,Variant Inventory Qty\n'0417,1\n4.00638E+12,2".utf8))
        #expect(file.quantities[0].sku == "0417")
        #expect(file.warnings.count == 1 && file.warnings[0].hasPrefix("row 3: the SKU looks like a number"))
    }

    @Test(arguments: [
        "\"b\"c,x,1", "b,x,1.200", "b,x,1,200", "b,x,1.5", "b,x,1.2E+05", "b,x,-1", "b,x,", ",x,1", "a,x,2", "\"b,x,1",
        "b,x,\(Int.max)",
    ])
    func badRowsAreNamed(_ row: String) {
        let error = #expect(throws: StockError.self) {
            try StockCSV(Array("sku,location,quantity\na,x,1\n\(row)".utf8))
        }
        #expect(error?.message.hasPrefix("row 3: ") == true)
    }
}
