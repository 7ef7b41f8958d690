// SPDX-License-Identifier: Apache-2.0

import CSpawn
import Foundation

/// A copy of this process from the time when it was still small, which forks the guardians of a worker's jobs.
///
/// A guardian that is forked from the worker itself keeps a private copy of each page that the worker changes afterwards.
/// Only the main thread may use it.
package enum GuardianSpawner {
    nonisolated(unsafe) private static var spawner: cspawner?
    nonisolated(unsafe) private static var isWanted: Bool = false

    /// Starts the spawner; call it before the process grows.
    package static func start() {
        _ = ChildProcess.hasOnlyOwnChildren
        isWanted = true
        _ = current()
    }

    /// The spawner, restarted if it has died; one with the process 0 if guardians are forked directly.
    static func current() -> cspawner {
        if isWanted, spawner == nil {
            var new: cspawner = cspawner()
            if InheritedState.ofThisProcess.withInheritance(and: [], { cspawner_start(&new, $0) }) {
                spawner = new
                ChildProcess.guardians.insert(new.process)
            }
        }
        return spawner ?? cspawner()
    }

    /// Notes that a child of this process was reaped.
    static func forget(_ process: pid_t) {
        guard spawner?.process == process, let dead = spawner.take() else { return }
        close(dead.channel)
    }
}
