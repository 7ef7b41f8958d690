// SPDX-License-Identifier: Apache-2.0

/// What the user asked for cannot be done as asked; exit code 64.
package struct UsageError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) {
        self.description = description
    }
}
