// SPDX-License-Identifier: Apache-2.0

/// What a claim knows about the bytes that its holder has sent to a gate.
struct DeliveryStatus {
    private static let silenceTimeout: Duration = .seconds(15)

    /// Nil without a connection.
    private var lastNotice: ContinuousClock.Instant?
    private var isPending: Bool = false
    private var isDraining: Bool = false
    private var drainDeadline: ContinuousClock.Instant?
    private(set) var loss: String?

    mutating func receive(_ notice: GateNotice, at now: ContinuousClock.Instant) {
        lastNotice = notice == .drained ? nil : now
        switch notice {
        case .pending: isPending = true
        case .settled: isPending = false
        case .lost(let reason): loss = loss ?? reason
        case .alive, .drained: break
        }
    }

    /// A reset means that the gate had unread heartbeats, so its last notice may be out of date.
    mutating func disconnected(isOrderly: Bool) {
        guard lastNotice.take() != nil, isPending || isDraining || !isOrderly else { return }
        loss = loss ?? "the connection to the gate ended before it confirmed the delivery"
    }

    /// Returns false if no gate would confirm it.
    mutating func beginDrain() -> Bool {
        isDraining = true
        return lastNotice != nil
    }

    mutating func limitDrain(until deadline: ContinuousClock.Instant) {
        drainDeadline = min(deadline, drainDeadline ?? deadline)
    }

    mutating func abandonsDrain(at now: ContinuousClock.Instant) -> Bool {
        guard isDraining, let lastNotice else { return false }
        let isSilent: Bool = now - lastNotice > Self.silenceTimeout
        guard isSilent || drainDeadline ?? now < now else { return false }
        loss = loss ?? (isSilent ? "the gate does not respond" : "the claim was stopped during a transfer")
        return true
    }
}
