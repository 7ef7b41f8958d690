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
    }

    static let capacity = 200

    /// The newest first.
    private(set) var entries: [Entry] = []
    /// The troubles that have not ended, as they were told at their beginning.
    private var open: [Part: [Trouble]] = [:]
    private var roles: [Part: Set<String>] = [:]

    mutating func add(_ entry: Entry) {
        entries = [entry] + entries.prefix(Self.capacity - 1)
    }

    mutating func note(_ reading: Reading) {
        noteRoles(in: reading)
        noteTroubles(in: reading)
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
        for trouble in present where !knownSubjects.contains(trouble.subject) {
            add(Entry(time: reading.time, kind: .began(trouble.severity), text: trouble.text))
            known.append(trouble)
        }
        open[part] = known
    }
}
