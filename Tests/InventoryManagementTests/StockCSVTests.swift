// SPDX-License-Identifier: Apache-2.0

import InventoryManagement
import Testing

struct StockCSVTests {
    @Test(arguments: [
        "sku,location,quantity\nmug,berlin,1200\n",
        "\u{FEFF}Stock list;;\r\n;;\r\nSKU;Location;Quantity\r\n\"mug\"; berlin ;1.200,00\r\n;;\r\n",
        "sku,qty\nmug,1.200E+03", "sku,name,qty\nmug,\"A mug,\nblue\",1200",
        "Quantity\tSKU\r1 200\tmug",
        "Handle,Title,SKU,HS Code,COO,berlin\nmug,\"A \"\"big\"\",\nmug\",mug,,,1200\ncap,Cap,cap,,,not stocked",
        "Handle,SKU,Location,Available (not editable),On hand (current),On hand (new)\nmug,mug,berlin,1200,1200,",
        "ID,Type,SKU,\"In stock?\",Stock\n1,simple,mug,1,1200\n2,variation,cap,1,parent\n3,simple,,1,4",
        "SKU,In stock?,Stock,Attribute 1 name,Meta: x\nmug,1,1200",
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
        ("Handle,SKU,Price\na,a,899", "--quantity-column"), ("SKU,Quantity,Counted units\na,4,3", "--quantity-column"),
        ("sku,qty,committed\nmug,1200,4", "--quantity-column"), ("SKU,On hand,Available\na,5,1", "--quantity-column"),
        ("sku,qty,note\na,1,200,\nb,3,", "row 2: it has 4 cells"),
        ("sku,name,qty,price\na,A,6,9\nb,4,120", "row 3: it has 3 cells"),
        ("sku,qty,\na,5,9", "without a title"), ("sku,name,qty\na,\"A,5\nb,B\",6", "stray quote"),
        ("sku,name,qty\ra,\"A,5\rb,B\",6", "stray quote"),
        ("Handle,SKU,COO,Berlin\na,a,,3\nHandle,SKU,COO,Paris\nb,b,,9", "its own file"),
        ("Item,Quantity\na,3", "--sku-column"), ("Item,Units\na,3", "--quantity-column"),
        ("sku,qty\na,+5", "stock receive"),
        ("sku,qty,counted\na,1,2\na,1,2", "--duplicates"),
        ("sku,qty" + String(repeating: ",x", count: 16_384), "16384 columns"),
        ("sku,qty\n4.00638E+12,2", "as text"), ("sku,qty\n#REF!,2", "as text"),
        ("sku,qty\na,\"1,250\"", "--decimal-mark"),
        ("sku,qty\na,1\na,1", "--duplicates"), ("Variant SKU,Variant Inventory Qty\na,", "no row has stock"),
        ("sku,location,quantity,stock_version\na,x,1,v1_1_0", "its version"),
        (
            "sku,qty\n" + String(repeating: "a,x\n", count: 30),
            "row 21: the quantity \"x\" is not a whole number\n… and 10 more"
        ),
    ])
    func aRefusalNamesItsRemedy(_ text: String, _ remedy: String) {
        let error = #expect(throws: StockError.self) { try StockCSV(Array(text.utf8)) }
        #expect(error?.message.contains(remedy) == true)
    }

    @Test(arguments: [
        "sku,qty,is_in_stock\na,50.0000,0\nb,50,0\nc,2,1",
        "sku,product_online,qty,is_in_stock\na,2,5,1\nb,2,,1\nc,1,2,1",
        "source_code,sku,status,quantity\nx,a,0,5\nx,b,0,5\nx,c,1,2",
        "SKU,Published,In stock?,Stock\na,-1,1,5\nb,1,0,\nc,1,1,2",
        "Handle,Variant SKU,Variant Inventory Qty,Status\nh,a,5,archived\nh,b,5,\ni,c,2,active",
    ])
    func whatTheShopDoesNotSellIsImportedAsZero(_ text: String) throws {
        #expect(try StockCSV(Array(text.utf8)).quantities.map(\.quantity) == [0, 0, 2])
    }

    @Test(arguments: [
        (StockCSV.DecimalMark.point, "1,250"), (.comma, "1.250"), (.point, "1250.000"), (.comma, "1 250,0"),
    ])
    func aDeclaredDecimalMarkDecides(_ mark: StockCSV.DecimalMark, _ number: String) throws {
        var options = StockCSV.Options()
        options.decimalMark = mark
        #expect(try StockCSV(Array("sku;qty\na;\(number)".utf8), options: options).quantities[0].quantity == 1_250)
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

    @Test
    func numericSKUsLoseShopifysApostrophe() throws {
        #expect(try StockCSV(Array("Variant SKU,Variant Inventory Qty\n'0417,1".utf8)).quantities[0].sku == "0417")
    }

    @Test(arguments: [
        "\"b\"c,x,1", "b,x,1.200", "b,x,1,200", "b,x,1.5", "b,x,1.2E+05", "b,x,-1", "b,x,", ",x,1", "a,x,2", "\"b,x,1",
        "b,x,nan", "b,x,0x10",
        "b,x,\(Int.max)",
    ])
    func badRowsAreNamed(_ row: String) {
        let error = #expect(throws: StockError.self) {
            try StockCSV(Array("sku,location,quantity\na,x,1\n\(row)".utf8))
        }
        #expect(error?.message.hasPrefix("row 3: ") == true)
    }
}
