// SPDX-License-Identifier: Apache-2.0

/// The parts of the page, in their order.
enum Part: String, CaseIterable, Sendable {
    case servers, locks, elections, schedules, pools, sagas, stock, sessions, stores

    var title: String { rawValue.prefix(1).uppercased() + rawValue.dropFirst() }

    /// What one of its panels is about.
    var nounOfPanel: String {
        switch self {
        case .elections: "election"
        case .schedules: "scheduler"
        case .pools: "pool"
        case .servers, .locks, .sagas, .stock, .sessions, .stores: "store"
        }
    }
}
