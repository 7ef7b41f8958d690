// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import RedlockSimulation

/// The host of a store, with a clock of its own, behind a network that may lose what it is asked, and what it answers.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class UnreliableHost: @unchecked Sendable {
    /// What becomes of a request.
    private enum Fate {
        case answered
        /// It is answered, and takes long to arrive.
        case late
        /// It is lost on its way, and nothing is changed.
        case lost
        /// It is carried out, and the answer is lost.
        case answerLost
        /// It is carried out, and its process dies about then.
        case askerDies
    }

    let process: SimulatedProcess
    private let delays: ClosedRange<Int64>
    private let longestSilence: Int64
    /// How many requests of a thousand fail.
    var failuresPerMille = 0
    /// Whether those that ask may die of it.
    var isDeadly = false

    /// - Parameters:
    ///   - delays: how long one way through the network takes.
    ///   - longestSilence: after which time a client gives up on an answer, at most.
    init(_ process: SimulatedProcess, delays: ClosedRange<Int64>, longestSilence: Int64) {
        self.process = process
        self.delays = delays
        self.longestSilence = longestSilence
    }

    private var world: SimulatedWorld { process.world }

    /// What its clock shows, in nanoseconds since 1970.
    var nanoseconds: Int64 { process.wallClock.read(at: world.now) }

    /// From now on, nothing goes wrong any more.
    func calmDown() {
        failuresPerMille = 0
        process.resume()
        process.setWallClockRight()
    }

    private func someFate() -> Fate {
        guard world.happens(perMille: failuresPerMille) else { return .answered }
        return world.pick(isDeadly ? [.late, .lost, .answerLost, .askerDies] : [.late, .lost, .answerLost])
    }

    /// Carries out what a process asks.
    ///
    /// - Parameter die: ends the process that asks.
    func carryOut<Answer: Sendable>(
        for asker: SimulatedProcess,
        die: @escaping @Sendable () -> Void,
        _ request: @escaping @Sendable () async throws -> Answer
    ) async throws -> Answer {
        let fate = someFate()
        if fate != .answered { world.tell("a request of process \(asker.number) to a store: \(fate)") }
        let isLate = fate == .late || fate == .askerDies && world.happens(perMille: 500)
        let there = world.number(in: isLate ? 0...3 * longestSilence : delays)
        let back = world.number(in: delays)
        let silence = world.number(in: 0...longestSilence)
        let isAnswered = fate == .answered || fate == .late
        return try await withUnsafeThrowingContinuation { continuation in
            if fate == .lost {
                world.schedule(after: silence) {
                    continuation.resume(throwing: StorageError(.unreachable, "the request is lost"))
                }
                return
            }
            if fate == .askerDies { world.schedule(after: world.number(in: 0...there + back)) { die() } }
            world.schedule(after: there) { [self] in
                process.run { [self] in
                    let result: Result<Answer, any Error>
                    do { result = .success(try await request()) } catch { result = .failure(error) }
                    world.schedule(after: isAnswered ? back : silence) {
                        guard isAnswered else {
                            return continuation.resume(throwing: StorageError(.outcomeUnknown, "the answer is lost"))
                        }
                        continuation.resume(with: result)
                    }
                }
            }
        }
    }
}
