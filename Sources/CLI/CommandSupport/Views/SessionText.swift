// SPDX-License-Identifier: Apache-2.0

import Foundation
import SessionManagement

/// Sessions, for people and as JSON; nothing in it opens a session.
package struct SessionListText: View {
    private let sessions: [SessionStatus]
    /// When they were looked at.
    private let time: Date

    package init(_ sessions: [SessionStatus], time: Date = Date()) {
        self.sessions = sessions
        self.time = time
    }

    /// One line for each, in columns.
    package var lines: [String] { sessions.map(row).linesInColumns }

    private func row(_ session: SessionStatus) -> [String] {
        [
            String(session.id.prefix(8)),
            session.device ?? "",
            "since \(text(session.created))",
            "used \(text(session.lastUsed))",
            session.endReason.map { "over (\($0.rawValue))" } ?? "ends \(text(session.expiry)) if it is not used",
        ].map(Reporter.inOneLine)
    }

    /// All that there is to tell, each on a line of its own.
    package var details: [String] {
        sessions.flatMap { session in
            [
                ["id", session.id],
                ["user", session.user ?? "not signed in"],
                ["device", session.device ?? "unknown"],
                ["since", text(session.created)],
                ["last used", text(session.lastUsed)],
                session.endReason.map { ["over", $0.rawValue] } ?? [
                    "ends", "\(text(session.expiry)) if it is not used",
                ],
                ["values", session.valueBytes.isEmpty ? "none" : ""],
            ].map { $0.map(Reporter.inOneLine) }.linesInColumns
                + session.valueBytes.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map {
                    Reporter.inOneLine("  \($0.key): \($0.value) bytes")
                }
        }
    }

    private func text(_ date: Date) -> String { ClockText.brief(of: date, seenAt: time) }

    package var json: [JSONObject] { sessions.map(Self.json) }

    package static func json(_ session: SessionStatus) -> JSONObject {
        [
            "id": session.id,
            "user": session.user,
            "device": session.device,
            "createdMilliseconds": session.created,
            "lastUsedMilliseconds": session.lastUsed,
            "expiryMilliseconds": session.expiry,
            "endReason": session.endReason?.rawValue,
            "valueBytes": session.valueBytes,
        ]
    }
}

/// How many sessions a service has, and what takes their room.
package struct SessionStatisticsText: View {
    package let count: Int
    package let signedInCount: Int
    package let userCount: Int
    package let sizes: [Int]
    package let values: [(name: String, count: Int, size: Int)]

    /// - Parameter sessions: those that are live.
    package init(_ sessions: [SessionStatus]) {
        count = sessions.count
        signedInCount = sessions.count { $0.user != nil }
        userCount = Set(sessions.compactMap(\.user)).count
        sizes = sessions.map { $0.valueBytes.values.reduce(0, +) }.sorted()
        var found: [String: (count: Int, size: Int)] = [:]
        for session in sessions {
            for (name, size) in session.valueBytes {
                found[name, default: (0, 0)].count += 1
                found[name, default: (0, 0)].size += size
            }
        }
        values = found.map { ($0.key, $0.value.count, $0.value.size) }.sorted { ($1.2, $0.0) < ($0.2, $1.0) }
    }

    package var lines: [String] {
        let summary =
            "\(count) sessions, \(signedInCount) of them for \(userCount) signed-in users; median "
            + "\(sizes.median) bytes, maximum \(sizes.last ?? 0)"
        let rows = values.prefix(20).map { value in
            ["  \(value.name)", "in \(value.count) sessions", "\(value.size / value.count) bytes on average"]
        }
        return [summary] + rows.map { $0.map(Reporter.inOneLine) }.linesInColumns
    }

    package var json: JSONObject {
        [
            "sessions": count,
            "signedIn": signedInCount,
            "users": userCount,
            "medianBytes": sizes.median,
            "largestBytes": sizes.last ?? 0,
            "values": values.map {
                JSONObject([
                    "name": $0.name,
                    "sessions": $0.count,
                    "bytes": $0.size,
                ])
            },
        ]
    }
}

extension [Int] {
    /// Of numbers in their order; 0 if there are none.
    package var median: Int { isEmpty ? 0 : self[count / 2] }
}
