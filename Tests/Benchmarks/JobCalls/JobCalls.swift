// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import FoundationSubset
import MicroservicesCoordination
import PlatformLibc
import Redlock

/// Enqueues and runs jobs for `jobs.py`: `JobCalls STORE NODES`.
///
/// For each line `KIND COUNT` of its input, it prints the seconds until that many have ended. The kinds are `jobs`,
/// `sagas` of one step, and `waiting` jobs, which are only enqueued. A coordinator runs until the input ends.
@main
struct JobCalls: Sendable {
    let log: SagaLog
    let job: DelayedJob<Int, Int>
    let saga: SagaDefinition<Int>

    static func main() async throws {
        guard let address = StoreAddress(CommandLine.arguments[1]) else { throw UsageError("no store") }
        let redlock: RedlockClient = try await RedlockClient.setUp(nodes: CommandLine.arguments[2])
        let calls: JobCalls = try await JobCalls(
            log: SagaLog(address.openDatabase()),
            job: DelayedJob("job") { $0.payload },
            saga: SagaDefinition("saga", version: 1, stages: [.pivot("run", .call("saga") { $0.input })])
        )
        let worker: SagaCoordinator = try await SagaCoordinator(
            calls.log,
            redlock: redlock,
            definitions: [calls.job, calls.saga]
        )
        let working: Task<Void, any Error> = Task.detached { try await worker.run() }
        while let words = readLine()?.split(separator: " "), let count = Int(words[1]) {
            let time: Duration = try await ContinuousClock().measure { try await calls.run(String(words[0]), count) }
            print(time / .seconds(1))
            fflush(nil)
        }
        worker.drain()
        try await working.value
        await redlock.shutdown()
    }

    private func run(_ kind: String, _ count: Int) async throws {
        let prefix: SagaID = SagaID()
        try await withThrowingDiscardingTaskGroup { group in
            for first in 0..<256 {
                group.addTask {
                    for number in stride(from: first, to: count, by: 256) {
                        let key: String = "\(prefix)/\(number)"
                        if kind == "sagas" {
                            try await log.start(saga, key: key, number)
                        } else {
                            try await log.enqueue(job, key: key, number, at: kind == "jobs" ? nil : Date() + 86_400)
                        }
                    }
                }
            }
        }
        while kind != "waiting", try await !log.sagas(in: [.running], limit: 1).isEmpty {
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}
