// SPDX-License-Identifier: Apache-2.0

import Foundation

/// When troubles began and ended, which processes came and went, and what operators did, since the page is served.
struct Journal: Sendable {
    struct Entry: Hashable, Sendable {
        enum Kind: Hashable, Sendable {
            case began(Trouble.Severity)
            case ended
            case roleTaken
            case roleLeft
            case action
        }

        let time: Date
        let kind: Kind
        let text: String
        /// The trouble that began.
        var trouble: Trouble?
    }

    static let capacity = 200

    /// The newest first.
    private(set) var entries: [Entry] = []
    /// The troubles that have not ended, as they were told at their beginning.
    private var open: [Part: [Trouble]] = [:]
    private var roles: [Part: Set<String>] = [:]
    private var readingTimes: [Part: Date] = [:]

    mutating func add(_ entry: Entry) {
        entries = [entry] + entries.prefix(Self.capacity - 1)
    }

    mutating func note(_ reading: Reading) {
        noteRoles(in: reading)
        noteTroubles(in: reading)
        readingTimes[reading.part] = reading.time
    }

    /// Removes the consequences of an outage that other parts reported before the outage itself was seen.
    private mutating func retractConsequences(of outage: Trouble.Service, since start: Date) {
        func isConsequence(_ entry: Entry) -> Bool { entry.time > start && entry.trouble?.cause == outage }
        let retracted: Set<Trouble> = Set(entries.filter(isConsequence).compactMap(\.trouble))
        entries.removeAll(where: isConsequence)
        open = open.mapValues { $0.filter { !retracted.contains($0) } }
    }

    private mutating func noteRoles(in reading: Reading) {
        guard reading.failures.isEmpty else { return }
        let present = Set(reading.items.flatMap(\.panel.roles))
        guard let former = roles.updateValue(present, forKey: reading.part) else { return }
        for (kind, texts) in [
            (Entry.Kind.roleLeft, former.subtracting(present)), (.roleTaken, present.subtracting(former)),
        ] {
            for text in texts.sorted() { add(Entry(time: reading.time, kind: kind, text: text)) }
        }
    }

    /// Failures are added last, so that they stand above the warnings of the same moment.
    private static func isLighter(_ one: Trouble, _ other: Trouble) -> Bool {
        one.severity == .warning && other.severity == .failure
    }

    private mutating func noteTroubles(in reading: Reading) {
        let (part, present) = (reading.part, reading.troubles.sorted(by: Self.isLighter))
        var known = open[part] ?? []
        let subjects = Set(present.map(\.subject))
        // What could not be read is not over.
        let ended = known.filter { !subjects.contains($0.subject) && reading.failures.isEmpty }
        for trouble in ended.sorted(by: Self.isLighter) {
            // Without what follows the semicolon: no remedy is needed any more.
            add(Entry(time: reading.time, kind: .ended, text: String(trouble.text.prefix { $0 != ";" })))
        }
        let endedSubjects = Set(ended.map(\.subject))
        known.removeAll { endedSubjects.contains($0.subject) }
        let knownSubjects = Set(known.map(\.subject))
        open[part] = known
        let outages: Set<Trouble.Service> = Set((open.values.joined() + present).compactMap(\.outage))
        for trouble in present where !knownSubjects.contains(trouble.subject) && !trouble.isExplained(by: outages) {
            if let outage = trouble.outage {
                retractConsequences(of: outage, since: readingTimes[part] ?? .distantPast)
            }
            add(Entry(time: reading.time, kind: .began(trouble.severity), text: trouble.text, trouble: trouble))
            open[part, default: []].append(trouble)
        }
    }
}
