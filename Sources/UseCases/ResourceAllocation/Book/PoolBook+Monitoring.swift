// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Divides the monitoring of a pool among the processes that wait.
extension PoolBook {
    static let maximumInspections: Int = 16

    var holderNames: [String] { claims.all.compactMap { $0.token == nil ? nil : $0.name }.sorted() }

    /// The share of a process in this second; shares rotate, so that a dead process leaves no holder out.
    func holdersToInspect(by client: String) -> [ClaimRecord] {
        let holders: [String] = holderNames
        // A process with a postdated heartbeat is asleep.
        let waiters: Set<String> = Set(
            claims.all.compactMap {
                $0.state == .waiting && isThere($0.client) && clients[$0.client] ?? now <= now ? $0.client : nil
            } + [client]
        )
        let share: Int = min(Self.maximumInspections, (holders.count + waiters.count - 1) / waiters.count)
        let start: Int = (Int(now.second.magnitude) + waiters.count { $0 < client }) * share
        return (start..<start + share).compactMap { claims[holders[$0 % holders.count]] }
    }

    /// How many equal requests precede the first waiting claim of a process; 0 unless it has exactly one.
    func queuePosition(of client: String) -> Int {
        let own: [ClaimRecord] = claims.all.filter { $0.client == client && $0.state == .waiting }
        guard own.count == 1 else { return 0 }
        return claims.all.count {
            $0.state == .waiting && $0.isBefore(own[0]) && $0.request == own[0].request && isThere($0.client)
        }
    }

    /// How long a process that only waits can defer its next poll; zero near the head of the queue.
    ///
    /// Polls only replace lost wake-ups. Their total rate grows with the logarithm
    /// of the queue, which matters if each needs a new connection.
    func pollDelay(of client: String) -> Duration {
        min(.milliseconds(250) * max(0, queuePosition(of: client) - units.byName.count), .seconds(30))
    }

    /// The processes that were assigned units or were replaced, and those that now lead a queue, and so must watch the holders.
    func clientsToWake(since former: PoolBook) -> Set<String> {
        let departed: [ClaimRecord] = claims.changedNames.compactMap { former.claims[$0] }.filter {
            $0.state == .waiting && (claims[$0.name]?.state != .waiting || claims[$0.name]?.client != $0.client)
        }
        let leaders: [ClaimRecord] = Set(departed.map(\.request)).compactMap { request in
            claims.all.lazy.filter { $0.state == .waiting && $0.request == request && isThere($0.client) }.min {
                $0.isBefore($1)
            }
        }
        return Set((departed + leaders).map(\.client))
    }

    /// Postdates the heartbeat of a process that polls rarely, so that it stays in the queue.
    mutating func extendHeartbeat(of client: String) {
        let delay: Duration = pollDelay(of: client)
        if delay > .seconds(1) { clients[client] = now + delay * 2 }
    }
}
