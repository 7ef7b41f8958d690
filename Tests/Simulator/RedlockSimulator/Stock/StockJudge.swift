// SPDX-License-Identifier: Apache-2.0

import InventoryManagement

/// Judges what becomes of the stock, by what buyers and suppliers were told.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class StockJudge: @unchecked Sendable {
    /// What its maker knows of an order, or of a delivery.
    enum Outcome {
        /// It is under way, or was given up in doubt.
        case open
        /// It was told to be done.
        case done
        /// It was told that nothing came of it.
        case refused
    }

    /// Something that must count once, or not at all.
    private struct Request {
        let lines: [StockLine]
        var outcome = Outcome.open
        /// By the history of the stock: how many units of each article.
        var moved: [String: Int] = [:]
    }

    static let articles = ["ink", "mug", "pen"]

    private let judge: Judge
    private var requests: [String: Request] = [:]
    private(set) var saleCount = 0

    init(_ judge: Judge) {
        self.judge = judge
    }

    func begins(_ key: String, _ lines: [StockLine]) { requests[key] = Request(lines: lines) }

    func ended(_ key: String, _ outcome: Outcome) {
        requests[key]?.outcome = outcome
        if outcome == .done { saleCount += 1 }
    }

    func found(_ entry: StockAudit.Entry) {
        violated(
            "\(entry.level.onHand) \(entry.level.sku) are there, and \(entry.moved) by the history; \(entry.level.held) are held, and "
                + "\(entry.heldByBuyers) by holds"
        )
    }

    func violated(_ text: String) { judge.violated(.wrongStock, text) }

    /// Notes what came and went of an article.
    func judge(_ history: [StockMovement], of sku: String) {
        for movement in history {
            // Each count finds what is there.
            if movement.kind == .counted { violated("a count changed \(sku) by \(movement.quantity)") }
            requests[movement.key]?.moved[sku, default: 0] += abs(movement.quantity)
        }
    }

    func judgeOrders() {
        for (key, request) in requests.sorted(by: { $0.key < $1.key }) {
            let wanted = Dictionary(request.lines.map { ($0.sku, $0.quantity) }, uniquingKeysWith: +)
            let isRight =
                switch request.outcome {
                case .done: request.moved == wanted
                case .refused: request.moved.isEmpty
                case .open: request.moved.isEmpty || request.moved == wanted
                }
            if !isRight {
                violated("\(key) is \(request.outcome), asked for \(wanted), and has moved \(request.moved)")
            }
        }
    }
}
