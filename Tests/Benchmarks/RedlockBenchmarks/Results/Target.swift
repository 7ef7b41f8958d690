// SPDX-License-Identifier: Apache-2.0

/// Something that is asked of the client.
struct Target {
    var title: String
    var limit: Double
    var isFloor: Bool
    var unit = ""
    /// What the client reaches on a small virtual machine, where that is not what is asked for.
    var usual: Double?
    /// The ratio that the client is known to reach.
    var reached: Double?
    /// Whether the limit stays what it is where a short run allows twice as much or asks for half.
    var isExact = false
    /// What was measured; nil if a round did not say.
    var value: (Findings) -> Double?
    /// Whether the run was to measure it.
    var isMeasured: (Findings) -> Bool

    /// What became of all targets that the run was to measure.
    ///
    /// - Parameter isShort: a short run asks for half of what is usual: it notices a client that became twice as slow,
    ///   and ignores noise.
    static func judge(_ findings: Findings, isShort: Bool) -> [BenchmarkReport.TargetResult] {
        all.filter { $0.isMeasured(findings) }.map { $0.judge(findings, isShort: isShort) }
    }

    func judge(_ findings: Findings, isShort: Bool) -> BenchmarkReport.TargetResult {
        let shortLimit = isExact ? limit : (usual ?? limit) * (isFloor ? 0.5 : 2)
        return BenchmarkReport.TargetResult(
            title: title,
            measured: value(findings),
            limit: isShort ? shortLimit : limit,
            isFloor: isFloor,
            isExact: isExact,
            unit: unit,
            regressionLimit: reached.map { isFloor ? $0 * 0.8 : $0 / 0.8 }
        )
    }
}

extension Target {
    private typealias Subject = BenchmarkReport.Subject

    /// All of them, in the order of the workloads.
    static var all: [Target] {
        service + acquireLatency + throughput + processorTime + withLock + contended + renewing + waiting
    }

    private static let oneTask = Findings.Place(workload: .uncontended, nodeCount: 5, taskCount: 1)
    private static let oneTaskAndNode = Findings.Place(workload: .uncontended, nodeCount: 1, taskCount: 1)
    private static let fiveNodes = Findings.Place(workload: .concurrent, nodeCount: 5, taskCount: 64)
    private static let oneNode = Findings.Place(workload: .concurrent, nodeCount: 1, taskCount: 64)

    private static var service: [Target] {
        ServiceWorkload.all.flatMap { workload in
            let (place, ratios) = (workload.place, workload.ratios)
            let rates: [Target] = [
                ratio(.cycles, of: .standard, at: place, 0.8 * ratios.acquire),
                ratio(.cycles, of: .withLockStandard, at: place, 0.8 * ratios.withLock),
            ]
            guard place.processCount > 1 else { return rates }
            return rates + [
                value("most grants of a process to fewest", at: place, atMost: 1.2, \.unfairness),
                value("overlapping holds", at: place, atMost: 0, isExact: true) { Double($0.overlaps) },
            ]
        }
    }

    private static var acquireLatency: [Target] {
        [
            ratio(.acquireMedian, of: .compatible, at: oneTask, 1.8, usual: 2.7),
            ratio(.acquireMedian, of: .compatibleOnLoop, at: oneTask, 1.45, usual: 2, reached: 1.42),
            ratio(.acquireMedian, of: .standard, at: oneTask, 2, usual: 3, reached: 2.1),
            ratio(.acquireMedian, of: .standardOnLoop, at: oneTask, 1.6, usual: 2.5, reached: 1.88),
        ]
    }

    private static var throughput: [Target] {
        [
            ratio(.cycles, of: .standard, at: oneTaskAndNode, 0.48, reached: 0.4),
            ratio(.cycles, of: .compatible, at: oneTaskAndNode, 0.6, reached: 0.45),
            ratio(.cycles, of: .standardUnawaited, at: oneTaskAndNode, 0.66),
            ratio(.cycles, of: .compatibleUnawaited, at: oneTaskAndNode, 0.85),
            ratio(.cycles, of: .standard, at: oneTask, 0.42),
            ratio(.cycles, of: .compatible, at: oneTask, 0.55),
            ratio(.cycles, of: .compatibleOnLoop, at: oneTaskAndNode, 0.9, reached: 0.69),
            ratio(.cycles, of: .standardOnLoop, at: oneTaskAndNode, 0.75, reached: 0.54),
            ratio(.cycles, of: .compatible, at: fiveNodes, 0.58, usual: 0.45, reached: 0.52),
            ratio(.cycles, of: .compatibleOnLoop, at: fiveNodes, 0.8, reached: 0.58),
            ratio(.cycles, of: .standard, at: fiveNodes, 0.45, usual: 0.34, reached: 0.34),
            ratio(.cycles, of: .standardOnLoop, at: fiveNodes, 0.55, reached: 0.41),
            ratio(.cycles, of: .compatible, at: oneNode, 0.6, usual: 0.5, reached: 0.42),
            ratio(.cycles, of: .compatibleOnLoop, at: oneNode, 0.68, reached: 0.61),
            ratio(.cycles, of: .standard, at: oneNode, 0.42, usual: 0.37, reached: 0.37),
            ratio(.cycles, of: .standardOnLoop, at: oneNode, 0.48, reached: 0.55),
        ]
    }

    private static var processorTime: [Target] {
        [
            ratio(.clientTime, of: .compatible, to: .limitHiredis, at: fiveNodes, 2, usual: 2.8, reached: 2.18),
            ratio(.clientTime, of: .compatibleOnLoop, to: .limitHiredis, at: fiveNodes, 1.3, reached: 1.67),
            ratio(.clientTime, of: .standard, to: .limitHiredis, at: fiveNodes, 2.3, usual: 3, reached: 2.09),
            ratio(.clientTime, of: .standardOnLoop, to: .limitHiredis, at: fiveNodes, 1.5, reached: 1.78),
            ratio(.serverTime, of: .compatible, at: fiveNodes, 1.25, usual: 1.45, reached: 1.02),
            ratio(.serverTime, of: .standard, at: fiveNodes, 1.7, usual: 2.2, reached: 2.07),
        ]
    }

    private static var withLock: [Target] {
        [
            ratio(.cycles, of: .withLockStandard, to: .standard, at: fiveNodes, 0.85),
            ratio(.cycles, of: .withLockCompatible, to: .compatible, at: fiveNodes, 0.85),
        ]
    }

    private static var contended: [Target] {
        [3, 5].flatMap { nodeCount in
            let empty = Findings.Place(workload: .contended, nodeCount: nodeCount, taskCount: 16, holdMicroseconds: 0)
            var held = empty
            held.holdMicroseconds = 1_000
            var processes = held
            processes.processCount = 4
            // One holder after the other, without a gap.
            let mostHolds = 1_000.0
            let share: Findings.Value = { $0.cyclesPerSecond.map { $0 / mostHolds } }
            return [
                value(
                    "acquisitions with an empty hold",
                    at: empty,
                    atLeast: 100_000,
                    usual: 60_000,
                    unit: "/s",
                    \.cyclesPerSecond
                ),
                value("part of what 1 ms holds allow", at: held, atLeast: 0.95, share),
                value("part of what 1 ms holds allow", at: processes, atLeast: 0.7, share),
                value("commands for each acquisition and node", at: processes, atMost: 12) { measurement in
                    measurement.traffic.map { $0.commands / Double(measurement.cycles) }
                },
                value("overlapping holds", at: processes, atMost: 0, isExact: true) { Double($0.overlaps) },
                value("overlapping holds", at: empty, atMost: 0, isExact: true) { Double($0.overlaps) },
            ]
        }
    }

    private static var renewing: [Target] {
        [3, 5].flatMap { nodeCount in
            let place = Findings.Place(
                workload: .renewing,
                nodeCount: nodeCount,
                taskCount: 10_000,
                timeToLiveSeconds: 10
            )
            return [
                value("leases lost", at: place, atMost: 0, isExact: true) { Double($0.lostLeases) },
                value("processor time", at: place, atMost: 8, unit: "% of a core") {
                    $0.processorShare.map { 100 * $0 }
                },
                value("writes to each node for each 100 ms", at: place, atMost: 1) { measurement in
                    measurement.writesPerNodeAndTick(nodeCount: nodeCount)
                },
            ]
        }
    }

    private static var waiting: [Target] {
        let place = Findings.Place(workload: .waiting, nodeCount: 3, taskCount: 1_000)
        return [
            value("commands to each node", at: place, atMost: 2, unit: "/s") { measurement in
                measurement.traffic.map { $0.commands / measurement.seconds }
            },
            value("memory of a waiter, beyond a bare task", at: place, atMost: 1_024, unit: "bytes") {
                $0.memoryBytesPerWaiter(count: place.taskCount)
            },
        ]
    }

    // MARK: Kinds of targets

    /// What a ratio compares.
    private enum Measure: String {
        case cycles = "cycles/s"
        case acquireMedian = "acquire p50"
        case clientTime = "processor time of the client"
        case serverTime = "processor time of the servers"

        func value(of measurement: Measurement) -> Double? {
            switch self {
            case .cycles: measurement.cyclesPerSecond
            case .acquireMedian: measurement.acquire?.median
            case .clientTime: measurement.processorMicrosecondsPerCycle
            case .serverTime: measurement.serverMicrosecondsPerCycle
            }
        }
    }

    /// A ratio within each round: at least the limit for cycles, and at most the limit for a time.
    private static func ratio(
        _ measure: Measure,
        of subject: Subject,
        to reference: Subject = .limitPlain,
        at place: Findings.Place,
        _ limit: Double,
        usual: Double? = nil,
        reached: Double? = nil
    ) -> Target {
        Target(
            title: "\(place.title): \(measure.rawValue), \(subject.rawValue) to \(reference.rawValue)",
            limit: limit,
            isFloor: measure == .cycles,
            usual: usual,
            reached: reached,
            value: { findings in
                guard let row = findings.row(subject, at: place), let other = findings.row(reference, at: place) else {
                    return nil
                }
                return Findings.ratio(of: row, to: other, measure.value)
            },
            isMeasured: { $0.row(subject, at: place) != nil && $0.row(reference, at: place) != nil }
        )
    }

    /// The median of a value of the standard profile.
    private static func value(
        _ name: String,
        at place: Findings.Place,
        atLeast floor: Double? = nil,
        atMost ceiling: Double? = nil,
        usual: Double? = nil,
        unit: String = "",
        isExact: Bool = false,
        _ value: @escaping Findings.Value
    ) -> Target {
        Target(
            title: "\(place.title): \(name)",
            limit: floor ?? ceiling ?? 0,
            isFloor: floor != nil,
            unit: unit,
            usual: usual,
            isExact: isExact,
            value: { findings in
                guard let row = findings.row(.standard, at: place) else { return nil }
                // What must never be is not to be hidden by other rounds.
                return isExact ? row.rounds.compactMap(value).max() : row.median(value)
            },
            isMeasured: { $0.row(.standard, at: place) != nil }
        )
    }
}

extension Findings.Place {
    /// The workload and its size, for people to read.
    var title: String {
        var parts = [workload.rawValue, nodeCount == 1 ? "1 node" : "\(nodeCount) nodes"]
        switch workload {
        case .service where processCount > 1: parts.append("\(processCount) processes on one name")
        case .service, .uncontended, .concurrent: parts.append(taskCount == 1 ? "1 task" : "\(taskCount) tasks")
        case .contended:
            parts.append(processCount == 1 ? "\(taskCount) tasks" : "\(processCount) processes")
        case .renewing: parts.append("\(taskCount) leases, TTL \(timeToLiveSeconds ?? 0) s")
        case .waiting: parts.append("\(taskCount) waiters")
        }
        return (parts + conditions).joined(separator: ", ")
    }

    var conditions: [String] {
        let roundTrip: String? = roundTripMilliseconds > 0 ? "\(roundTripMilliseconds) ms round trip" : nil
        return [hasFreshNames ? "fresh names" : nil, roundTrip, isDurable ? "durable" : nil].compactMap(\.self)
    }
}
