// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
import RedlockSupport

/// An error that no cancellation has caused, so that a later lock loss or shutdown does not replace it in the ledger.
package struct RunFailure: DescribedError {
    package let description: String

    package init(_ description: String) { self.description = description }
}
