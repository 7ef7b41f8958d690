// SPDX-License-Identifier: Apache-2.0

import Hiredis

/// Why a node keeps new counters for 7 days.
enum LongRetention {
    /// Takes the replies to a `GET` of the high-water mark and a later `TIME`; nil if counters expire early.
    static func cause(
        olderClients: OlderClients.Evidence?,
        mark: RESPValue,
        time: RESPValue,
        profile: LockProfile
    ) -> Explanation? {
        let effect: String = "new fencing counters stay for at least 7 days, because"
        let scope: String = profile.keyPrefix.hasSuffix("}:") ? "on every node, for each partition" : "on every node"
        if let second = mark.string.flatMap({ Int64($0.prefix(while: \.isNumber)) }),
            let now = time.serverMicroseconds, case let minutes = (second - max(0, now) / 1_000_000) / 60, minutes > 0
        {
            return Explanation(
                "\(effect) its clock is \(minutes) min behind an earlier grant",
                remedy: "wait, or stop the clients, delete \(profile.highWaterKey) \(scope), and fence rejected names"
            )
        }
        if olderClients?.isUnknown == true || mark.isDenied {
            return Explanation(
                "\(effect) the server refused a command that early expiry needs",
                remedy: "grant +script|exists, +pttl and the keys \(profile.highWaterKey)*"
            )
        }
        guard olderClients?.isAbsent == false else { return nil }
        return Explanation(
            "\(effect) a client of 0.3.0 or older, or a user without +pttl on \(profile.highWaterKey)*, was detected",
            remedy: "when no such client remains, run SCRIPT FLUSH (a quarantine for users without +info); "
                + "then wait a week, or delete \(profile.olderClientsKey) \(scope)"
        )
    }
}
