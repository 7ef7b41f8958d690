// SPDX-License-Identifier: Apache-2.0

/// The codes as patterns, for `catch SagaError.repeatedWithOtherInput`.
extension SagaError {
    /// Matches ``Code/repeatedWithOtherInput``.
    public static var repeatedWithOtherInput: Code { .repeatedWithOtherInput }
    /// Matches ``Code/unknownSaga``.
    public static var unknownSaga: Code { .unknownSaga }
    /// Matches ``Code/unknownVersion``.
    public static var unknownVersion: Code { .unknownVersion }
    /// Matches ``Code/stepRemoved``.
    public static var stepRemoved: Code { .stepRemoved }
    /// Matches ``Code/notStuck``.
    public static var notStuck: Code { .notStuck }
    /// Matches ``Code/unrepeatable``.
    public static var unrepeatable: Code { .unrepeatable }
    /// Matches ``Code/blockedByCompensation``.
    public static var blockedByCompensation: Code { .blockedByCompensation }
    /// Matches ``Code/staleCoordinator``.
    public static var staleCoordinator: Code { .staleCoordinator }
    /// Matches ``Code/tooOld``.
    public static var tooOld: Code { .tooOld }
    /// Matches ``Code/clocksApart``.
    public static var clocksApart: Code { .clocksApart }
    /// Matches ``Code/barrierMissing``.
    public static var barrierMissing: Code { .barrierMissing }
    /// Matches ``Code/partialEffect``.
    public static var partialEffect: Code { .partialEffect }
    /// Matches ``Code/undecodable``.
    public static var undecodable: Code { .undecodable }
    /// Matches ``Code/tooLarge``.
    public static var tooLarge: Code { .tooLarge }
    /// Matches ``Code/unanswered``.
    public static var unanswered: Code { .unanswered }
    /// Matches ``Code/newerSchema``.
    public static var newerSchema: Code { .newerSchema }
    /// Matches ``Code/storeUnavailable``.
    public static var storeUnavailable: Code { .storeUnavailable }
    /// Matches ``Code/outcomeUnknown``.
    public static var outcomeUnknown: Code { .outcomeUnknown }
    /// Matches ``Code/invalidArgument``.
    public static var invalidArgument: Code { .invalidArgument }
    /// Matches ``Code/storeRejected``.
    public static var storeRejected: Code { .storeRejected }
    /// Matches ``Code/notCancellable``.
    public static var notCancellable: Code { .notCancellable }
    /// Matches ``Code/notWaiting``.
    public static var notWaiting: Code { .notWaiting }
    /// Matches ``Code/markLost``.
    public static var markLost: Code { .markLost }
}
