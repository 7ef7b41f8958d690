// SPDX-License-Identifier: Apache-2.0

#if GRDB && PostgreSQL && os(Linux)

    import LocalRedis
    import TestSupport

    /// The processes of a trial on their site, and what is done to them.
    package final class TrialFleet {
        private let site: TrialSite
        private let log: TrialLog
        /// The editions of the program that the processes run, by their numbers; 1 until another is deployed.
        private var editions: [Int]
        /// The processes, by their numbers.
        package private(set) var processes: [TrialProcess] = []
        private let start: (_ number: Int, _ edition: Int) throws -> TrialProcess

        /// So many processes of one program, which are started.
        ///
        /// - Parameters:
        ///   - environment: what the process of each number has in its environment besides that of this process.
        ///   - arguments: those of the process of each number, for each edition of the program.
        package init(
            _ count: Int,
            of program: String,
            on site: TrialSite,
            log: TrialLog,
            environment: @escaping (_ number: Int) -> [String: String] = { _ in [:] },
            arguments: @escaping (_ number: Int, _ edition: Int) -> [String]
        ) throws {
            self.site = site
            self.log = log
            editions = Array(repeating: 1, count: count)
            start = { number, edition in
                try TrialProcess(
                    number,
                    program: program,
                    arguments: arguments(number, edition),
                    environment: environment(number),
                    log: log
                )
            }
            for number in 0..<count { processes.append(try start(number, 1)) }
        }

        /// Ends a process as a crash does; the number is free until ``replace(_:)``.
        package func kill(_ number: Int) {
            processes[number].kill()
        }

        /// Starts a new process in the place of a killed one.
        package func replace(_ number: Int) throws {
            processes[number] = try start(number, editions[number])
        }

        /// Asks a process to end, and starts another edition of the program in its place.
        private func deploy(_ edition: Int, to number: Int) async throws {
            editions[number] = edition
            try await Self.end(processes[number], log)
            try replace(number)
        }

        /// Asks all processes to end.
        package func endInOrder() async throws {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for process in processes { group.addTask { [log] in try await Self.end(process, log) } }
                try await group.waitForAll()
            }
        }

        private static func end(_ process: TrialProcess, _ log: TrialLog) async throws {
            guard try await !process.end(within: .seconds(10)) else { return }
            log.note(fault: "had to be ended by force", of: process.number)
        }

        /// Has the faults of a plan happen at their times; returns when all are over.
        package func inject(_ plan: TrialPlan) async throws {
            let began = ContinuousClock.now
            try await withThrowingTaskGroup(of: Void.self) { group in
                for event in plan.events {
                    try await Task.sleep(until: began + event.time)
                    let number = event.victim % processes.count
                    switch event.fault {
                    case .kill:
                        log.note(fault: "\(event.fault)", of: number)
                        kill(number)
                        try replace(number)
                    case .deploy(let edition):
                        log.note(fault: "\(event.fault)", of: number)
                        try await deploy(edition, to: number)
                    case .stop(let time):
                        log.note(fault: "\(event.fault)", of: number)
                        let process = processes[number]
                        process.stop()
                        group.addTask {
                            try await Task.sleep(for: time)
                            process.resume()
                        }
                    case .loseNode, .freezeNode, .moveClock, .crashStores:
                        let (site, log) = (self.site, self.log)
                        group.addTask {
                            let node = event.victim % site.clocks.count
                            log.note(fault: "\(event.fault)", of: node)
                            try await site.inject(event.fault, node: node)
                            log.note(fault: "\(event.fault) is over", of: node)
                        }
                    }
                }
                try await group.waitForAll()
            }
        }

        /// Ends all processes.
        package func end() {
            for process in processes { process.kill() }
        }
    }

    extension TrialSite {
        fileprivate func inject(_ fault: TrialFault, node number: Int) async throws {
            let node = redis[number]
            switch fault {
            case .kill, .deploy, .stop: preconditionFailure("a fault of a process is not one of the site")
            case .loseNode(let time):
                await node.kill()
                try await Task.sleep(for: time)
                try await node.restart(.emptied)
            case .freezeNode(let time):
                try await node.pause()
                try await Task.sleep(for: time)
                try await node.resume()
            case .moveClock(let distance):
                clocks[number].jumpWallClock(by: distance)
                try await Task.sleep(for: .seconds(1))
                clocks[number].jumpWallClock(by: .zero - distance)
            case .crashStores:
                await store.kill()
                try await store.start()
                try await postgreSQL.crash()
            }
        }
    }

#endif
