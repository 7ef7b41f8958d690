// SPDX-License-Identifier: Apache-2.0

import InventoryManagement
import RedlockTesting

/// What the processes of a shop are told by a file.
struct SellerPlan: Codable {
    /// What a shop does wrong that a trial must find.
    enum Mistake: String, Codable, CaseIterable {
        /// The number of units is read under a lock, and written when the buyer has paid: nothing but the lock protects it.
        case lockAlone
        /// A buyer is sold what was there when he began to pay.
        case checkedFirst
        /// Each line of an order is compared with what is there, and not all lines of one article together.
        case linesCheckedAlone
        /// An article has several rows; a buyer gets units of a free row with enough, and all rows together are never looked at.
        case rowsNotAdded

        /// What a buyer asks for, so that the mistake shows.
        func order(from cart: [StockLine]) -> [StockLine] {
            switch self {
            // One line: what is sold of an order whose next line is sold out is never told, and would hide the mistake.
            case .lockAlone, .checkedFirst: [cart[0]]
            // Together more than half of what there is.
            case .linesCheckedAlone: [10, 9].map { StockLine(cart[0].sku, $0) }
            // One unit is left in each row, as their number is odd.
            case .rowsNotAdded: [StockLine(SellerPlan.article(0), 2)]
            }
        }

        /// How many rows each article has.
        var rowCount: Int { self == .rowsNotAdded ? 4 : 1 }
    }

    /// What a buyer does with the units that are kept for him.
    enum Payment {
        case made, failed, forgotten
    }

    /// The nodes that grant locks.
    var nodes: [String]
    /// The PostgreSQL server with the stock.
    var database: String
    var lockTTL: Duration
    /// How many processes share the buyers.
    var processes: Int
    var buyers: Int
    /// How many articles there are; a quarter of the buyers want the first one.
    var articles: Int
    /// When the first buyer comes, in seconds since 1970.
    var start: Double
    /// For how long buyers come.
    var duration: Duration
    var holdTime: Duration
    var mistake: Mistake?

    static func article(_ number: Int) -> String { "article-\(number)" }

    /// The chance of a buyer: the same whichever process serves him, and however often.
    func chance(of buyer: Int) -> SeededRandom { SeededRandom(seed: UInt64(buyer) &* 0x9E37_79B9_7F4A_7C15) }

    func cart(_ random: inout SeededRandom) -> [StockLine] {
        var numbers: Set<Int> = []
        for _ in 0..<[1, 1, 1, 2, 2, 3][Int.random(in: 0..<6, using: &random)] {
            let isPopular = Int.random(in: 0..<4, using: &random) == 0
            numbers.insert(isPopular ? 0 : Int.random(in: 0..<articles, using: &random))
        }
        return numbers.sorted().map { StockLine(Self.article($0), 1) }
    }

    func payment(_ random: inout SeededRandom) -> Payment {
        switch Int.random(in: 0..<100, using: &random) {
        case 0..<10: .failed
        case 10..<15: .forgotten
        default: .made
        }
    }
}
