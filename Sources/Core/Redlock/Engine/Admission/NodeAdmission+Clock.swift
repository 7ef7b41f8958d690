// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport

/// A clock that deviated, and what the other nodes say meanwhile: only all together show whose clock it was.
struct ClockIncident {
    /// Readings that were asked for before say nothing of it.
    let opened: Instant
    var deviations: [Int: ClockDeviation] = [:]
    /// The readings from which the clocks of the deviating nodes are followed on.
    var readings: [Int: ClockSample] = [:]
    /// The nodes whose clocks agree with the client's, and by how much they may deviate all the same.
    var agreeing: [Int: ClockDeviation] = [:]
    var timer: (any LoopTimer)?
    /// Whether the client's own clock is suspected, so that nothing is held any more.
    var isOwnClockSuspected = false

    /// The deviations, in the order of the nodes.
    var inOrder: [ClockDeviation] {
        deviations.sorted { $0.key < $1.key }.map(\.value)
    }
}

extension NodeAdmission {
    /// Takes a reading of a node's clock; tells whether it agrees with ours.
    func clockRead(_ sample: ClockSample, at node: Int) -> Bool {
        nodes[node].offset.read(sample)
        let isFirstReading = nodes[node].audit.lastRead == nil
        if let deviation = nodes[node].audit.read(sample) {
            clockDeviated(deviation, at: node, reading: sample)
            return false
        }
        // A clock that deviated and agrees again did jump, forth and back.
        if isSuspected(node) { return false }
        if let incident, !isFirstReading, sample.sent >= incident.opened {
            self.incident?.agreeing[node] = nodes[node].audit.lastRange
            closeIncidentIfClear()
        }
        return true
    }

    /// Takes a deviation that shows in a reading, or in the life that is left to a key.
    func clockDeviated(_ deviation: ClockDeviation, at node: Int, reading: ClockSample?) {
        guard isGuarding else { return }
        if incident == nil { openIncident() }
        incident?.deviations[node] = deviation
        incident?.agreeing[node] = nil
        if let reading { incident?.readings[node] = reading }
        closeIncidentIfClear()
    }

    /// Whether the clock of a node deviated, and it is not known yet whose it was.
    func isSuspected(_ node: Int) -> Bool {
        incident?.deviations[node] != nil
    }

    private func openIncident() {
        let now = context.now
        incident = ClockIncident(opened: now)
        sender.readClocks(of: sender.connectedNodes)
        incident?.timer = context.surroundings.schedule(
            at: now.advanced(byNanoseconds: context.nodeTimeoutNanoseconds)
        ) { [self] in firstPatienceIsOver() }
    }

    /// A majority that says the same decides at once.
    private func closeIncidentIfClear() {
        guard let incident else { return }
        let culprit = ClockComparison.culprit(incident.inOrder, nodeCount: nodes.count)
        if culprit == .client || incident.agreeing.count > nodes.count / 2 { closeIncident(culprit) }
    }

    /// One node that agrees is enough to acquit the client's clock.
    ///
    /// Without any, it is suspected: nothing is held on to, and the nodes that are just being connected to are heard
    /// before a server is blamed.
    private func firstPatienceIsOver() {
        guard let incident else { return }
        guard incident.agreeing.isEmpty else { return closeIncident(.servers) }
        self.incident?.isOwnClockSuspected = true
        reportOwnClock(in: incident)
        observer?.ownClockFailed()
        let patience = context.configuration.connectTimeout.nanoseconds + context.nodeTimeoutNanoseconds
        self.incident?.timer = context.surroundings.schedule(
            at: context.now.advanced(byNanoseconds: patience)
        ) { [self] in closeIncident(.either) }
    }

    private func reportOwnClock(in incident: ClockIncident) {
        context.reporter.ownClockDeviated(milliseconds: incident.inOrder.first?.milliseconds ?? 0)
    }

    private func closeIncident(_ culprit: ClockComparison.Culprit) {
        guard let incident else { return }
        self.incident = nil
        incident.timer?.cancel()
        if culprit != .servers {
            // If it was suspected before, that is told already; what was granted since then goes as well.
            if !incident.isOwnClockSuspected { reportOwnClock(in: incident) }
            observer?.ownClockFailed()
        }
        let common =
            culprit == .client ? ClockComparison.commonDeviation(incident.inOrder, nodeCount: nodes.count) : nil
        followClocks(after: incident, culprit, common)
        for (node, deviation) in jumps(in: incident, common) {
            context.reporter.clockDeviated(of: node, milliseconds: deviation.milliseconds)
            distrust(node, .clockJumped)
        }
        reconsider()
    }

    /// From here on the clocks are followed anew: what is wrong was seen.
    ///
    /// - Parameter common: by how much the client's clock was wrong, if it was the client's.
    private func followClocks(
        after incident: ClockIncident,
        _ culprit: ClockComparison.Culprit,
        _ common: ClockDeviation?
    ) {
        for node in nodes.indices {
            if let reading = incident.readings[node] {
                nodes[node].audit.restart(at: reading)
            } else if let common, incident.agreeing[node] == nil {
                // It was not heard since; its clock is expected to have gone on as those of the majority.
                nodes[node].audit.advance(by: common)
            } else if culprit != .servers {
                // What was read by a clock that may have stood still compares with nothing any more.
                nodes[node].audit = ClockAudit(drift: context.configuration.drift.lockCore)
            }
        }
    }

    /// The nodes whose clocks went wrong, by how far.
    ///
    /// Where it was the client's clock, those are the nodes that did not go on as the majority did: they deviated
    /// otherwise, or went along with the client.
    private func jumps(
        in incident: ClockIncident,
        _ common: ClockDeviation?
    ) -> [(node: Int, deviation: ClockDeviation)] {
        let deviations =
            common == nil
            ? incident.deviations : incident.deviations.merging(incident.agreeing) { deviation, _ in deviation }
        return deviations.sorted { $0.key < $1.key }
            .compactMap { node, deviation in
                guard let common else { return (node, deviation) }
                return deviation.isAlike(common) ? nil : (node, deviation.minus(common))
            }
    }
}

// MARK: What the clocks say

extension NodeAdmission {
    /// How far the node's clock is ahead of the median of all, in milliseconds; nil while it was not read.
    func clockDistanceMilliseconds(of node: Int) -> Int64? {
        clockDistanceMilliseconds(of: node, from: medianOffset)
    }

    var medianOffset: Int64? { ClockComparison.median(nodes.compactMap(\.offset.nanoseconds)) }

    func clockDistanceMilliseconds(of node: Int, from median: Int64?) -> Int64? {
        guard let offset = nodes[node].offset.nanoseconds, let median else { return nil }
        return offset.subtractingReportingOverflow(median).partialValue / 1_000_000
    }

    func isTooFar(_ milliseconds: Int64) -> Bool {
        milliseconds.magnitude > UInt64(context.configuration.maximumTTL.nanoseconds / 4_000_000)
    }

    /// What the clock of a node says by now, in microseconds since 1970; nil while it was not read.
    func serverMicroseconds(of node: Int) -> Int64? {
        nodes[node].offset.nanoseconds.map { (context.now.nanoseconds + $0) / 1_000 }
    }

    var nodeMicroseconds: Int64? {
        votingNodes.first { !isSuspected($0) }.flatMap { serverMicroseconds(of: $0) }
    }

    var medianMicroseconds: Int64? {
        let times = votingNodes.compactMap { serverMicroseconds(of: $0) }.sorted()
        return times.isEmpty ? nil : times[times.count / 2]
    }

    /// How much longer a node has no vote because of its last enrolment.
    func quarantineRemainingMicroseconds(of record: NodeRecord, on node: Int) -> Int64 {
        record.quarantineRemainingMicroseconds(
            serverMicroseconds: serverMicroseconds(of: node) ?? 0,
            wallMicroseconds: context.surroundings.wallMicroseconds
        )
    }
}
