// SPDX-License-Identifier: Apache-2.0

extension Int {
    /// Returns the number followed by the singular or plural noun, such as `1 lock` or `2 locks`.
    package func counting(_ singular: String, _ plural: String? = nil) -> String {
        "\(withThousandsSeparators) " + (self == 1 ? singular : plural ?? singular + "s")
    }

    /// The number with thousands separators, such as `10,000`.
    package var withThousandsSeparators: String {
        let digits: String = String(magnitude)
        let text: String = digits.enumerated().map { $0 > 0 && (digits.count - $0) % 3 == 0 ? ",\($1)" : "\($1)" }
            .joined()
        return self < 0 ? "-" + text : text
    }
}
