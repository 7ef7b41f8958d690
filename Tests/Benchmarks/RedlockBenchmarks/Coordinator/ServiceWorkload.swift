// SPDX-License-Identifier: Apache-2.0

/// W0: how services use locks, with a name for each order, over a network, and from many processes.
struct ServiceWorkload: Sendable {
    let place: Findings.Place
    /// The reference ratios to the limit, with `acquire` and with `withLock`; a check fails a fifth below them.
    let ratios: (acquire: Double, withLock: Double)

    static let all: [ServiceWorkload] = [
        Self(nodes: 1, tasks: 64, ratios: (0.27, 0.22)) { $0.hasFreshNames = true },
        Self(nodes: 3, tasks: 64, ratios: (0.42, 0.42)) { ($0.hasFreshNames, $0.roundTripMilliseconds) = (true, 1) },
        Self(nodes: 1, tasks: 64, ratios: (0.35, 0.33)) { _ in },
        Self(nodes: 3, tasks: 1, ratios: (0.77, 0.73)) { $0.isDurable = true },
        Self(nodes: 3, tasks: 64, ratios: (0.42, 0.42)) { $0.isDurable = true },
        Self(nodes: 3, tasks: 8, ratios: (0.41, 0.42)) {
            ($0.processCount, $0.holdMicroseconds, $0.roundTripMilliseconds) = (8, 2_000, 1)
        },
    ]

    private init(nodes: Int, tasks: Int, ratios: (Double, Double), _ configure: (inout Findings.Place) -> Void) {
        var place = Findings.Place(workload: .service, nodeCount: nodes, taskCount: tasks)
        configure(&place)
        self.place = place
        self.ratios = ratios
    }

    func group(seconds: Double) -> RowGroup {
        RowGroup(
            rows: [.limitPlain, .standard, .withLockStandard].map { subject in
                RowPlan(
                    workload: .service,
                    subject: subject,
                    nodeCount: place.nodeCount,
                    taskCount: place.taskCount,
                    processCount: place.processCount,
                    isDurable: place.isDurable,
                    hasFreshNames: place.hasFreshNames,
                    roundTripMilliseconds: place.roundTripMilliseconds,
                    holdMicroseconds: place.holdMicroseconds,
                    seconds: seconds
                )
            }
        )
    }
}
