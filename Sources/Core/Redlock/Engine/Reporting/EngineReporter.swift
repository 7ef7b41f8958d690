// SPDX-License-Identifier: Apache-2.0

import LockCore
import Logging
import RedisTransport
import Synchronization

/// The single source of the engine's logs, metrics and events, which keeps the three consistent.
final class EngineReporter: Sendable {
    let events = EventHub<RedlockEvent>()
    private let metrics = LockMetrics()
    let logger: Logger
    private let nodeNames: [String]
    private let hasReportedQuarantine: Atomic<Bool> = Atomic(false)

    init(nodeNames: [String], logger: Logger) {
        self.nodeNames = nodeNames
        self.logger = logger
    }

    // MARK: Locks

    func granted(_ lease: HeldLease, waitedNanoseconds: Int64) {
        if !lease.terms.isOfModule { metrics.granted(waitedNanoseconds: waitedNanoseconds) }
        events.emit(
            .granted(
                resource: lease.resource,
                fencingToken: lease.fencingToken,
                waited: .nanoseconds(waitedNanoseconds)
            )
        )
        logger.trace(
            "lock granted",
            metadata: [
                "resource": "\(lease.resource)", "fencing_token": "\(lease.fencingToken?.description ?? "none")",
            ]
        )
    }

    func notObtained(_ operation: AcquireOperation, _ error: any Error) {
        // A module's own locks are normally left out of the metrics, but an outage affects all locks.
        if !operation.terms.isOfModule || (error as? RedlockError)?.code.isOutage == true { metrics.refused(error) }
        logger.debug("lock not obtained", metadata: ["resource": "\(operation.lock.resource)", "reason": "\(error)"])
    }

    func contended(_ resource: String, isOfModule: Bool) {
        if !isOfModule { metrics.contended() }
        events.emit(.contended(resource: resource))
        logger.trace("lock is held by others", metadata: ["resource": "\(resource)"])
    }

    func wokenUp() { metrics.wokenUp() }

    func bucketsRaised() { metrics.bucketsRaised() }

    func extended(_ lease: HeldLease) { if !lease.terms.isOfModule { metrics.extended() } }

    func released(_ lease: HeldLease, at now: Instant, isHandOver: Bool = false) {
        guard !lease.terms.isOfModule else { return }
        metrics.released(heldNanoseconds: lease.grantTime.nanoseconds(until: now))
        if isHandOver { metrics.handedOver() }
    }

    func notExtendedYet(_ lease: HeldLease, _ nodes: [RedlockError.NodeReport]) {
        logger.debug(
            "lease could not be extended yet",
            metadata: ["resource": "\(lease.resource)", "nodes": "\(nodes)"]
        )
    }

    func droppedWithoutRelease(_ lease: HeldLease) {
        logger.warning(
            "a lease was dropped without being released; it expires with its TTL",
            metadata: ["resource": "\(lease.resource)"]
        )
    }

    func lost(_ lease: HeldLease, _ reason: LossReason) {
        metrics.lost(reason)
        events.emit(.lost(resource: lease.resource, reason: reason.text))
        logger.log(
            level: lease.terms.isOfModule ? .debug : .warning,
            "lease lost",
            metadata: ["resource": "\(lease.resource)", "reason": "\(reason.text)"]
        )
    }

    func releaseUnconfirmed(_ release: UnconfirmedRelease, isOfModule: Bool) {
        metrics.releaseUnconfirmed()
        events.emit(.releaseUnconfirmed(release))
        logger.log(
            level: isOfModule ? .debug : .warning,
            "release not confirmed by a quorum",
            metadata: [
                "resource": "\(release.resource)",
                "longest_remaining_milliseconds": "\(release.longestRemaining.milliseconds)",
                "nodes": "\(release.nodes.map(\.description).joined(separator: "; "))",
            ]
        )
    }

    func grantNotRecorded(_ resource: String, by node: Int, _ reason: String) {
        events.emit(.grantNotRecorded(resource: resource, node: nodeNames[node], reason: reason))
        logger.warning(
            "grant not recorded",
            metadata: nodeMetadata(node, ["resource": "\(resource)", "reason": "\(reason)"])
        )
    }

    func repaired(_ resource: String, on node: Int) {
        metrics.repaired()
        events.emit(.repaired(resource: resource, node: nodeNames[node]))
        // This is routine after a grant by a bare quorum.
        logger.debug(
            "lock set on a node that lacked it",
            metadata: nodeMetadata(node, ["resource": "\(resource)"])
        )
    }

    func unknownReply(_ resource: String, from node: Int, _ problem: String) {
        let reason = problem.printable()
        metrics.unknownReply()
        events.emit(.unknownReply(resource: resource, node: nodeNames[node], reason: reason))
        logger.debug(
            "the outcome on a node is unknown",
            metadata: nodeMetadata(node, ["resource": "\(resource)", "reason": "\(reason)"])
        )
    }

    // MARK: Nodes

    func connected(_ node: Int) {
        logger.debug("node connected", metadata: nodeMetadata(node))
    }

    func unusable(_ node: Int, _ failure: NodeFailure) {
        logger.warning("node cannot be used", metadata: nodeMetadata(node, ["reason": "\(failure)"]))
    }

    func commandNotEncoded(_ error: any Error) {
        logger.error("a command could not be encoded", metadata: ["reason": "\(error)"])
    }

    /// Reports a change of a node's admission state.
    ///
    /// - Parameter reason: why the node has no vote; nil if it has one.
    func admissionStateChanged(of node: Int, to state: AdmissionState, reason: String?) {
        switch state {
        case .standby, .unknown, .refreshing: break
        case .admitted:
            metrics.admitted()
            events.emit(.nodeAdmitted(node: nodeNames[node]))
            logger.debug("node has a vote", metadata: nodeMetadata(node))
        case .quarantined, .notEnrolled, .enrolling, .enrolmentFailed, .refused, .membersDisagree, .settling,
            .unacknowledged:
            let reason = (reason ?? state.code).printable(limit: 500)
            metrics.refused(state)
            events.emit(.nodeRefused(node: nodeNames[node], reason: reason))
            logger.warning("node has no vote", metadata: nodeMetadata(node, ["reason": "\(reason)"]))
        }
    }

    /// Logs that calls wait for a quarantine, unless that was logged since the last quorum.
    ///
    /// - Parameter node: the node whose vote will complete the quorum.
    func waitsForQuarantine(of node: Int, until end: UnixTime, because cause: String) {
        guard !hasReportedQuarantine.exchange(true, ordering: .relaxed) else { return }
        logger.warning(
            "lock requests wait until a quarantine ends",
            metadata: nodeMetadata(node, ["until": "\(end)", "reason": "\(cause.printable(limit: 500))"])
        )
    }

    func quorumReturned() { hasReportedQuarantine.store(false, ordering: .relaxed) }

    /// Logs that a node has refused to enqueue this client, which polls it instead.
    func queueEntryRefused(by node: Int, _ problem: String, isFirstReport: Bool) {
        logger.log(
            level: isFirstReport ? .warning : .debug,
            "a node does not let this client wait in its queues",
            metadata: nodeMetadata(node, ["reason": "\(problem.printable(limit: 300))"])
        )
    }

    func subscriptionLost(_ node: Int, _ failure: NodeFailure, isFirstReport: Bool) {
        logger.log(
            level: isFirstReport ? .warning : .debug,
            "a node cannot notify this client, which polls instead",
            metadata: nodeMetadata(node, ["reason": "\(failure)"])
        )
    }

    func clockDeviated(of node: Int, milliseconds: Int64) {
        metrics.clockJumped()
        events.emit(.clockJumped(node: nodeNames[node], by: .milliseconds(milliseconds)))
        logger.warning("the clock of a node jumped", metadata: nodeMetadata(node, ["milliseconds": "\(milliseconds)"]))
    }

    /// Reports that this client's clock stalled or jumped, which invalidates all its leases.
    func ownClockDeviated(milliseconds: Int64) {
        metrics.ownClockJumped()
        events.emit(.ownClockJumped(by: .milliseconds(-milliseconds)))
        logger.error(
            "the clock of this machine stalled or jumped; its leases are dropped",
            metadata: ["milliseconds": "\(-milliseconds)"]
        )
    }

    private func nodeMetadata(_ node: Int, _ more: Logger.Metadata = [:]) -> Logger.Metadata {
        more.merging(["redis_node": "\(nodeNames[node])"]) { value, _ in value }
    }
}

extension LossReason {
    /// A description of the reason, for messages.
    var text: String {
        switch self {
        case .takenAway: "a quorum of nodes no longer has it: an operator released it, or they lost it"
        case .maximumHold: "it was held for as long as it may be at most"
        case .shutDown: "the client was shut down"
        case .ownClock: "the clock of this machine stood still or jumped"
        case .expired: "it could not be renewed in time"
        case .stalled:
            "its renewal was stopped, because the thread pool was blocked and no task progressed within the stall timeout"
        }
    }
}
