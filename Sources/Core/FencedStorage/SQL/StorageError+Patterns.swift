// SPDX-License-Identifier: Apache-2.0

/// The codes as patterns, for `catch StorageError.invalidConnectionString`.
extension StorageError {
    /// Matches ``Code/invalidConnectionString``.
    public static var invalidConnectionString: Code { .invalidConnectionString }
    /// Matches ``Code/unreachable``.
    public static var unreachable: Code { .unreachable }
    /// Matches ``Code/refused``.
    public static var refused: Code { .refused }
    /// Matches ``Code/conflict``.
    public static var conflict: Code { .conflict }
    /// Matches ``Code/timedOut``.
    public static var timedOut: Code { .timedOut }
    /// Matches ``Code/outcomeUnknown``.
    public static var outcomeUnknown: Code { .outcomeUnknown }
    /// Matches ``Code/newerSchema``.
    public static var newerSchema: Code { .newerSchema }
    /// Matches ``Code/rowMissing``.
    public static var rowMissing: Code { .rowMissing }
    /// Matches ``Code/unexpectedValue``.
    public static var unexpectedValue: Code { .unexpectedValue }
    /// Matches ``Code/invalidArgument``.
    public static var invalidArgument: Code { .invalidArgument }
}

extension StorageError.Code {
    /// Returns whether the error has this code.
    @_disfavoredOverload
    public static func ~= (code: Self, error: any Error) -> Bool { (error as? StorageError)?.code == code }
}
