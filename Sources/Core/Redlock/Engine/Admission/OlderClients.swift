// SPDX-License-Identifier: Apache-2.0

import Hiredis

/// Whether clients of 0.3.0 or older have used a server.
///
/// They ignore the high-water mark, so counters keep the longest life beside them. Each loads its scripts when it connects.
enum OlderClients: Sendable {
    case absent, present, unknown

    /// The acquire script of 0.1.0, and that of 0.2.0 and 0.3.0.
    static let command: [String] = [
        "SCRIPT", "EXISTS", "2354d6aee355bc52be031172716f8ba735c73ac6", "f6a08f56dbae84515d49dbf91c19ee957aa2838f",
    ]

    init(reply: RESPValue) {
        self = reply.array.map { $0.contains(.integer(1)) ? .present : .absent } ?? .unknown
    }

    /// Why counters do not expire early; nil if they do.
    var longRetention: Explanation? {
        switch self {
        case .absent: nil
        case .present:
            Explanation(
                "fencing counters stay for 7 days, because a client of 0.3.0 or older has connected",
                remedy: "when all clients are upgraded, run SCRIPT FLUSH on each server"
            )
        case .unknown:
            Explanation(
                "fencing counters stay for 7 days, because the check for older clients was refused",
                remedy: "grant +script|exists"
            )
        }
    }
}
