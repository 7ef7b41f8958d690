// SPDX-License-Identifier: Apache-2.0

import LockCore

/// A server process with a node record and one lock key.
struct AdmissionServer: Hashable {
    /// What a restarted or promoted server lacks.
    enum Loss: CaseIterable { case nothing, key, everything }

    let process: Int
    var formerProcess: Int?
    private(set) var record: NodeRecord?
    private(set) var recordText: String?
    /// The tick at which the holder's key expires.
    var keyEnd: Int?
    /// The tick from which a replaced primary refuses writes.
    var forkEnd: Int?

    init(process: Int) { self.process = process }

    var facts: ServerFacts {
        var facts = ServerFacts()
        (facts.runID, facts.formerReplicationID) = ("\(process)", formerProcess.map { "\($0)" })
        (facts.isMaster, facts.memoryLimitBytes) = (true, 0)
        return facts
    }

    func successor(process: Int, lacking loss: Loss) -> AdmissionServer {
        var next = AdmissionServer(process: process)
        if loss != .everything { next.store(record) }
        if loss == .nothing { next.keyEnd = keyEnd }
        return next
    }

    mutating func store(_ new: NodeRecord?) { (record, recordText) = (new, new?.text) }

    mutating func execute(_ write: RecordWrite, atMicroseconds now: Int64) -> RecordWrite.Outcome {
        guard write.expectedText == recordText else { return .executed }
        var new = write.record
        if write.kind == .enrolment { (new.serverMicroseconds, new.wallMicroseconds) = (now, now) }
        store(new)
        return write.kind == .enrolment ? .enrolled(text: new.text) : .executed
    }
}
