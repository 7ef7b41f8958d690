// SPDX-License-Identifier: Apache-2.0

/// A line-by-line crontab parser that continues after an error, so that all errors are reported together.
struct CrontabReader {
    private(set) var entries: [Crontab.Entry] = []
    private(set) var problems: [Crontab.Problem] = []

    private let hostEnvironment: Crontab.HostEnvironment
    private let format: Crontab.Format
    private var environment: CrontabEnvironment = CrontabEnvironment()
    /// The task lines, whose parsing is completed once all variables are known.
    private var taskLines: [TaskLine] = []
    private var ansibleName: String?
    /// The options for the task on the next line.
    private var pending: PendingOptions?
    /// The line number at which each explicit task name was declared.
    private var lineNumbersByName: [String: Int] = [:]
    private var hasReportedMissingZone = false
    /// The line number of the options of a commented-out task, kept while only comments follow.
    private var disabledOptionsLine: Int?
    private var optionWarnings: [String] = []

    private struct PendingOptions {
        let line: Line
        var options = CrontabOptions()
        var isBeforeComment: Bool = false
    }

    /// A line with a valid schedule.
    private struct TaskLine {
        let line: Line
        let options: CrontabOptions
        let ansibleName: String?
        let zone: Substring?
        let timing: CrontabTiming
        /// The text after the schedule.
        let rest: Substring
    }

    private struct Line {
        let text: Substring
        let number: Int
    }

    init(_ lines: [Substring], _ environment: Crontab.HostEnvironment, _ format: Crontab.Format) {
        self.hostEnvironment = environment
        self.format = format
        for (index, text) in lines.enumerated() where !hasReachedErrorLimit {
            read(Line(text: text, number: index + 1))
        }
        refusePendingOptions()
        // The second pass has its own error limit, because it can find errors on earlier lines than the first did.
        let earlier: [Crontab.Problem] = exchange(&problems, with: [])
        defer { problems = Array((earlier + problems).sorted { $0.line < $1.line }.prefix(Crontab.Problems.limit)) }
        for task in taskLines where !hasReachedErrorLimit {
            do {
                try readEntry(task)
            } catch {
                report(error.message, at: error.place, in: task.line)
            }
        }
        if problems.isEmpty, earlier.isEmpty { checkPredecessors() }
    }

    /// Reports an `after` option that names no task of this file, or closes a cycle.
    private mutating func checkPredecessors() {
        let named: [String: Crontab.Entry] = Dictionary(entries.map { ($0.name, $0) }) { $1 }
        func report(_ message: String, about entry: Crontab.Entry?) {
            guard let entry, !hasReachedErrorLimit else { return }
            problems.append(Crontab.Problem(line: entry.line, column: 1, message: message))
        }
        for entry in entries {
            guard let name = entry.options.predecessor else { continue }
            if named[name] == nil || named[name]?.timing.kind == .reboot || entry.timing.kind != .manual {
                let remedy: String = "it needs @manual, and a line of this file with name=\(name), other than @reboot"
                report("the task cannot run after \(name): \(remedy)", about: entry)
            }
        }
        if let cycle = TaskCycle(predecessors: named.compactMapValues(\.options.predecessor)) {
            report(cycle.message, about: named[cycle.names[0]])
        }
    }

    private var hasReachedErrorLimit: Bool { problems.count >= Crontab.Problems.limit }

    private mutating func read(_ line: Line) {
        let content = line.text.drop(while: \.isBlank)
        if content.utf8.contains(where: { $0 == 0 || $0 == 13 }) {
            return report(
                "the line contains a NUL byte or a carriage return: save the file with LF or CRLF line ends",
                at: content,
                in: line
            )
        }
        if pending?.isBeforeComment == true, content.first != "#" || content.hasPrefix(CrontabOptions.linePrefix) {
            refusePendingOptions()
        }
        if content.hasPrefix(CrontabOptions.linePrefix) { return readOptions(content, in: line) }
        let name: String? = exchange(&ansibleName, with: Crontab.ansibleName(in: content))
        if ansibleName != nil { return }
        if content.first == "#" {
            pending?.isBeforeComment = true
            // Commenting out a task also disables its options.
            if pending != nil, containsTask(content) { disabledOptionsLine = pending.take()?.line.number }
            return
        }
        let disabled: Int? = disabledOptionsLine.take()
        defer { refusePendingOptions() }
        guard !content.isEmpty else { return }
        do {
            if inlineZone(in: content) == nil, let variable = try CrontabVariable(content) {
                return assignVariable(variable, from: content, in: line)
            }
            if let disabled, pending == nil {
                optionWarnings.append(
                    "line \(line.number): the options of line \(disabled) belong to the schedule in the comment, and not to this task; "
                        + "move them below the comment, or add an empty line"
                )
            }
            try readSchedule(content, in: line, pending.take()?.options ?? CrontabOptions(), ansibleName: name)
        } catch {
            report(error.message, at: error.place, in: line)
        }
    }

    /// Returns whether a schedule begins among the first words of a comment.
    private func containsTask(_ comment: Substring) -> Bool {
        comment.split(maxSplits: 12) { $0.isBlank || $0 == "#" }.contains { word in
            var rest: Substring = comment[word.startIndex...].drop { $0 == "-" }
            return (try? CrontabTiming(takingFrom: &rest, dialect: format.dialect)) != nil
        }
    }

    /// Returns the zone of a `CRON_TZ=ZONE` prefix, which robfig/cron accepts before a schedule.
    private func inlineZone(in content: Substring) -> Substring? {
        guard format.dialect == .robfig, content.hasPrefix("TZ=") || content.hasPrefix("CRON_TZ=") else { return nil }
        let words: [Substring] = content.split(whereSeparator: \.isBlank)
        return words.count > 2 ? words[0].drop { $0 != "=" }.dropFirst() : nil
    }

    private mutating func report(_ message: String, at place: Substring, in line: Line) {
        guard !hasReachedErrorLimit else { return }
        let column = line.text.distance(from: line.text.startIndex, to: place.startIndex) + 1
        problems.append(Crontab.Problem(line: line.number, column: column, message: message))
    }

    // MARK: Options

    private mutating func readOptions(_ content: Substring, in line: Line) {
        var pending = pending ?? PendingOptions(line: line)
        for word in content.dropFirst(CrontabOptions.linePrefix.count).split(whereSeparator: \.isBlank) {
            do {
                try pending.options.applyOption(word)
            } catch {
                report((error as? ScheduleError)?.message ?? "\(error)", at: word, in: line)
            }
        }
        self.pending = pending
    }

    /// Reports options that precede no task, which would otherwise be ignored or applied to the wrong task.
    private mutating func refusePendingOptions() {
        guard let pending else { return }
        self.pending = nil
        report(
            "the next line has no task for these options: move them to the line above it, or delete them",
            at: pending.line.text.drop(while: \.isBlank),
            in: pending.line
        )
    }

    // MARK: Variables

    private mutating func assignVariable(_ variable: CrontabVariable, from content: Substring, in line: Line) {
        environment.assign(variable, in: line.number)
        if ["TZ", "CRON_TZ"].contains(variable.name), variable.value.split(whereSeparator: \.isBlank).count > 2 {
            return report(
                "the whole line is the value of \(variable.name); for a zone before a schedule, use --dialect robfig",
                at: content,
                in: line
            )
        }
        guard variable.name == "CRON_TZ", !variable.value.isEmpty else { return }
        do {
            _ = try TimeZoneRules(variable.value)
        } catch {
            report(error.message, at: content, in: line)
        }
    }

    private func value(of name: String, at line: Int = .max) -> String? {
        environment.value(of: name, at: format.dialect.lastVariableLine(of: line)).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Messages about settings that have no effect or are probably unintended.
    var warnings: [String] {
        var warnings: [String] = optionWarnings
        if entries.isEmpty { warnings.append("the file has no tasks") }
        for entry in entries {
            if entry.timing.kind == .never {
                warnings.append("line \(entry.line): the date never comes, so the task runs only when triggered")
            }
            if entry.command.isCutByPercent {
                warnings.append(
                    "line \(entry.line): % ends the command here, as under cron: write \\%, or use --dialect supercronic"
                )
            }
        }
        if value(of: "RANDOM_DELAY") != nil {
            warnings.append("RANDOM_DELAY has no effect: give tasks an option such as jitter=5m")
        }
        let zonesOfCommands = ["TZ=", "CRON_TZ="]
        if value(of: "TZ") != nil
            || entries.contains(where: { entry in zonesOfCommands.contains(where: entry.command.line.hasPrefix) })
        {
            warnings.append(
                "TZ is the time zone of commands, and does not say when they are due: write CRON_TZ=Europe/Berlin in a line above "
                    + "them, or the option tz=Europe/Berlin"
            )
        }
        return warnings
    }

    // MARK: Tasks

    private mutating func readSchedule(
        _ content: Substring,
        in line: Line,
        _ options: CrontabOptions,
        ansibleName: String?
    )
        throws(CrontabVariable.ParseError)
    {
        if let name = options.name, let other = lineNumbersByName.updateValue(line.number, forKey: name) {
            report("the task in line \(other) is called \(name) as well: rename one", at: content, in: line)
        }
        let zone: Substring? = inlineZone(in: content)
        var rest: Substring = content[(zone?.endIndex ?? content.startIndex)...]
        // In cronie, a leading dash only suppresses syslog.
        _ = rest.take("-")
        let timing: CrontabTiming = try CrontabTiming(takingFrom: &rest, dialect: format.dialect)
        taskLines.append(
            TaskLine(line: line, options: options, ansibleName: ansibleName, zone: zone, timing: timing, rest: rest)
        )
    }

    private mutating func readEntry(_ task: TaskLine) throws(CrontabVariable.ParseError) {
        let line: Line = task.line
        let options: CrontabOptions = task.options
        let zone: Substring? = task.zone
        let content: Substring = line.text.drop(while: \.isBlank)
        var rest: Substring = task.rest
        let user: String? = try takeUser(from: &rest, in: line)
        guard task.timing.kind != .reboot || options.placement == nil else {
            throw .init(place: content, message: "an @reboot line runs on every host: remove on=")
        }
        let mailsOnlyFailures: Bool = rest.firstWord == "-n"
        if mailsOnlyFailures { rest = rest.dropFirst(2).drop(while: \.isBlank) }
        guard let first = rest.first else {
            throw .init(place: rest, message: "the command is missing after the \(user == nil ? "schedule" : "user")")
        }
        guard first != "-" else { throw .init(place: rest, message: "only the option -n can precede a command") }
        guard rest.utf8.count <= 100_000 else {
            throw .init(place: rest, message: "a command has at most 100,000 bytes")
        }
        let command: CrontabCommand = format.dialect == .vixie ? CrontabCommand(rest) : CrontabCommand(verbatim: rest)
        guard let timeZone = zone.map(String.init) ?? timeZone(options, content, in: line) else { return }
        let entry = Crontab.Entry(
            name: options.name ?? task.ansibleName
                ?? Crontab.derivedName(command.proposedName, from: command.identity(as: user)),
            line: line.number,
            options: options,
            timing: task.timing,
            dialect: format.dialect,
            timeZone: timeZone,
            hasLocalZone: zone == nil && options.timeZone == nil && value(of: "CRON_TZ", at: line.number) == nil,
            user: user,
            command: command,
            mailsOnlyFailures: mailsOnlyFailures,
            environment: environment
        )
        do {
            _ = try entry.makeTask { _ in }
            entries.append(entry)
        } catch {
            throw .init(place: content, message: error.message)
        }
    }

    private func takeUser(from rest: inout Substring, in line: Line) throws(CrontabVariable.ParseError) -> String? {
        let word: Substring = rest.firstWord
        guard format.hasUserColumn, !word.isEmpty else {
            guard hostEnvironment.isUser(String(word), value(of: "PATH", at: line.number)) else { return nil }
            throw .init(place: word, message: "\(word) is a user: read a file with a user column with --system")
        }
        guard word.allSatisfy({ $0.isLetter || $0.isNumber || "._-@\\$".contains($0) }) else {
            throw .init(place: word, message: "a system crontab needs a user here; read other files with --no-system")
        }
        rest = rest[word.endIndex...].drop(while: \.isBlank)
        return String(word)
    }

    private mutating func timeZone(_ options: CrontabOptions, _ content: Substring, in line: Line) -> String? {
        if let known = options.timeZone ?? value(of: "CRON_TZ", at: line.number) ?? hostEnvironment.timeZone {
            return known
        }
        if !hasReportedMissingZone {
            hasReportedMissingZone = true
            report(
                "the time zone of this machine is unknown: write CRON_TZ=Europe/Berlin, or yours, above all tasks",
                at: content,
                in: line
            )
        }
        return nil
    }
}

extension Substring {
    fileprivate var firstWord: Substring { prefix { !$0.isBlank } }
}
