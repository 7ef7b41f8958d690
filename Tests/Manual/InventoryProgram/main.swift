// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import InventoryManagement

let stock = try await Inventory(SQLiteDatabase.inMemory())
try await stock.receive([StockLine("mug", 40)], at: "berlin", key: IdempotencyKey("pallet-1", created: Date()))

let key = IdempotencyKey("order-42", created: Date())
let hold = try await stock.reserve([StockLine("mug", 2)], for: .seconds(900), key: key)
// Take the payment here.
try await stock.commit(hold.key)
print(try await stock.levels(of: "mug")[0].available, "left")
