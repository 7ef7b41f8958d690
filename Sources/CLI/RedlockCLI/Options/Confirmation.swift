// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import Redlock

/// A yes-or-no prompt on the terminal.
enum Confirmation {
    /// Whether standard input is a terminal.
    static var isPossible: Bool { isatty(STDIN_FILENO) == 1 }

    /// Asks the question, and returns whether the reply begins with "y".
    ///
    /// Returns true without asking if standard input is not a terminal.
    static func isGiven(for question: String) -> Bool {
        guard isPossible else { return true }
        _ = StandardOutput.write("redlock: \(Reporter.sanitized(question)) [y/N] ", to: STDERR_FILENO)
        return readLine()?.trimmingWhitespace.lowercased().hasPrefix("y") == true
    }
}
