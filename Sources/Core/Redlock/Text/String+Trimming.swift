// SPDX-License-Identifier: Apache-2.0

extension StringProtocol {
    /// The text without blanks and line ends before and behind it.
    package var withoutBlankEnds: String {
        String(drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
    }
}
