// SPDX-License-Identifier: Apache-2.0

/// Which processes in a waiting room have died: those whose reports have not gone on for some time, as this process has seen it.
///
/// No clock of another machine has a say, so that none can put a living process out by a jump.
struct ProcessWatch {
    private let patience: Duration
    private var lastReports: [String: (number: Int, time: ContinuousClock.Instant)] = [:]

    init(patience: Duration) {
        self.patience = patience
    }

    /// Takes a look at the number of the last report of each process.
    ///
    /// - Returns: those that have died.
    mutating func look(at reports: [String: Int], _ now: ContinuousClock.Instant) -> Set<String> {
        lastReports = reports.reduce(into: [:]) { reports, report in
            let former = lastReports[report.key]
            reports[report.key] = former?.number == report.value ? former : (report.value, now)
        }
        return Set(lastReports.filter { now - $0.value.time > patience }.map(\.key))
    }

    /// Begins anew, as no process could report while the database was away.
    mutating func forget() {
        lastReports = [:]
    }
}
