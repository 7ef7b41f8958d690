// SPDX-License-Identifier: Apache-2.0

import RedisTransport

/// The lookups of one name in one process, with the fallback decisions of the real transport.
package final class SimulatedHostName {
    private let lookUp: () -> (nanoseconds: Int64, succeeds: Bool)
    private var state = ReloadState<Bool>()
    private var waiters: [() -> Void] = []

    package init(lookUp: @escaping () -> (nanoseconds: Int64, succeeds: Bool)) { self.lookUp = lookUp }

    func resolve(in process: SimulatedProcess, _ completion: @escaping (_ hasAddress: Bool) -> Void) {
        var pending: ((Bool) -> Void)? = completion
        let complete: () -> Void = { [unowned self] in pending.take()?(state.lastGood != nil) }
        waiters.append(complete)
        let plan = state.request(at: process.world.now)
        if let delay = plan.fallbackDelay { _ = process.schedule(afterNanoseconds: delay, complete) }
        guard plan.startsLoad else { return }
        let result = lookUp()
        _ = process.schedule(afterNanoseconds: result.nanoseconds) { [self] in
            state.finish(with: result.succeeds ? true : nil)
            for waiter in exchange(&waiters, with: []) { waiter() }
        }
    }
}
