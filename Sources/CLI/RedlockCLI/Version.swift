// SPDX-License-Identifier: Apache-2.0

import CBuild

/// Which redlock this is.
enum Version {
    /// Moves on with every release; CHANGELOG.md says what came with it, and what the numbers promise.
    static let number = "0.2.0"

    /// `redlock 0.2.0 (1a2b3c4d)`: the commit stands there if make built the command in a git repository.
    static var text: String {
        let commit = String(cString: cbuild_commit())
        return "redlock \(number)" + (commit.isEmpty ? "" : " (\(commit))")
    }
}
