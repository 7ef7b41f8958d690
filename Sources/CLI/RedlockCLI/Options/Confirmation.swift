// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import Redlock

/// A question to the user at the terminal.
enum Confirmation {
    /// Whether the answer begins with a y.
    ///
    /// If standard input is no terminal, it does not ask, and the answer is yes.
    static func given(for question: String) -> Bool {
        guard isatty(STDIN_FILENO) == 1 else { return true }
        _ = StandardOutput.write("redlock: \(Reporter.inOneLine(question)) [y/N] ", to: STDERR_FILENO)
        return readLine()?.withoutBlankEnds.lowercased().hasPrefix("y") == true
    }
}
