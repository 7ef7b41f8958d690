// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Dashboard
import ProcessSupervision
import TaskScheduling

/// The resolved options of `redlock schedule run`.
package struct WorkerOptions: Sendable {
    let ledger: String?
    let scheduler: String?
    let lockTTL: Duration
    let signal: SignalName
    /// The time between the signal and KILL.
    package let killAfter: Duration
    let files: CrontabFiles
    let worker: String
    let tags: [String]
    let runHistoryRetention: Duration?
    let maximumConcurrentRuns: Int
    let prefixesLines: Bool
    let storesOutput: Bool
    let watchesFiles: Bool
    let killsBackground: Bool
    let site: ListenerConfiguration?

    package init(
        ledger: String?,
        scheduler: String?,
        lockTTL: Duration,
        signal: SignalName,
        killAfter: Duration,
        files: CrontabFiles,
        worker: String,
        tags: [String],
        runHistoryRetention: Duration?,
        maximumConcurrentRuns: Int,
        prefixesLines: Bool,
        storesOutput: Bool,
        watchesFiles: Bool,
        killsBackground: Bool,
        site: ListenerConfiguration?
    ) {
        self.ledger = ledger
        self.scheduler = scheduler
        self.lockTTL = lockTTL
        self.signal = signal
        self.killAfter = killAfter
        self.files = files
        self.worker = worker
        self.tags = tags
        self.runHistoryRetention = runHistoryRetention
        self.maximumConcurrentRuns = maximumConcurrentRuns
        self.prefixesLines = prefixesLines
        self.storesOutput = storesOutput
        self.watchesFiles = watchesFiles
        self.killsBackground = killsBackground
        self.site = site
    }

    package func deadlines(timeLimit: Duration? = nil) -> LossDeadlines {
        LossDeadlines(ttl: lockTTL, killAfter: killAfter, maximumHold: timeLimit)
    }

    var configuration: SchedulerConfiguration {
        var configuration: SchedulerConfiguration = SchedulerConfiguration()
        configuration.lockTTL = lockTTL
        configuration.cancellationMargin = deadlines().signalMargin
        configuration.hasFlexibleMargin = true
        configuration.tags = Set(tags)
        configuration.maximumConcurrentRuns = maximumConcurrentRuns
        if let retention = runHistoryRetention { configuration.accountLife = retention }
        return configuration
    }
}
