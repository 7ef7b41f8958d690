// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Redlock

struct StallDetectorTests {
    /// Samples once a second while no heartbeat runs; returns the last stall.
    private func stall(_ detector: inout StallDetector, cpuShares: [Double]) -> Duration {
        var sample = StallDetector.Sample(time: .zero, cpuTime: .zero)
        var stall = detector.stall(at: sample)
        for share in cpuShares {
            sample.time += .seconds(1)
            sample.cpuTime += .seconds(share)
            stall = detector.stall(at: sample)
        }
        return stall
    }

    @Test(
        arguments: [
            (Array(repeating: 0, count: 10), 10), (Array(repeating: 0.02, count: 10), 10),
            (Array(repeating: 2, count: 10), 0), (Array(repeating: 0.1, count: 10), 0),
            ([2, 2, 2, 0, 0], 2), ([0, 0, 0, 1], 0), (Array(repeating: 2, count: 307), 7),
        ] as [([Double], Int)]
    )
    func cpuTimeIsProgressUpToACap(cpuShares: [Double], seconds: Int) {
        var detector = StallDetector()
        #expect(stall(&detector, cpuShares: cpuShares) == .seconds(seconds))
    }

    @Test
    func aHeartbeatEndsAStall() {
        var detector = StallDetector()
        #expect(stall(&detector, cpuShares: [0, 0]) == .seconds(2) && !detector.needsHeartbeat)
        detector.heartbeatRan()
        #expect(detector.needsHeartbeat)
        #expect(detector.stall(at: .init(time: .seconds(1_000), cpuTime: .zero)) == .zero)
    }

    @Test
    func aBurstOfRenewalsIsNoProgress() {
        var detector = StallDetector()
        _ = stall(&detector, cpuShares: [0, 0])
        let burst = StallDetector.Sample(time: .milliseconds(2_010), cpuTime: .milliseconds(10))
        #expect(detector.stall(at: burst) == .milliseconds(2_010))
    }
}
