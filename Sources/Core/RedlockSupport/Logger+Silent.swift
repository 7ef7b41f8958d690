// SPDX-License-Identifier: Apache-2.0

package import Logging

extension Logger {
    /// For a caller that gives no logger: a library writes nothing unasked.
    package static let silent = Logger(label: "redlock") { _ in SwiftLogNoOpLogHandler() }
}
