// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import TaskScheduling

/// Starts the `@reboot` lines of a worker.
struct BootTasks {
    let scheduler: TaskScheduler

    /// Triggers the tasks at startup or, for a file that was rejected then, when it first loads.
    func trigger(for loads: AsyncStream<CrontabSet>) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            var pending: Set<String>?
            for await crontabs in loads {
                for command in crontabs.commands
                where command.entry.timing.kind == .reboot && pending?.contains(command.source.file) != false {
                    group.addTask { try await trigger(command.name) }
                }
                let rejected: Set<String> = Set(crontabs.rejected.map { CrontabPath.absolute($0.path) })
                pending = rejected.intersection(pending ?? rejected)
            }
        }
    }

    private func trigger(_ name: String) async throws {
        var retry: Retry = Retry(.system)
        // The trigger fails until the scheduler has registered the task. Outages are reported by the scheduler.
        while (try? await scheduler.triggerBoot(of: name, key: "boot-\(HostIdentity.bootID)")) != true {
            try await retry.backOff()
        }
    }
}
