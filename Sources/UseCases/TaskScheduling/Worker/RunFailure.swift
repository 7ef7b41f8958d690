// SPDX-License-Identifier: Apache-2.0

/// An error that no cancellation has caused, so that a later lock loss or shutdown does not replace it in the ledger.
package struct RunFailure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
