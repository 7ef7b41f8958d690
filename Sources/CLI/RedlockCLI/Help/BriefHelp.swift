// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// The short help of `redlock run --help`.
///
/// Options are hidden only there, because the parser would also leave them out of the completions and the manual page.
enum BriefHelp {
    static let isRequested: Bool = {
        let words: [String] = CommandArguments.words
        return words.dropFirst().first == "run" && (words.contains("--help") || words.contains("-h"))
    }()
}

extension ArgumentVisibility {
    /// The visibility of an option that the short help leaves out.
    static var detail: ArgumentVisibility { BriefHelp.isRequested ? .hidden : .default }
}
