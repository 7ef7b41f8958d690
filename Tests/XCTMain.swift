// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// The entry point of the tests.
///
/// SwiftPM would generate one from an index of the whole build, which is slow to write and finds only XCTest cases.
@main
struct TestRunner {
    static func main() async {
        guard CommandLine.arguments.contains("swift-testing") else { return }
        // Otherwise a plain `swift test` would start hundreds of servers at once, and tests of deadlines would fail.
        setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "1", 0)
        await __swiftPMEntryPoint() as Never
    }
}
