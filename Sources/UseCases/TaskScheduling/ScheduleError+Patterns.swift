// SPDX-License-Identifier: Apache-2.0

/// The codes as patterns, for `catch ScheduleError.invalidExpression`.
extension ScheduleError {
    /// Matches ``Code/invalidExpression``.
    public static var invalidExpression: Code { .invalidExpression }
    /// Matches ``Code/impossibleDate``.
    public static var impossibleDate: Code { .impossibleDate }
    /// Matches ``Code/unknownTimeZone``.
    public static var unknownTimeZone: Code { .unknownTimeZone }
    /// Matches ``Code/invalidSchedule``.
    public static var invalidSchedule: Code { .invalidSchedule }
    /// Matches ``Code/invalidArgument``.
    public static var invalidArgument: Code { .invalidArgument }
    /// Matches ``Code/nameTaken``.
    public static var nameTaken: Code { .nameTaken }
    /// Matches ``Code/unknownTask``.
    public static var unknownTask: Code { .unknownTask }
    /// Matches ``Code/runsAlready``.
    public static var runsAlready: Code { .runsAlready }
    /// Matches ``Code/runIsOver``.
    public static var runIsOver: Code { .runIsOver }
    /// Matches ``Code/otherDatabase``.
    public static var otherDatabase: Code { .otherDatabase }
    /// Matches ``Code/newerSchema``.
    public static var newerSchema: Code { .newerSchema }
}

extension ScheduleError.Code {
    /// Returns whether the error has this code.
    @_disfavoredOverload
    public static func ~= (code: Self, error: any Error) -> Bool { (error as? ScheduleError)?.code == code }
}
