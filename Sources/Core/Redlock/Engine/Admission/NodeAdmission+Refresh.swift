// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// Keeps standing records up to date: the server process, its durability, and the confirmation of the set.
extension NodeAdmission {
    func refreshDueRecords(_ agreement: MembershipAgreement) {
        guard enrolsNodes, !context.isShuttingDown else { return }
        for (node, state) in nodes.enumerated() where !state.isEnrolling && !state.isBeingAsked {
            guard state.standing.countsExtensions || state.standing == .standby, let text = state.recordText,
                let record = state.record,
                let facts = state.facts
            else { continue }
            let isOutdated: Bool = isOutdated(record, on: node)
            guard state.mayRefresh || isOutdated else { continue }
            let refreshed: NodeRecord = (isOutdated ? updated(record, to: context.roster, on: node) : record).refreshed(
                for: facts,
                isSetConfirmed: agreement.isConfirmed,
                serverMicroseconds: serverMicroseconds(of: node) ?? 0,
                wallMicroseconds: context.surroundings.wallMicroseconds
            )
            guard refreshed != record else {
                if let probe = record.dueReplayProbe(for: facts) {
                    state.mayRefresh = false
                    replace(text, with: probe.retraction, thenInTransaction: probe.claim, on: node)
                }
                continue
            }
            state.mayRefresh = false
            guard record.runID != refreshed.runID else {
                replace(text, with: refreshed.text, on: node)
                continue
            }
            prepare(node, for: refreshed, fencesFrom: [node]) { [self] result in
                if case .success(let prepared) = result { replace(text, with: prepared.text, on: node) }
            }
        }
    }

    private func replace(_ text: String, with new: String, thenInTransaction last: String? = nil, on node: Int) {
        let key: String = context.profile.recordKey
        var commands: [ReplaceRecord] = [ReplaceRecord(recordKey: key, expected: text, new: new)]
        if let last { commands.append(ReplaceRecord(recordKey: key, expected: new, new: last, isTransaction: true)) }
        nodes[node].isEnrolling = true
        let writing = ReplyCollector(replyCount: commands.count) { [self] result in
            nodes[node].isEnrolling = false
            guard case .success(let replies) = result else { return }
            // Whether this client or another one was first, the inspection reads the result.
            guard replies[0].error != nil else { return reinspect(node) }
            if [.refreshing, .standby].contains(nodes[node].standing) {
                enrolmentFailed(node, replies[0].problem.printable())
            }
        }
        for command in commands { sender.send(.replaceRecord(command), to: [node], receiver: writing, form: .whole) }
    }
}
