// SPDX-License-Identifier: Apache-2.0

import Hiredis
import Redlock
import RedlockSimulation
import RedlockTesting
import Testing

/// Mistakes are put into the texts of the real scripts.
struct ScriptDefectTests {
    @Test(arguments: ScriptDefect.all.map(\.name))
    func mistakeIsInTheTextOfARealScript(name: String) throws {
        let defect = try #require(ScriptDefect.all.first { $0.name == name })
        #expect(!defect.texts.isEmpty)
        for (right, wrong) in defect.texts {
            #expect(Script.all.contains { $0.text == right })
            #expect(wrong != right)
        }
    }

    @Test
    func namesAreUnlike() {
        #expect(Set(ScriptDefect.all.map(\.name)).count == ScriptDefect.all.count)
    }

    @Test
    func pieceThatIsNotThereOrNotTheOnlyOneIsAnError() throws {
        let patch = ScriptDefect.Patch([], piece: "return 0", by: "return 1")
        #expect(try patch.applied(to: "x return 0 y") == "x return 1 y")
        for (text, count) in [("x return 2 y", 0), ("return 0 return 0", 2)] {
            let error = #expect(throws: ScriptDefect.Patch.PieceError.self) { try patch.applied(to: text) }
            #expect(error?.count == count)
        }
    }

    /// Places in KEYS and ARGV are counted once, where the text is made from the parameters.
    ///
    /// The scripts that take rows of keys or arguments index them directly, which is faster.
    @Test
    func onlyTheLinesThatNameParametersCountPlaces() {
        let withRows = [
            CommandScript.acquireBatch.script, CommandScript.releaseBatch.script,
            CommandScript.releasePlainBatch.script, CommandScript.raiseBuckets.script,
        ].map(\.digest)
        for script in Script.all where !withRows.contains(script.digest) {
            for line in script.text.split(separator: "\n") where line.contains("KEYS") || line.contains("ARGV") {
                #expect(line.wholeMatch(of: /local \w+ = (KEYS|ARGV)\[\d+\].*|for number = 1, .*/) != nil, "\(line)")
            }
        }
    }
}
