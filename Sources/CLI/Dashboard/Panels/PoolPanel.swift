// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import HTMLMarkup
import Redlock
import ResourceAllocation

/// The panel for one pool: a grid of its units, and its waiting claims.
struct PoolPanel: Panel {
    private let store: String
    private let pool: PoolOverviewText

    /// Returns nil if the store has no pools.
    init?(_ name: String, in store: WatchedStore, _ client: RedlockClient) async throws {
        guard let opened = try await store.pool(name, client) else { return nil }
        self.store = store.name
        pool = PoolOverviewText(pool: name, units: try await opened.units(), claims: try await opened.claims())
    }

    var name: String? { pool.pool }

    var headline: String {
        let unclean: String = isReduced ? ", \(uncleanCount) unclean" : ""
        let waiting = pool.waiting.isEmpty ? "" : ", \(pool.waiting.count) waiting"
        return "\(pool.units.count { $0.unit.state == .free }) of \(pool.units.count) free\(unclean)\(waiting)"
    }

    var isReduced: Bool { uncleanCount > 0 }

    private var uncleanCount: Int { pool.units.count { $0.unit.state.name == "unclean" } }

    private var blockedClaims: [PoolClaim] { pool.waiting.filter(\.needsOperator) }

    var alerts: [Alert] {
        guard let first = blockedClaims.first else { return outOfServiceAlerts }
        let claims: String = blockedClaims.count == 1 ? "a claim waits" : "\(blockedClaims.count) claims wait"
        let text: String =
            "Pool \"\(pool.pool)\": \(claims) for units such as \(first.request) that are unclean or out of service; "
            + "run a cleaner, or `redlock pool clean` or `redlock pool restore`"
        return [Alert(severity: .warning, subject: first.name, text: text)] + outOfServiceAlerts
    }

    private var outOfServiceAlerts: [Alert] {
        pool.units.compactMap { text in
            guard case .benched = text.unit.state else { return nil }
            let name = text.unit.definition.name
            let advice = "fix it, then run `redlock pool restore --pool \(pool.pool) \(name)`"
            return Alert(severity: .warning, subject: name, text: "Pool \"\(pool.pool)\": \(text.line); \(advice)")
        }
    }

    var json: JSONObject { pool.json }

    var gauges: [Gauge] {
        [
            Gauge("pool_waiting_claims", "How many claims wait.", ["pool": pool.pool], pool.waiting.count),
            Gauge(
                "pool_blocked_claims",
                "How many claims only an operator can unblock.",
                ["pool": pool.pool],
                blockedClaims.count
            ),
        ]
            + UnitState.names.map { state in
                let count = pool.units.count { $0.unit.state.name == state }
                return Gauge(
                    "pool_units",
                    "How many units are in the state.",
                    ["pool": pool.pool, "state": state],
                    count
                )
            }
    }

    func markup(for viewer: ViewOptions) -> Markup {
        let selection = viewer.select(pool.units, "unit") { $0.columns }
        let cards = selection.shown.map { text in
            let isReserved = [text.unit.state, text.unit.nextState].contains { $0?.name == "reserved" }
            let action = Action(isReserved ? .unreserve : .reserve, text.unit.definition.name, of: pool.pool, in: store)
            return Markup.card(
                text.unit.definition.name,
                tone: text.colour.map { Tone($0) } ?? .busy,
                state: text.state,
                lines: ["\(text.unit.definition.kind) \(text.columns[3])"],
                action: viewer.link(to: action)
            )
        }
        let claims = viewer.select(pool.waiting, "claim") { [$0.name, $0.label] }
        let waiting = Markup.table("Waiting claims", ["Waiting claim", "By", "Wants", "For"], claims.shown) { claim in
            [
                .code(claim.name),
                Markup(claim.label + (claim.isProcessAlive ? "" : " (no heartbeat)")),
                Markup("\(claim.request)"), .noWrap(PoolOverviewText.age(since: claim.since, at: pool.time)),
            ]
        }
        return .html("<ul class=\"board\">\(cards)</ul>\(selection.remark)\(waiting)\(claims.remark)")
    }
}
