// SPDX-License-Identifier: Apache-2.0

/// A parser for the clock drift allowance: `standard`, `strict`, or a percentage of the TTL such as `5%`.
package enum DriftArgument {
    /// - Throws: `UsageError` if the text is not a valid drift.
    package static func parse(_ text: String) throws -> DriftProfile {
        switch text {
        case "standard": return .standard
        case "strict": return .strict
        default: break
        }
        guard text.hasSuffix("%"), let percent = percent(text.dropLast()) else {
            throw UsageError(
                "\"\(text)\" is not a drift; write standard (1%), strict (16%), or a percentage such as 5%"
            )
        }
        // A grant is accepted only if half of its TTL remains after the drift allowance, so the limit is below 50%.
        guard percent <= 40 else { throw UsageError("\"\(text)\" is too much; a drift is 40% at most") }
        return DriftProfile(rate: percent / 100)
    }

    /// Parses a plain decimal number, rejecting "nan", "inf" and exponents.
    private static func percent(_ text: Substring) -> Double? {
        guard text.allSatisfy({ $0.isASCII && ($0.isNumber || $0 == ".") }) else { return nil }
        return Double(text)
    }
}
