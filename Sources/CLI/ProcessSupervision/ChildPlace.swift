// SPDX-License-Identifier: Apache-2.0

/// Where a command runs, and what it is connected with; by default as this process.
package struct ChildPlace: Sendable {
    /// The folder in which it starts; nil for that of this process.
    var folder: String?
    /// The descriptor of its standard input; -1 for that of this process.
    package var input: Int32
    /// The same of its standard output.
    package var output: Int32
    /// The same of its standard error.
    package var error: Int32
    /// Whether it can have the terminal; if not, it has a session of its own, as under cron.
    var hasTerminal: Bool
    /// Nil for the user of this process.
    package private(set) var user: UserAccount?
    /// Whether it ignores the signals that this process was started with ignored.
    private(set) var inheritsSignals: Bool = true

    package static func cronJob(of user: UserAccount?, in folder: String?) -> ChildPlace {
        var place: ChildPlace = ChildPlace(folder: folder, hasTerminal: false)
        (place.user, place.inheritsSignals) = (user, false)
        return place
    }

    package init(
        folder: String? = nil,
        input: Int32 = -1,
        output: Int32 = -1,
        error: Int32 = -1,
        hasTerminal: Bool = true
    ) {
        self.folder = folder
        self.input = input
        self.output = output
        self.error = error
        self.hasTerminal = hasTerminal
    }
}
