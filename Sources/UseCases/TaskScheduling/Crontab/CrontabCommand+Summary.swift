// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A redacted summary that is safe to store, because any argument of a command can be a secret.
extension CrontabCommand {
    /// Programs whose first argument is a subcommand.
    static let programsWithSubcommands: Set<Substring> = [
        "artisan", "borg", "bundle", "certbot", "composer", "console", "django-admin", "docker", "drush", "flask",
        "git",
        "kubectl", "magento", "make", "manage.py", "npm", "occ", "rails", "rake", "rclone", "restic",
        "systemctl",
        "wp", "yarn",
    ]
    private static let shells: Set<Substring> = ["sh", "bash", "dash", "ksh", "zsh"]
    private static let separators: Set<Substring> = ["&&", "||", "|", "(", "{", "if", "then", "else"]

    static func isSecretOption(_ word: Substring) -> Bool {
        word.first == "-" && !word.contains("=" as Character)
            && ["pass", "token", "secret", "key"].contains { word.firstRange(of: $0) != nil }
    }

    /// The programs, subcommands, long options and plain paths, with `…` for everything else.
    package var summary: String {
        var shown: [Substring] = shownWords
        if let (inner, isLast) = shellLine {
            shown += inner.shownWords.drop { $0 == "…" }
            if !isLast, shown.last != "…" { shown.append("…") }
        }
        let text: String = shown.joined(separator: " ")
        return text.count > 120 ? text.prefix(119) + "…" : text
    }

    /// The line before its first quote, escape, comment or `<`, after which only a shell could classify the words.
    private var unquotedPrefix: Substring { line.prefix { !"\"'`\\#<".contains($0) } }

    /// The quoted line that `sh -c` or `su -c` runs, and whether nothing follows it.
    var shellLine: (command: CrontabCommand, isLast: Bool)? {
        let rest: Substring = line[unquotedPrefix.endIndex...]
        guard let quote = rest.first, "\"'".contains(quote), unquotedPrefix.last?.isBlank == true else { return nil }
        let words: [Substring] =
            unquotedPrefix.split { "&|;".contains($0) }.last?.split(whereSeparator: \.isBlank) ?? []
        let programs: [Substring] = words.filter { $0.first != "-" }.compactMap { $0.split(separator: "/").last }
        guard let option = words.last, option.first == "-", option.last == "c",
            option.dropFirst().allSatisfy(\.isLetter),
            Self.shells.contains(programs.last ?? "") || ["su", "runuser"].contains(programs.first)
        else { return nil }
        let inner: Substring = rest.dropFirst().prefix { $0 != quote }
        return (CrontabCommand(verbatim: inner), line[inner.endIndex...].count <= 1)
    }

    var shownWords: [Substring] {
        var shown: [Substring] = []
        // This holds the previous word if it was a program, and is empty otherwise.
        var program: Substring = ""
        var expectsProgram: Bool = true
        for whole in unquotedPrefix.split(whereSeparator: \.isBlank).prefix(40) {
            let word: Substring = whole.dropLast(whole.last == ";" ? 1 : 0)
            let isLowercase: Bool = word.allSatisfy { ("a"..."z").contains($0) || "/._:-".contains($0) }
            let isPath: Bool = word.allSatisfy { $0.isLetter || $0.isNumber || "/._~$-".contains($0) }
            let isAfterSecretOption: Bool = shown.last.map(Self.isSecretOption) == true
            let isWrapped: Bool = Self.wrappers.contains(String(program)) || program == "bundle" && word == "exec"
            let isProgram: Bool = isPath && (expectsProgram || isWrapped)
            let isShown: Bool =
                word.first == "-"
                ? isLowercase && word.hasPrefix("--")
                : Self.separators.contains(word)
                    || isProgram
                    || isLowercase
                        && (word.first == "/" && !isAfterSecretOption || Self.programsWithSubcommands.contains(program))
            program = isProgram ? word.split(separator: "/").last ?? "" : ""
            expectsProgram =
                Self.separators.contains(word) || whole.last == ";"
                || expectsProgram && word.contains("=" as Character) && !word.contains("(" as Character)
            if isShown || shown.last != "…" { shown.append(isShown ? whole : "…") }
        }
        if unquotedPrefix.endIndex != line.endIndex, shown.last != "…" { shown.append("…") }
        return shown
    }
}
