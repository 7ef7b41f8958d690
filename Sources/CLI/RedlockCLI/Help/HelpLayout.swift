// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// Lays out help for 80 columns: usage first, lists with hanging indents, and examples that can be pasted.
enum HelpLayout {
    private static let width: Int = 79

    /// Rearranges the help that the parser generated; returns any other output unchanged.
    ///
    /// - Parameter isBrief: whether to use the short page of a command that has one.
    static func rearranged(_ generated: String, isBrief: Bool) -> String {
        guard generated.hasPrefix("OVERVIEW: "), let start = generated.firstRange(of: "\nUSAGE: ")?.upperBound,
            let end = generated[start...].firstRange(of: "\n\n")
        else { return generated }
        let forms: [Substring] = generated[start..<end.lowerBound].split(separator: "\n")
        let command: CommandConfiguration = forms[0].split(separator: " ").reduce(RedlockCommand.configuration) {
            parent,
            word in
            parent.subcommands.first { $0._commandName == word }?.configuration ?? parent
        }
        let usage: [String] = forms.enumerated().flatMap { index, form in
            wrapped(form.split(separator: " "), prefix: index == 0 ? "USAGE: " : "       ", indent: 9)
        }
        var options = OptionSections(generated[end.upperBound...])
        options.replaceConnectionOptions()
        var discussion: String = command.discussion
        if isBrief, forms[0].hasPrefix("redlock run ") {
            options.keep(RunCommand.everydayOptions)
            discussion = RunCommand.briefDiscussion
        }
        return [usage.joined(separator: "\n"), page(command.abstract), options.text, page(discussion)]
            .filter { !$0.isEmpty }.joined(separator: "\n\n")
    }

    /// Wraps paragraphs, and the indented lines below headings.
    static func page(_ text: String) -> String {
        var isExample: Bool = false
        return text.split(separator: "\n", omittingEmptySubsequences: false).flatMap { line -> [String] in
            if !line.hasPrefix(" ") { isExample = line.hasPrefix("EXAMPLE") }
            guard line.count > width else { return [String(line)] }
            let content: Substring = line.drop { $0 == " " }
            if isExample { return example(content) }
            let body: Substring =
                content.firstRange(of: "  ").map { content[$0.upperBound...].drop { $0 == " " } } ?? content
            let prefix: String = String(line[..<body.startIndex])
            return wrapped(body.split(separator: " "), prefix: prefix, indent: prefix.count)
        }.joined(separator: "\n")
    }

    private static func example(_ line: Substring) -> [String] {
        let comment: String.Index = line.firstRange(of: " # ")?.lowerBound ?? line.endIndex
        var isQuoted: Bool = false
        let words: [Substring] = line[..<comment].split { character in
            if character == "'" { isQuoted.toggle() }
            return character == " " && !isQuoted
        }
        return (comment < line.endIndex ? [" " + line[comment...]] : [])
            + wrapped(words, prefix: "  ", indent: 4, continuation: " \\")
    }

    private static func wrapped(_ words: [Substring], prefix: String, indent: Int, continuation: String = "")
        -> [String]
    {
        var lines: [String] = []
        var line: String = prefix + (words.first ?? "")
        for word in words.dropFirst() {
            if line.count + 1 + word.count + continuation.count > width {
                lines.append(line + continuation)
                line = String(repeating: " ", count: indent) + word
            } else {
                line += " " + word
            }
        }
        return lines + [line]
    }
}
