// SPDX-License-Identifier: Apache-2.0

import Redlock
import Testing

@testable import TaskScheduling

struct RolloutTests {
    private func tasks(_ files: [String: String]) throws -> [ScheduledTask] {
        try files.flatMap { file, text in
            try Crontab(text, .init(timeZone: "UTC")).entries.map { entry in
                var task = try entry.makeTask { _ in }
                task.source = TaskSource(entry, in: file)
                return task
            }
        }
    }

    /// Returns the files of a worker that wait.
    private func waiting(_ own: [String: String], inEffect: [String: String], peer: [String: String]) throws -> [String]
    {
        let active = try tasks(inEffect).reduce(into: [String: TaskRecord]()) { records, task in
            records[task.name] = TaskRecord(task.definition, revision: nil, at: .second(0), by: task.timetable)
            records[task.name]?.source = task.source
        }
        let offers = try [own, peer].map { files in
            (
                "w",
                Offer(
                    tasks: Dictionary(uniqueKeysWithValues: try tasks(files).map { ($0.name, $0.offer) }),
                    hasCrontabs: true
                )
            )
        }
        return Rollout(try tasks(own), active: active, offers: offers).waiting.map(\.diff.path)
    }

    @Test func aFileOfOneHostHoldsBackNoOther() throws {
        let shared = ["shared": "@daily tool -b"]
        let own = shared.merging(["extra": "@daily extra"]) { $1 }
        #expect(try waiting(own, inEffect: ["shared": "@daily tool -a"], peer: shared) == ["extra"])
    }

    @Test func theNameOfAFileMayDifferBetweenHosts() throws {
        #expect(try waiting(["a": "@daily new"], inEffect: ["c": "@daily old"], peer: ["b": "@daily new"]) == [])
    }

    @Test func aFileWaitsOnlyForAWorkerWithTheVersionInEffect() throws {
        let (old, new) = (["a": "@daily tool -a"], ["a": "@daily tool -b"])
        #expect(try waiting(new, inEffect: old, peer: old) == ["a"])
        #expect(try waiting(new, inEffect: old, peer: ["a": "@daily tool -c"]) == [])
    }
}
