// SPDX-License-Identifier: Apache-2.0

// The API of 0.1.0 that later releases renamed or replaced.

extension CommandEncoder {
    /// Appends one argument that consists of two numbers and a text, separated by spaces.
    public mutating func append(_ first: Int64, _ second: Int64, _ text: String) {
        append("\(first) \(second) \(text)")
    }
}
