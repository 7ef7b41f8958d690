// SPDX-License-Identifier: Apache-2.0

/// The syntax and semantics of a cron expression.
///
/// The dialect is never guessed: `0 0 13 * 5` is every 13th and every Friday in a crontab, but Friday the 13th in
/// Jenkins. `redlock schedule explain` shows how each dialect reads an expression.
///
/// Each dialect accepts the same expressions as the original scheduler, except those that it silently misreads. For
/// example, Quartz ignores the step of `MON-FRI/2`, so that is rejected with a correction.
@nonexhaustive public enum CronDialect: String, CaseIterable, Sendable, Codable {
    /// The Linux crontab as cronie reads it, with five fields: minute, hour, day of month, month and day of week.
    ///
    /// Either day field may match, but both must if one starts with `*`. Sunday is 0 or 7. Supports `@daily` and
    /// `6~15`.
    case vixie

    /// Quartz, with six fields starting with seconds, or seven ending with the year.
    ///
    /// One day field must be `?`. Sunday is 1. Supports `L`, `W` and `#`.
    case quartz

    /// The Spring Framework, with six fields starting with seconds.
    ///
    /// Both day fields must match. Sunday is 0 or 7. Supports `@daily`, `L`, `W` and `#`.
    case spring

    /// Temporal schedules, with five fields, six ending with the year, or seven also starting with seconds.
    ///
    /// Both day fields must match. Sunday is 0 or 7. Supports `@daily`. Temporal's older workflow cron schedules follow
    /// different rules.
    case temporal

    /// Jenkins triggers, with five fields.
    ///
    /// Both day fields must match. Sunday is 0 or 7. Supports `@daily`, and `H` for a value derived from the task name.
    case jenkins

    /// The Go library robfig/cron, with five fields, or six starting with seconds.
    ///
    /// Either day field may match, unless one is a plain `*`. Sunday is 0. Supports `@daily`, `0/15`, and `?` for `*`.
    case robfig

    /// Supercronic, with five fields, six ending with the year, or seven also starting with seconds.
    ///
    /// Either day field may match, unless one is a plain `*`. Sunday is 0 or 7. Supports `@daily`, `?`, `0/15`, `L`,
    /// `W` and `#`.
    case supercronic
}
