// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// The lists of arguments and options in a generated help page.
///
/// Options are filtered here rather than hidden from the parser, so that completions and manual pages still have them.
struct OptionSections {
    private static let connectionHeading: String = ConnectionOptions.title.uppercased() + ":"

    private var sections: [String]

    init(_ generated: Substring) {
        sections = generated.split(separator: "\n\n").map { $0.split(separator: "\n").joined(separator: "\n") }
    }

    var text: String { sections.joined(separator: "\n\n") }

    /// The list for `redlock help connection`.
    static var connectionOptions: String {
        OptionSections(ExtendCommand.helpMessage(columns: 79)[...]).sections.filter { $0.hasPrefix(connectionHeading) }
            .joined()
    }

    mutating func replaceConnectionOptions() {
        guard let index = sections.firstIndex(where: { $0.hasPrefix(Self.connectionHeading) }) else { return }
        sections.remove(at: index)
        sections.append("For --redis, --config, TLS and timeouts, see `redlock help connection`.")
    }

    /// Reduces the options to these, in this order.
    mutating func keep(_ names: [String]) {
        guard let index = sections.firstIndex(where: { $0.hasPrefix("OPTIONS:") }) else { return }
        let entries: [String] = sections[index].split(separator: "\n  -").dropFirst().map { "  -" + $0 }
        let kept: [String] = names.compactMap { name in
            entries.first { entry in
                entry.split(whereSeparator: " ,\n".contains).prefix { $0.hasPrefix("-") }.contains(name[...])
            }
        }
        sections[index] = (["OPTIONS:"] + kept).joined(separator: "\n")
    }
}
