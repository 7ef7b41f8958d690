// SPDX-License-Identifier: Apache-2.0

/// The codes as patterns, for `catch StockError.insufficient`.
extension StockError {
    /// Matches ``Code/insufficient``.
    public static var insufficient: Code { .insufficient }
    /// Matches ``Code/unknownArticle``.
    public static var unknownArticle: Code { .unknownArticle }
    /// Matches ``Code/unknownHold``.
    public static var unknownHold: Code { .unknownHold }
    /// Matches ``Code/holdEnded``.
    public static var holdEnded: Code { .holdEnded }
    /// Matches ``Code/keyReused``.
    public static var keyReused: Code { .keyReused }
    /// Matches ``Code/keyTooOld``.
    public static var keyTooOld: Code { .keyTooOld }
    /// Matches ``Code/countOutdated``.
    public static var countOutdated: Code { .countOutdated }
    /// Matches ``Code/countUnderWay``.
    public static var countUnderWay: Code { .countUnderWay }
    /// Matches ``Code/storeUnavailable``.
    public static var storeUnavailable: Code { .storeUnavailable }
    /// Matches ``Code/storeRejected``.
    public static var storeRejected: Code { .storeRejected }
    /// Matches ``Code/newerSchema``.
    public static var newerSchema: Code { .newerSchema }
    /// Matches ``Code/locksUnavailable``.
    public static var locksUnavailable: Code { .locksUnavailable }
    /// Matches ``Code/outcomeUnknown``.
    public static var outcomeUnknown: Code { .outcomeUnknown }
    /// Matches ``Code/invalidArgument``.
    public static var invalidArgument: Code { .invalidArgument }
}

extension StockError.Code {
    /// Returns whether the error has this code.
    @_disfavoredOverload
    public static func ~= (code: Self, error: any Error) -> Bool { (error as? StockError)?.code == code }
}
