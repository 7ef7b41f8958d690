// SPDX-License-Identifier: Apache-2.0

import Redlock
import Testing

@testable import TaskScheduling

struct RestoreTests {
    @Test(arguments: [true, false])
    func nothingFromBeforeARestoreRunsAgain(isSkipped: Bool) throws {
        let task = try RecordedTask(delivery: .atLeastOnce(), whileRunning: .buffer(atMost: 3))
        task.start(at: 10)
        _ = task.trigger("key", at: 11)
        task.backfill("old", from: 0, through: 10, at: 12)
        if isSkipped { #expect(task.decide { $0.skipAfterRestore(at: .second(45), by: $1) } == 7) }
        #expect((task.start(at: 46) == nil) == isSkipped)
        #expect((task.nextStart == 50) == isSkipped)
    }
}
