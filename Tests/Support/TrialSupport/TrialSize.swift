// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Whether the environment asks for the long form of a trial, by a variable that is `full` or not set.
package func isFullTrial(_ variable: String) -> Bool {
    switch ProcessInfo.processInfo.environment[variable] {
    case nil: false
    case "full": true
    case .some: fatalError("\(variable) is full, or not set")
    }
}
