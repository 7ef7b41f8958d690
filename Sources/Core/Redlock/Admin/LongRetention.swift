// SPDX-License-Identifier: Apache-2.0

import Hiredis

/// Why a node keeps new counters for 7 days.
enum LongRetention {
    /// Takes the replies to a `GET` of the high-water mark and a later `TIME`; nil if counters expire early.
    static func cause(mark: RESPValue, time: RESPValue, profile: LockProfile) -> Explanation? {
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
        guard mark.isDenied else { return nil }
        return Explanation(
            "\(effect) this user may not read the high-water mark",
            remedy: "grant the keys \(profile.highWaterKey)*"
        )
    }
}
