// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import HTMLMarkup
import Redlock

/// The panel that lists the held locks.
struct LocksPanel: Panel {
    /// The number of locks that the panel keeps; its counts and alerts cover all.
    private static let maximumCount: Int = 10_000

    /// The first lock with a problem, and the number of all that have it.
    private struct Problem {
        var firstTitle: String?
        var count: Int = 0

        mutating func add(_ lock: LockStatus) {
            firstTitle = firstTitle ?? lock.title
            count += 1
        }

        func alert(_ problem: String, _ remedy: String) -> Alert? {
            guard let firstTitle else { return nil }
            let names: String =
                "\"\(firstTitle)\"" + (count > 1 ? " and \((count - 1).withThousandsSeparators) more" : "")
            return Alert(
                severity: .warning,
                subject: problem,
                text: "Locks: \(problem) \(names); \(remedy)",
                cause: .locks
            )
        }
    }

    /// The locks, sorted with problems first, then by most waiters, then by longest hold.
    private var locks: [LockStatus] = []
    private let time: Date = Date()
    private var totalCount: Int = 0
    private var heldCount: Int = 0
    private var waiterCount: Int = 0
    private var oldest: Duration?
    private var foreign: Problem = Problem()
    private var unreadable: Problem = Problem()

    init(of client: RedlockClient) async throws {
        try await client.forEachPageOfLocks(matching: "*") { page in
            for lock in page { add(lock) }
            if locks.count >= Self.maximumCount * 5 / 4 { keepFirstLocks() }
        }
        keepFirstLocks()
    }

    private mutating func add(_ lock: LockStatus) {
        locks.append(lock)
        totalCount += 1
        if lock.isHeld { heldCount += 1 }
        waiterCount += lock.waitingClients ?? 0
        if let since = lock.firstHolder?.since { oldest = min(oldest ?? since, since) }
        if lock.isNotALock { foreign.add(lock) }
        if !lock.isQuorumReachable { unreadable.add(lock) }
    }

    private mutating func keepFirstLocks() {
        let ranks: [(Int, Int, Duration)] = locks.map {
            ($0.isHeld ? 1 : 0, -($0.waitingClients ?? 0), $0.firstHolder?.since ?? .zero)
        }
        locks = locks.indices.sorted { ranks[$0] < ranks[$1] }.prefix(Self.maximumCount).map { locks[$0] }
    }

    var alerts: [Alert] {
        [
            foreign.alert("foreign data occupies", "a forced release deletes it"),
            unreadable.alert("no quorum for", "see the servers"),
        ].compactMap(\.self)
    }

    var headline: String { "\(heldCount.withThousandsSeparators) held, \(waiterCount.withThousandsSeparators) waiting" }

    var json: JSONObject { ["locks": ListText(locks, time: time).json, "omitted": totalCount - locks.count] }

    var gauges: [Gauge] {
        let age = oldest.map { max(0, time.timeIntervalSince(Date(since1970: $0))) } ?? 0
        return [
            Gauge("locks_held", "How many locks and slots are held.", [:], heldCount),
            Gauge("locks_waiting_clients", "How many clients wait for them.", [:], waiterCount),
            Gauge("locks_oldest_age_seconds", "Age of the oldest lock, by the clock of its holder.", [:], age),
        ]
    }

    func markup(for viewer: ViewOptions) -> Markup {
        guard !locks.isEmpty else { return .note("No lock is held.") }
        // A search covers all locks.
        let showsAll: Bool = viewer.showsInternalLocks || !viewer.search.isEmpty
        let visible: [LockStatus] = showsAll ? locks : locks.filter { !$0.isInternal || !$0.isHeld }
        let selection = viewer.select(visible, "lock") {
            [$0.title, $0.firstHolder?.label, $0.firstHolder?.host, $0.firstHolder?.note]
        }
        let titles = ["Lock", "Holder", "Held for", "Waiters", "TTL left", "Note", "Action"]
        let table = Markup.table("Locks", titles, selection.shown) { lock in
            let holder = lock.firstHolder
            let age = holder?.since.map { Duration(from: Date(since1970: $0), to: time).briefText }
            return [
                .code(lock.title), holders(of: lock), .noWrap(age),
                lock.waitingClients.flatMap { $0 > 0 ? .state("\($0) waiting", .busy) : nil } ?? "",
                .noWrap(holder?.remaining?.briefText),
                Markup(lock.isCandidacy ? "election candidate" : holder?.note ?? ""),
                viewer.link(to: Action(.release, lock.resource, slot: lock.slot)),
            ]
        }
        let standbys: Markup? =
            selection.shown.contains { ($0.waitingClients ?? 0) > 0 }
            ? .note("Standby processes, such as election candidates, count as waiters.") : nil
        let toggle: Markup? = Self.toggle(hidden: locks.count - visible.count, viewer)
        let limit: Markup? =
            totalCount > locks.count
            ? .note("This page and its search cover the first \(locks.count.counting("lock")); redlock list shows all.")
            : nil
        return .html("\(table)\(selection.remark)\(limit)\(standbys)\(toggle)")
    }

    private static func toggle(hidden: Int, _ viewer: ViewOptions) -> Markup? {
        if viewer.showsInternalLocks { return .html("<p><a href=\"./#locks\">Hide internal locks</a></p>") }
        guard hidden > 0 else { return nil }
        return .html("<p><a href=\"?locks=all#locks\">Show \(hidden.counting("internal lock"))</a></p>")
    }

    private func holders(of lock: LockStatus) -> Markup {
        guard let first = lock.firstHolder else {
            return .state(lock.isNotALock ? "not a lock" : "cannot be read", .bad)
        }
        let others = lock.sharers.count > 1 ? " and \(lock.sharers.count - 1) more" : ""
        return Markup((lock.holder == nil ? "shared by " : "") + HolderText(first, at: time).nameAndLocation + others)
    }
}

extension LockStatus {
    fileprivate var firstHolder: Holder? { holder ?? sharers.first }

    fileprivate var isCandidacy: Bool {
        sharers.first?.label.map { resource.hasSuffix("/candidate/" + $0) } ?? false
    }

    /// Whether the lock belongs to a use case, which has its own panel.
    fileprivate var isInternal: Bool {
        isCandidacy || ["saga/", "schedule/", "pool/", "session/"].contains(where: resource.hasPrefix)
    }
}
