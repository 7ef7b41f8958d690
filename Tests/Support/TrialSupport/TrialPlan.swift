// SPDX-License-Identifier: Apache-2.0

#if GRDB && PostgreSQL && os(Linux)

    import RedlockTesting

    /// What can happen to one process, node or database of a trial.
    package enum TrialFault: Hashable, Sendable {
        /// A process crashes, and another is started in its place.
        case kill
        /// A process is asked to end, and another edition of its program is started in its place.
        case deploy(edition: Int)
        /// A process stands still for so long.
        case stop(Duration)
        /// A node crashes, and is started again, empty, after so long.
        case loseNode(Duration)
        /// A node does not answer for so long.
        case freezeNode(Duration)
        /// The clock of a node is moved by so much, and back again after a second.
        case moveClock(Duration)
        /// The servers for data crash, and start again.
        case crashStores
    }

    /// Faults at times and of victims that chance chose, the same for the same seed.
    package struct TrialPlan: Sendable {
        struct Event: Sendable {
            /// Since the beginning.
            let time: Duration
            let fault: TrialFault
            /// Stands for a process or a node, however many there are.
            let victim: Int
        }

        /// In the order of their times.
        let events: [Event]

        /// So many of each fault, spread over a time.
        package init(_ faults: [(fault: TrialFault, count: Int)], over time: Duration, seed: UInt64) {
            var random = SeededRandom(seed: seed)
            // One node after the other, so that no two faults meet at one.
            var node = Int.random(in: 0..<1_000, using: &random)
            var events: [Event] = []
            for (fault, count) in faults {
                for _ in 0..<count {
                    if fault.isOfNode { node += 1 }
                    let victim = fault.isOfNode ? node : Int.random(in: 0..<1_000, using: &random)
                    let moment = time * Double.random(in: 0..<1, using: &random)
                    events.append(Event(time: moment, fault: fault, victim: victim))
                }
            }
            self.events = events.sorted { $0.time < $1.time }
        }

        /// Faults that come again and again, each time to another victim, and others at given times to given victims.
        ///
        /// - Parameters:
        ///   - repeated: each with the time from one to the next.
        ///   - single: each with its time since the beginning.
        package init(
            repeated: [(fault: TrialFault, period: Duration)],
            single: [(fault: TrialFault, time: Duration, victim: Int)],
            over time: Duration,
            seed: UInt64
        ) {
            var random = SeededRandom(seed: seed)
            var events = single.map { Event(time: $0.time, fault: $0.fault, victim: $0.victim) }
            for (fault, period) in repeated {
                var moment = period
                while moment < time {
                    events.append(Event(time: moment, fault: fault, victim: .random(in: 0..<1_000, using: &random)))
                    moment += period
                }
            }
            self.events = events.sorted { $0.time < $1.time }
        }
    }

    extension TrialFault {
        fileprivate var isOfNode: Bool {
            switch self {
            case .loseNode, .freezeNode, .moveClock: true
            case .kill, .deploy, .stop, .crashStores: false
            }
        }
    }

#endif
