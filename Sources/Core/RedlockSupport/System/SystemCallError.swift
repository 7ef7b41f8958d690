// SPDX-License-Identifier: Apache-2.0

import PlatformLibc

/// A failed system call.
package struct SystemCallError: Error, CustomStringConvertible {
    package let description: String

    /// Appends the text of the error number to a description of the failure.
    package init(_ failure: String, errorNumber: CInt = errno) {
        description = "\(failure): \(String(cString: strerror(errorNumber)))"
    }
}
