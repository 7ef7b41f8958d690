// SPDX-License-Identifier: Apache-2.0

#if GRDB && PostgreSQL && os(Linux)

    import Foundation
    import TaskScheduling
    import TrialSupport

    @testable import ScheduleWorker

    /// How much the workers of one scheduler have to do, and what is done to them.
    struct ScheduleTrialScale: Sendable {
        var workers: Int
        var tasks: Int
        /// The shortest time from one occurrence of a task to the next; each task has a millisecond more than the one before, so
        /// that they are due at any time.
        var interval: Duration
        /// How many tasks have another schedule in the second edition of the code.
        var edits: Int
        var duration: Duration
        var killPeriod: Duration
        var stopPeriod: Duration
        /// How long a stopped worker stands still: longer than a lock lives.
        var stop: Duration
        /// How long one of the nodes is gone.
        var nodeLoss: Duration
        var lockTTL: Duration
        var reportInterval: Duration

        static let full = ScheduleTrialScale(
            workers: 10,
            tasks: 200,
            interval: .seconds(2),
            edits: 20,
            duration: .seconds(720),
            killPeriod: .seconds(10),
            stopPeriod: .seconds(20),
            stop: .seconds(15),
            nodeLoss: .seconds(60),
            lockTTL: .seconds(5),
            reportInterval: .seconds(5)
        )
        static let short = ScheduleTrialScale(
            workers: 4,
            tasks: 24,
            interval: .milliseconds(800),
            edits: 6,
            duration: .seconds(6),
            killPeriod: .milliseconds(1_500),
            stopPeriod: .milliseconds(2_500),
            stop: .seconds(2),
            nodeLoss: .seconds(1),
            lockTTL: .seconds(1),
            reportInterval: .seconds(1)
        )

        /// Whether there are enough events for percentiles, and the machine has nothing else to do.
        var isFull: Bool { tasks >= ScheduleTrialScale.full.tasks }

        /// Whether a process that takes the place of another has a name of its own, as the containers of a deployment do.
        ///
        /// Then the definitions of an edition that was rolled back count for two minutes more, for which a short trial has no time.
        var isNamedByProcess: Bool { duration > .seconds(600) }

        /// How many occurrences there are at least.
        var occurrenceCount: Int { tasks * Int(duration / interval) * 5 / 6 }

        /// The scale that the environment asks for: `full`, or for how many seconds; otherwise the short one.
        static var wanted: ScheduleTrialScale {
            guard let wish = ProcessInfo.processInfo.environment["REDLOCK_SCHEDULE_TRIAL"] else { return .short }
            var scale = full
            if wish != "full" {
                guard let seconds = Int(wish) else {
                    fatalError("REDLOCK_SCHEDULE_TRIAL is full, or a number of seconds")
                }
                scale.duration = .seconds(seconds)
            }
            return scale
        }

        /// How long workers go on undisturbed after the last fault, until nothing of it is left.
        var calm: Duration { lockTTL * 2 + reportInterval }
    }

    // MARK: - What is done to them

    extension ScheduleTrialScale {
        /// The faults of one half of the time, in which one edition of the code takes the place of the other.
        func plan(deploying edition: Int) -> TrialPlan {
            let half = duration / 2
            var single: [(TrialFault, Duration, Int)] = [
                // The second one is started again at once, without what it knew.
                (.loseNode(edition == 2 ? nodeLoss : .zero), half * 0.4, edition),
                (.crashStores, half * 0.7, 0),
            ]
            for number in 0..<workers {
                single.append((.deploy(edition: edition), half * 0.1 + lockTTL * number / 2, number))
            }
            return TrialPlan(
                repeated: [(.kill, killPeriod), (.stop(stop), stopPeriod)],
                single: single,
                over: half,
                seed: UInt64(edition)
            )
        }
    }

    // MARK: - What they have to do

    extension ScheduleTrialScale {
        /// The tasks in an edition of the code, 1 or 2.
        ///
        /// The first ones are special, two of a kind: one runs at most once, the other until it succeeds. Those whose runs take longer
        /// than the time between them try all rules for that.
        func tasks(inEdition edition: Int) -> [TaskPlan] {
            let long = interval * 5 / 4
            return (0..<tasks).map { number in
                let isRepeated = number % 2 == 1
                var task = TaskPlan(
                    name: "\(isRepeated ? "repeated" : "once")-\(number)",
                    interval: Int64(interval / .milliseconds(1)) + Int64(number)
                )
                if isRepeated {
                    task.delivery = .atLeastOnce(attempts: 100, backoff: .constant(.milliseconds(50)))
                    task.catchUp = .all(within: .seconds(60))
                }
                switch number / 2 {
                case 0: task.work = long
                case 1: (task.work, task.whileRunning) = (long, .bufferOne)
                case 2: (task.work, task.whileRunning) = (long, .allow(2))
                case 3: (task.interval, task.isCron) = (2_000, true)
                case 4: task.isBooked = true
                case 5, 6: task.work = .milliseconds(200)
                case 7..<(tasks / 8 + 6) where !isRepeated:
                    task.suffix = "~\(edition * 10_000_000 + number)"
                    if number % 16 == 0 { task.work = long }
                default: break
                }
                let isEdited = number >= tasks - edits
                // Half of the edited ones say which definition is newer; for the others, the workers find out.
                if isEdited, number / 2 % 2 == 0 { task.revision = edition }
                if isEdited, edition == 2 { task.interval += 501 }
                return task
            }
        }
    }

#endif
