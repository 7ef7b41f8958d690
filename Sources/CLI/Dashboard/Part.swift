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

    /// What a visitor is told where there is nothing to show.
    var absence: String {
        switch self {
        case .servers, .locks: "Nothing could be read."
        case .elections: "No candidate campaigns. Start one with `redlock elect`."
        case .schedules: "No store has scheduled tasks."
        case .pools: "No store has a pool."
        case .sagas: "No store has a log of sagas."
        case .stock: "No store has a stock."
        case .sessions: "No store has sessions."
        case .stores: "No store is named. Give `redlock serve` the option `--store` to see the use cases."
        }
    }
}
