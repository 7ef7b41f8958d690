// SPDX-License-Identifier: Apache-2.0

/// What may go wrong in a simulated world.
enum FaultKind: String, CaseIterable, Sendable {
    /// Servers die and come back: with their keys where they are durable, else without the last, some or all of them.
    case restart
    /// An operator deletes all keys of a server.
    case flush
    /// A server makes room by giving up keys.
    case eviction
    /// A server is replaced by its replica, which lacks the last writes.
    case promotion
    /// Servers answer with errors for a while.
    case refusal
    /// A script fails behind what it wrote.
    case scriptError
    /// Servers forget their scripts.
    case scriptFlush
    /// Some servers lose their token buckets, and keep their locks and records.
    case counterLoss
    /// Servers stop for a while.
    case nodeStop
    /// The clock of a server is set, by more than a client can overlook.
    case clockJump
    /// The clock of a server is set by a little.
    case smallClockJump
    /// The clock of a server runs wildly fast, or slow, for a while.
    case clockRate
    /// Nothing comes through in one or both directions, between some clients and some servers.
    case stall
    /// Connections break.
    case breakOff
    /// Now and then something takes a hundred times as long.
    case slowness
    /// Answers break off, or there is one too many.
    case garbling
    /// Clients stop for a while.
    case processStop
    /// The machine of a client sleeps.
    case machineSleep
    /// The virtual machine of a client stands still, and its clocks with it.
    case virtualMachinePause
    /// Clients die, and others begin in their place.
    case crash
    /// Callers give up.
    case cancellation
    /// The wall clocks of clients are apart, and are set.
    case wallClock
    /// Requests to the store of a use case, the ledger of scheduled tasks or the sessions, are late, or lost, or their answers are; some that ask die at that moment.
    case ledgerLoss
    /// The host of that store stops for a while.
    case ledgerStop
    /// The clock of that store is set.
    case ledgerClock
    /// CONFIG SET disables the append-only file or its fsync, until it is set back or the server restarts.
    case configSet
    /// Servers restart with another fsync policy.
    case reconfiguration
    /// Servers restart from an older copy of their files.
    case olderFiles
    /// Servers rewrite their append-only file, and later restart with an ACL that skips its MULTI blocks.
    case skippedReplay
    /// A lagging replica is restarted as the primary.
    case replicaRestart
    /// REPLICAOF, and later REPLICAOF NO ONE.
    case replicaOf
    /// A server is replaced by an empty one; sometimes a client enrols it alone.
    case replacement
    /// `redlock init` on a set that is enrolled.
    case repeatedInit
    /// `redlock init --update`, to another list, a shorter maximum TTL, or the same again.
    case update
    /// `redlock fence`, ahead of the clock.
    case fence
    /// `redlock release --force`.
    case forcedRelease

    /// A lagging replica or a former primary takes over, while the old primary stays writable within the bound.
    case failover
    /// The hash slot moves to another shard, or back.
    case slotMigration
    /// `redlock init --prepare`, then `--online`, to any members.
    case onlineChange
    /// A replica is promoted, with or without loss, and the other servers follow it sooner or later.
    case switchover
    /// A replica lags, disconnects, restarts or cannot be queried; or the backlogs overflow.
    case replicaFault

    static let ofTopologies: [FaultKind] = [.failover, .slotMigration, .onlineChange, .switchover, .replicaFault]

    /// The actions of operators; their commands may be interrupted, or run twice at the same time.
    static let ofOperators: Set<FaultKind> = [
        .configSet, .reconfiguration, .olderFiles, .replicaRestart, .replicaOf, .replacement, .repeatedInit, .update,
        .fence, .forcedRelease, .skippedReplay,
    ]
}

/// One fault that is going to happen.
struct PlannedFault: Sendable {
    let kind: FaultKind
    /// When it begins, in nanoseconds of true time.
    let time: Int64
    /// How long it lasts.
    let duration: Int64
    /// What else chance has to say of it; the fault takes it apart.
    let chance: UInt64

    var description: String {
        "\(kind.rawValue) at \(time.inSeconds) s for \(duration.inSeconds) s (\(String(chance, radix: 16)))"
    }
}

extension Int64 {
    /// Nanoseconds as seconds, with milliseconds.
    var inSeconds: String {
        let milliseconds = self / 1_000_000
        let fraction = "\(abs(milliseconds) % 1_000)"
        return "\(milliseconds / 1_000)." + String(repeating: "0", count: 3 - fraction.count) + fraction
    }

    static let millisecond: Int64 = 1_000_000
    static let second: Int64 = 1_000_000_000
}
