// SPDX-License-Identifier: Apache-2.0

import Dispatch
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import RedisTransport

@Suite(.timeLimit(.minutes(1)))
struct ReloaderTests {
    private let loop = MultiThreadedEventLoopGroup.singleton.next()

    private func value(of reloader: Reloader<Int>) async -> Int? {
        await withCheckedContinuation { continuation in
            loop.execute { _ = reloader.request(on: loop) { value, _ in continuation.resume(returning: value) } }
        }
    }

    @Test
    func aBlockedLoadDelaysNoOtherAndItsResultIsKept() async throws {
        let gate = DispatchSemaphore(value: 0)
        let slow = Reloader(initial: 1) { previous throws(NodeFailure) in
            guard previous == 1 else { throw NodeFailure(.unreachable, "down") }
            gate.wait()
            return 2
        }
        #expect(await value(of: slow) == 1)
        #expect(await value(of: Reloader { _ in 7 }) == 7)
        gate.signal()
        try await eventually { await value(of: slow) == 2 }
        #expect(await value(of: slow) == 2)
    }
}
