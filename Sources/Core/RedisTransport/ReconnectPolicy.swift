// SPDX-License-Identifier: Apache-2.0

import NIOCore
import RedlockSupport

/// The delay before a link connects again, unless its user expedites it.
package struct ReconnectPolicy: Sendable {
    /// The shortest interval between the sockets of one connection attempt.
    package static let redialNanoseconds: Int64 = 100_000_000

    private var backoff: Backoff

    /// A replicated node has a lower limit, because only a new attempt finds the successor of its primary.
    package init(topology: RedisEndpoint.Topology = .direct) {
        let longest: Int64 = topology == .direct ? 2_000_000_000 : NodeLink.urgentPollInterval.nanoseconds
        backoff = Backoff(firstNanoseconds: 50_000_000, longestNanoseconds: longest)
    }

    /// The time until a connection attempt opens another socket; longer if one is open, because its server may only be busy.
    static func redialDelay(interval: Int64, hasOpenSocket: Bool) -> Int64 {
        hasOpenSocket ? max(4 * interval, 250_000_000) : max(interval, redialNanoseconds)
    }

    /// A server that closes every connection soon after accepting it gets growing delays too.
    package mutating func connectionEnded(afterNanoseconds age: Int64) {
        if age > 2_000_000_000 { backoff.reset() }
    }

    /// - Parameter isPermanent: whether only another configuration can fix the failure.
    package mutating func nextNanoseconds(isPermanent: Bool, random: UInt64) -> Int64 {
        isPermanent ? 25_000_000_000 + Int64(random % 10_000_000_000) : backoff.nextNanoseconds(random: random)
    }
}

extension RedisEndpoint {
    /// Whether the failure can be due to a rotation of certificates or credentials that is still in progress.
    package func mayBeRotating(_ failure: NodeFailure) -> Bool {
        failure.kind == .authentication && credentialsProvider != nil || failure.kind == .tls && tls != nil
    }
}
