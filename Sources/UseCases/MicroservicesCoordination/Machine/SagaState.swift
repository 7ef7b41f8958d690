// SPDX-License-Identifier: Apache-2.0

/// Where a saga stands.
@nonexhaustive public enum SagaState: String, Hashable, Sendable, CaseIterable {
    /// Nothing more happens until an operator decides.
    case stuck
    /// It goes forward.
    case running
    /// Its steps are being undone.
    case compensating
    /// All steps are done.
    case completed
    /// Every effect that it may have had is undone.
    case compensated

    /// Whether it has ended, and never changes again.
    public var isFinal: Bool { self == .completed || self == .compensated }
}
