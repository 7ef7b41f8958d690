// SPDX-License-Identifier: Apache-2.0

/// All values that a crontab assigns, even if it has no valid task.
package struct FileVariables {
    /// Files commonly differ in these without changing what a job does.
    private static let ignored: Set<String> = ["SHELL", "PATH", "MAILTO", "MAILFROM"]

    private var values: [String: Set<String>] = [:]

    package init(_ text: String = "") {
        for line in Crontab.lines(of: text) {
            guard let variable = try? CrontabVariable(line.drop(while: \.isBlank)) else { continue }
            values[variable.name, default: []].insert(variable.value)
        }
    }

    /// The variables that both lines set to different values.
    static func differences(_ old: Crontab.Entry, _ new: Crontab.Entry) -> [(name: String, old: String, new: String)] {
        old.variables.compactMap { name, value in
            guard !ignored.contains(name), let other = new.value(of: name), other != value else { return nil }
            return (name, value, other)
        }
    }

    /// Whether a former line of this file and another line have the same input, and differ only in values that this file has replaced too.
    package func allowsMove(of old: Crontab.Entry, to new: Crontab.Entry) -> Bool {
        old.command.input == new.command.input
            && Self.differences(old, new).allSatisfy { change in
                values[change.name].map { $0.contains(change.new) && !$0.contains(change.old) } == true
            }
    }
}
