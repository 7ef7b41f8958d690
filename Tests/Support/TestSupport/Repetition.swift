// SPDX-License-Identifier: Apache-2.0

import Foundation

/// How often a test does again what it has done already: a tenth in everyday runs, and all of it where
/// `REDLOCK_TEST_FULL` is 1, as `make test-full` has it.
package enum Repetition {
    package static let isFull = ProcessInfo.processInfo.environment["REDLOCK_TEST_FULL"] == "1"

    /// The count for this run.
    ///
    /// - Parameter full: the count of a full run.
    package static func count(_ full: Int) -> Int {
        isFull ? full : max(1, full / 10)
    }

    /// Returns a time limit for this run; a full run repeats more, with a slower build of the command.
    ///
    /// - Parameter everyday: the limit of an everyday run.
    package static func limit(_ everyday: Int) -> Int {
        isFull ? everyday * 10 : everyday
    }
}
