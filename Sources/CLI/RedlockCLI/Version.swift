// SPDX-License-Identifier: Apache-2.0

import CBuild

/// The version of `redlock`.
enum Version {
    /// The version number.
    ///
    /// This is its only definition: packages read it from the command, and the changelog is checked against it.
    static let number: String = "0.6.0"

    /// The text `redlock NUMBER (COMMIT)`, which includes the commit only if `make` built it in a Git repository.
    static var text: String {
        let commit = String(cString: cbuild_commit())
        return "redlock \(number)" + (commit.isEmpty ? "" : " (\(commit))")
    }
}
