// SPDX-License-Identifier: Apache-2.0

/// What the servers of a trial are told by a file.
struct ServerPlan: Codable {
    /// The nodes that grant locks.
    var nodes: [String]
    /// The Redis server with the sessions.
    var store: String
    var lockTTL: Duration
    /// How long a request waits until it has its session alone.
    var wait: Duration
    /// How long a payment takes.
    var work: Duration
    /// What is done wrong; nil in a service as it should be.
    var mistake: Mistake?

    /// What services often do with their sessions, which a trial must find.
    enum Mistake: String, Codable {
        /// Each request writes back the whole session that it has read, as most session stores do.
        case wholeSessionWritten
        /// The token of a request that has its session alone is compared when it writes, and not when it reads.
        case tokenComparedAtWrite
        /// The cookie from before a sign-in leads to the user.
        case signInForwarded
    }
}
