// SPDX-License-Identifier: Apache-2.0

import NIOCore
import Testing

@testable import RedisTransport

@Suite(.timeLimit(.minutes(2)))
struct LendableLoopTests {
    /// Deliberately unsynchronised.
    private final class State: @unchecked Sendable {
        var owners = 0
        var mostOwners = 0

        func use(_ body: () -> Void = {}) {
            owners += 1
            mostOwners = max(mostOwners, owners)
            body()
            owners -= 1
        }
    }

    @Test
    func aBorrowerExcludesTheLoopAndAnUnusedLoanEnds() async throws {
        let (loop, state) = (LendableLoop(), State())
        #expect(!loop.borrow { true })
        var loans = 0
        while loans < 20, !Task.isCancelled {
            await withCheckedContinuation { caller in loop.eventLoop.execute { loop.lend { caller.resume() } } }
            _ = loop.borrow {
                loans += 1
                state.use {
                    #expect(!loop.borrow { true })
                    loop.execute { state.use() }
                    loop.onOwnThread { loop.eventLoop.preconditionInEventLoop() }
                    WakeUpPipe().wait(atMost: LendableLoop.loanTime * 2)
                }
                return true
            }
        }
        try await loop.eventLoop.submit { loop.lend {} }.get()
        #expect(state.mostOwners == 1)
    }
}
