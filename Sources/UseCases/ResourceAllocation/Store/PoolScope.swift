// SPDX-License-Identifier: Apache-2.0

/// The part of a pool that a decision needs.
enum PoolScope: Sendable {
    case whole
    /// The claims, the units of the deciding claim, and the best free units for these needs.
    case own([UnitNeed] = [])

    /// Only the whole pool shows which alternative, reservation or group of units is the best.
    init(_ claim: ClaimRecord) {
        let request: UnitRequest = claim.request
        let isPlain: Bool =
            request.person == nil && request.sharedAttribute == nil && request.needs.allSatisfy(\.alternatives.isEmpty)
        self = isPlain ? .own(request.needs) : .whole
    }

    /// Nil for the whole pool.
    var needs: [UnitNeed]? { if case .own(let needs) = self { needs } else { nil } }
}

extension PoolBook {
    /// Whether the changes since an earlier state are valid although the book lacks units: no claim waits for one, or has lost one.
    func isSufficient(since former: PoolBook) -> Bool {
        guard isPartial else { return true }
        let touched: [String] = claims.changedNames.flatMap { former.claims[$0]?.units ?? [] }
        return line.isEmpty && former.line.isEmpty && touched.allSatisfy { units[$0] != nil }
    }
}
