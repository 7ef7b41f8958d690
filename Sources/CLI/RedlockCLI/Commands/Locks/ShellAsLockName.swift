// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Detects `redlock run NAME bash -c LINE`, which flock(1) reads as a command, and `redlock` as two locks and a line for /bin/sh.
struct ShellAsLockName: Sendable {
    private static let interpreters: Set<Substring> = [
        "sh", "ash", "bash", "dash", "ksh", "zsh", "csh", "tcsh", "fish", "python", "python3",
    ]

    private let name: String

    init?(names: [String], hasShellLine: Bool) {
        guard hasShellLine, names.count > 1, let last = names.last, let program = last.split(separator: "/").last,
            Self.interpreters.contains(program)
        else { return nil }
        name = last
    }

    var explanation: String {
        "\"\(name)\" is taken as a second lock, and /bin/sh runs the line; to run it in \(name), write NAME -- \(name) -c LINE"
    }

    /// Turns a conflict on that lock into a usage error: with `-E 0`, an unrelated job would be skipped silently.
    func clarifying(_ error: any Error) -> any Error {
        guard let conflict = error as? RedlockError, conflict.code == .timedOut, conflict.resource == name else {
            return error
        }
        return UsageError("\(conflict.message); \(explanation)")
    }
}
