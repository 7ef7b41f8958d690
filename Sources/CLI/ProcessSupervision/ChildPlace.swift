// SPDX-License-Identifier: Apache-2.0

/// Where a command runs, and what it is connected with; by default as this process.
struct ChildPlace: Sendable {
    /// The folder in which it starts; nil for that of this process.
    var folder: String?
    /// The descriptor of its standard input; -1 for that of this process.
    var input: Int32 = -1
    /// The same of its standard output.
    var output: Int32 = -1
    /// The same of its standard error.
    var error: Int32 = -1
    /// Whether it can have the terminal; if not, it has a session of its own, as under cron.
    var hasTerminal = true
}
