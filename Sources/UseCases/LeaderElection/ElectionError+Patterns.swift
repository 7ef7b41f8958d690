// SPDX-License-Identifier: Apache-2.0

/// The codes as patterns, for `catch ElectionError.invalidConfiguration`.
extension ElectionError {
    /// Matches ``Code/invalidConfiguration``.
    public static var invalidConfiguration: Code { .invalidConfiguration }
    /// Matches ``Code/termEnds``.
    public static var termEnds: Code { .termEnds }
    /// Matches ``Code/resigned``.
    public static var resigned: Code { .resigned }
    /// Matches ``Code/campaignsAlready``.
    public static var campaignsAlready: Code { .campaignsAlready }
    /// Matches ``Code/handedOver``.
    public static var handedOver: Code { .handedOver }
    /// Matches ``Code/notEligible``.
    public static var notEligible: Code { .notEligible }
    /// Matches ``Code/noSuchCandidate``.
    public static var noSuchCandidate: Code { .noSuchCandidate }
    /// Matches ``Code/handoverFailed``.
    public static var handoverFailed: Code { .handoverFailed }
    /// Matches ``Code/outOfTouch``.
    public static var outOfTouch: Code { .outOfTouch }
}

extension ElectionError.Code {
    /// Returns whether the error has this code.
    @_disfavoredOverload
    public static func ~= (code: Self, error: any Error) -> Bool { (error as? ElectionError)?.code == code }
}
