// SPDX-License-Identifier: Apache-2.0

import CSpawn
import CommandSupport
import Foundation
import RedlockSupport

/// Finds and signals the processes of a job.
extension Job {
    enum Scope: Equatable {
        /// The command's process group, which a terminal would signal, and the command even if it has left that group.
        case group
        /// The processes that a signal to the group has missed.
        case unreached(by: GroupSignal)
        /// All processes except daemons, which have their own session.
        case session
        case all
    }

    enum Delivery: Equatable {
        /// At least one process received the signal.
        case delivered
        case noProcess
        /// Sending failed for every process, for example because they belong to another user; carries the error text.
        case refused(String)
    }

    @discardableResult
    func signal(_ number: Int32, to scope: Scope) -> Delivery { send(number, to: scope).delivery }

    /// Sends a signal, and returns the result with the names of the targeted processes.
    func send(_ number: Int32, to scope: Scope) -> (delivery: Delivery, processes: String?) {
        receiveReports()
        guard guardian != nil || wasGuardianKilled else { return (.noProcess, nil) }
        if let family { return send(number, to: family) }
        if number == SIGKILL, [.session, .all].contains(scope) { killGroups(onlyInSession: scope == .session) }
        var members: [cprocess]? = scope == .group && !hasCommandEnded ? command : processes(in: scope)
        let names: String? = Self.describe(members ?? [])
        var results: [Int32] = []
        // Signalling the group cannot miss a concurrent fork, but the group ID may be reused once the group is empty.
        if [.group, .session, .all].contains(scope),
            !hasCommandEnded || members?.contains(where: { $0.group == processID }) != false || hasLingeringZombie
        {
            if number == SIGKILL { wasGroupKilled = true }
            results.append(kill(-processID, number) == 0 ? 0 : errno)
            members?.removeAll { $0.group == processID }
        }
        for var member in members ?? [] {
            // A nested redlock forwards the signal to its own job.
            if ![SIGKILL, SIGCONT].contains(number), let root, ctree_is_in_nested_job(root, &member) { continue }
            // A zombie here is an orphan that this process has adopted.
            if number == SIGKILL, member.is_zombie { ctree_kill_group_of(member.id, processID) }
            results.append(ctree_signal(&member, number))
        }
        return (Delivery(results), names)
    }

    /// Signals each member of a family, whose process group may also have unrelated members.
    private func send(_ number: Int32, to family: OpaquePointer) -> (delivery: Delivery, processes: String?) {
        if var guardian {
            cfamily_prepare_stop(family, &guardian, number == SIGKILL)
        } else {
            cfamily_prepare_stop(family, nil, number == SIGKILL)
        }
        let members: [cprocess] = Self.members(of: family)
        let results: [Int32] = members.map { member in withUnsafePointer(to: member) { ctree_signal($0, number) } }
        return (Delivery(results), Self.describe(members))
    }

    private static func members(of family: OpaquePointer) -> [cprocess] {
        var members: [cprocess] = []
        var member: cprocess = cprocess()
        var cursor: Int = 0
        while cfamily_next(family, &cursor, &member) { members.append(member) }
        return members
    }

    /// Describes a process of the job that this process may not signal, or returns nil if there is none.
    func findUnkillableProcess() -> String? {
        guard let top = family == nil ? root : processID, case let id = ctree_find_unkillable(top), id != 0 else {
            return nil
        }
        return WatchedProcess(id: id)?.entry.summary ?? "process \(id)"
    }

    /// Sends SIGCONT; if the lock is no longer held, only to the processes that can be killed.
    ///
    /// Unlike other signals, SIGCONT reaches another user's processes in the same session, which could not be stopped
    /// again. A job in the terminal's foreground is always resumed, because the terminal would otherwise hang.
    func resume(_ scope: Scope, hasTerminal: Bool = false) {
        let members: [cprocess] = hasTerminal || isProtected() ? [] : confirmedProcesses(in: scope) ?? []
        let killable: [cprocess] = members.filter { !$0.isUnkillable }
        if killable.count == members.count {
            signal(SIGCONT, to: scope)
        } else {
            for var member in killable { ctree_signal(&member, SIGCONT) }
        }
    }

    func hasUnkillableProcess(in scope: Scope) -> Bool {
        confirmedProcesses(in: scope)?.contains(where: \.isUnkillable) == true
    }

    func hasProcesses(in scope: Scope) -> Bool {
        receiveReports()
        guard guardian != nil || wasGuardianKilled else { return false }
        if scope == .all ? guardian != nil : awaitsEmptySession { return true }
        if let family { return !Self.members(of: family).isEmpty }
        // A scan misses the child of a process that exits during it, and a cached scan misses new processes.
        // The group is therefore trusted over the scans, unless only a zombie can be keeping it in existence.
        if kill(-processID, 0) == 0 || errno != ESRCH, !((wasGroupKilled || isSessionEmpty) && hasLingeringZombie) {
            return true
        }
        return confirmedProcesses(in: scope)?.isEmpty == false
    }

    /// Whether every process that is left in the session ignores SIGHUP, or descends from such a process.
    var hasOnlyNohupProcesses: Bool {
        func check() -> Bool {
            let members: [cprocess] = processes(in: .session) ?? []
            let identifiers: Set<pid_t> = Set(members.map(\.id))
            return !members.isEmpty
                && members.allSatisfy { $0.ignored_signals & 1 << (SIGHUP - 1) != 0 || identifiers.contains($0.parent) }
        }
        // The cached scan misses new processes.
        return check() && ctree_scan(CTREE_ALL_SESSIONS) && check()
    }

    /// Whether the command's group contains a zombie whose parent has left the group, and may never reap it.
    private var hasLingeringZombie: Bool {
        descendants()?.contains { member, branch in
            member.is_zombie && member.group == processID && member.id != branch
                && ![processID, -1].contains(getpgid(member.parent))
        } == true
    }

    /// Lists the first few processes, as in "rsync[4711], ssh[4712]", or returns nil if none is visible.
    func describeProcesses(in scope: Scope) -> String? { Self.describe(confirmedProcesses(in: scope) ?? []) }

    private static func describe(_ members: [cprocess]) -> String? {
        guard !members.isEmpty else { return nil }
        let names: [String] = members.prefix(8).map(\.summary)
        return names.joined(separator: ", ")
            + (members.count > names.count ? " and \(members.count - names.count) more" : "")
    }

    private var root: pid_t? { wasGuardianKilled ? getpid() : guardian?.process }

    /// The command's process, read without a scan; empty once its guardian has reaped it.
    private var command: [cprocess] {
        var process = cprocess()
        return cprocess_read(processID, &process) && process.parent == root ? [process] : []
    }

    /// Returns each descendant of `root`, paired with the direct child of `root` from which it descends.
    ///
    /// Returns nil if the process table cannot be read.
    private func descendants() -> [(member: cprocess, branch: pid_t)]? {
        guard let root else { return [] }
        guard ctree_refresh() else { return nil }
        var found: [(cprocess, pid_t)] = []
        var member: cprocess = cprocess()
        var cursor: Int = 0
        while case let branch = ctree_next(root, &cursor, &member), branch != 0 {
            if !(wasGuardianKilled && ChildProcess.guardians.contains(branch)) { found.append((member, branch)) }
        }
        return found
    }

    /// Returns the processes in the scope, or nil if the process table cannot be read.
    private func processes(in scope: Scope) -> [cprocess]? {
        if let family { return Self.members(of: family) }
        guard let descendants = descendants() else { return nil }
        let members: [cprocess] = descendants.filter { member, branch in
            // An adopted orphan counts until it is reaped, because the scan may have missed a child that it forked.
            (!member.is_zombie || wasGuardianKilled && member.id == branch) && includes(member, in: scope)
        }.map(\.member)
        guard case .unreached(let signal) = scope else { return members }
        return signal.missed(among: members, group: processID)
    }

    /// Returns the processes in the scope, rescanning if none is found, because the cached scan misses new processes.
    private func confirmedProcesses(in scope: Scope) -> [cprocess]? {
        let members: [cprocess]? = processes(in: scope)
        return members?.isEmpty == true && ctree_scan(CTREE_ALL_SESSIONS) ? processes(in: scope) : members
    }

    private func includes(_ member: cprocess, in scope: Scope) -> Bool {
        if wasGuardianKilled, !ownsOrphans, member.group != processID, member.session != processID { return false }
        return switch scope {
        case .group: member.group == processID
        case .session: member.session == session
        case .all, .unreached: true
        }
    }
}

extension Job.Delivery {
    /// Summarises the error numbers of sending one signal to several processes.
    fileprivate init(_ results: [Int32]) {
        self =
            results.contains(0)
            ? .delivered : results.first { $0 != ESRCH }.map { .refused(SystemError.text(of: $0)) } ?? .noProcess
    }
}

extension cprocess {
    fileprivate var isUnkillable: Bool { kill(id, 0) != 0 && errno == EPERM }
}
