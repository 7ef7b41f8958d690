// SPDX-License-Identifier: Apache-2.0

import Testing
import XCTest

// The entry point of the tests on Linux. Without it, SwiftPM indexes every module to discover XCTest cases, of which there are none.
if CommandLine.arguments.contains("swift-testing") {
    await Testing.__swiftPMEntryPoint() as Never
}
XCTMain([]) as Never
