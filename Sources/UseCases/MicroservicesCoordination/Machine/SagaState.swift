// SPDX-License-Identifier: Apache-2.0

/// The state of a saga.
@nonexhaustive public enum SagaState: String, Hashable, Sendable, CaseIterable {
    /// The saga makes no progress until an operator intervenes.
    case stuck
    /// The saga is running its steps, or waiting for a timer or event.
    case running
    /// The saga is running its compensations.
    case compensating
    /// All steps succeeded.
    case completed
    /// The saga was aborted, and all its effects were compensated.
    case compensated

    /// Whether the saga has ended, so that its state never changes again.
    public var isFinal: Bool { self == .completed || self == .compensated }
}
