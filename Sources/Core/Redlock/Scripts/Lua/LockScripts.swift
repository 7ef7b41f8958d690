// SPDX-License-Identifier: Apache-2.0

/// The scripts that carry out the commands for one kind of lock, in the standard profile.
///
/// In every script, what can fail comes before the first write: a script that fails half-way leaves what it wrote.
final class LockScripts: Sendable {
    static let all = [exclusive, shared, several, slot]

    let acquire: CommandScript<Acquire>
    /// For a client that has a place in the queue, or respects the places of others.
    let acquireInTurn: CommandScript<Acquire>
    let extend: CommandScript<Extend>
    let repair: CommandScript<Repair>
    let keep: CommandScript<Keep>
    let release: CommandScript<Release>
    let enqueue: CommandScript<Enqueue>
    let leaveQueue: CommandScript<LeaveQueue>

    /// A kind names the scripts in which it differs from a lock that one holder has alone.
    init(
        acquire: CommandScript<Acquire>,
        acquireInTurn: CommandScript<Acquire>? = nil,
        extend: CommandScript<Extend> = .extend,
        repair: CommandScript<Repair> = .repair,
        keep: CommandScript<Keep> = .keep,
        release: CommandScript<Release> = .release,
        enqueue: CommandScript<Enqueue> = .enqueue,
        leaveQueue: CommandScript<LeaveQueue> = .leaveQueue
    ) {
        self.acquire = acquire
        self.acquireInTurn = acquireInTurn ?? acquire
        self.extend = extend
        self.repair = repair
        self.keep = keep
        self.release = release
        self.enqueue = enqueue
        self.leaveQueue = leaveQueue
    }

    var scripts: [Script] {
        [
            acquire.script, acquireInTurn.script, extend.script, repair.script, keep.script, release.script,
            enqueue.script, leaveQueue.script,
        ]
    }
}

extension LockKind {
    var scripts: LockScripts {
        switch self {
        case .exclusive: .exclusive
        case .shared: .shared
        case .several: .several
        case .slot: .slot
        }
    }
}

extension LockKeys {
    /// Nil in the compatible profile, which has one kind of lock and scripts of its own.
    var scripts: LockScripts? { profile.isStandard ? lock.scripts : nil }
}
