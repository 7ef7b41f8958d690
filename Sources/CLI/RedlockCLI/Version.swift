// SPDX-License-Identifier: Apache-2.0

import CBuild

/// Which redlock this is.
enum Version {
    /// The only definition of the version; packages take it from the command, and the changelog is checked against it.
    static let number: String = "0.5.0"

    /// `redlock NUMBER (COMMIT)`: the commit stands there if make built the command in a git repository.
    static var text: String {
        let commit = String(cString: cbuild_commit())
        return "redlock \(number)" + (commit.isEmpty ? "" : " (\(commit))")
    }
}
