// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import Synchronization

/// Keeps a recent version of a pool on the lock servers, so that a process that starts after a restore detects it.
///
/// Any version after the backup reveals the restore, so most commits are not published. The mark belongs to one copy
/// of the pool, so neither a new database nor a copy beside it is a restore, and servers that have lost the mark report the version 0.
final class PoolWitness: Sendable {
    /// The time for which a response of the lock servers is used, and between the publications of ordinary commits.
    private static let interval: Duration = .seconds(1)

    private struct State {
        var identity: String = ""
        var version: Int64 = 0
        var lastExchange: ContinuousClock.Instant?
        var lastPublication: ContinuousClock.Instant?
    }

    private let pool: String
    private let redlock: RedlockClient
    private let state: Mutex<State> = Mutex(State())

    init(of pool: String, on redlock: RedlockClient) {
        self.pool = pool
        self.redlock = redlock
    }

    /// Returns a version that the pool with this identity is known to have reached.
    func knownVersion(of identity: String) async -> Int64 {
        if isDue(\.lastExchange, for: identity) { await exchange(0, of: identity) }
        return state.withLock { $0.identity == identity ? $0.version : 0 }
    }

    /// Publishes a committed version if it is urgent, or if none was published recently.
    func record(_ version: Int64, of identity: String, isUrgent: Bool) async {
        guard isUrgent || isDue(\.lastPublication, for: identity) else { return }
        await exchange(version, of: identity)
    }

    private func isDue(_ last: (State) -> ContinuousClock.Instant?, for identity: String) -> Bool {
        let now: ContinuousClock.Instant = redlock.runtime.now()
        return !identity.isEmpty
            && state.withLock { $0.identity != identity || last($0).map { now - $0 >= Self.interval } != false }
    }

    /// Merges a version with that on the lock servers; without them no unit is granted, so their outage is ignored.
    private func exchange(_ version: Int64, of identity: String) async {
        let own: StoreMark = StoreMark(
            generation: 0,
            identifier: identity,
            counter: version,
            usableUntil: UnixTime(milliseconds: 0)
        )
        let mark: StoreMark? = try? await redlock.runtime.withTimeLimit(.seconds(10), throwing: CancellationError()) {
            try await self.redlock.publish(own, as: "pool/\(self.pool)/\(identity)")
        }
        guard !Task.isCancelled else { return }
        let now: ContinuousClock.Instant = redlock.runtime.now()
        state.withLock { state in
            if state.identity != identity { state = State(identity: identity) }
            state.version = max(state.version, version, mark?.counter ?? 0)
            state.lastExchange = now
            if version > 0 { state.lastPublication = now }
        }
    }
}
