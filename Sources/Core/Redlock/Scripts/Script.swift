// SPDX-License-Identifier: Apache-2.0

import Hiredis

/// A script as a node knows it.
package struct Script: Sendable {
    package let text: String
    /// SHA-1 of the text, in hexadecimal digits.
    package let digest: String

    init(text: String) {
        self.text = text
        digest = SHA1.hexDigest(of: text)
    }

    /// Shows whether scripts run.
    package static let probe = Script(text: "return 1")

    /// The scripts of the standard profile that a node is given with every connection; the others are sent whole where
    /// they are missing.
    package static let preloaded: [Script] = [
        CommandScript.acquire.script, CommandScript.raise.script, CommandScript.extend.script,
        CommandScript.repair.script, CommandScript.release.script, CommandScript.read.script,
        CommandScript.releaseBatch.script,
    ]

    /// The scripts of the compatible profile.
    package static let compatible: [Script] = [
        CommandScript.extend.script, CommandScript.releasePlain.script, CommandScript.readPlain.script,
        CommandScript.keepPlain.script, CommandScript.releasePlainBatch.script, probe,
    ]

    /// Every script there is, once.
    package static let all: [Script] = {
        let ofOperators = [
            CommandScript.enrol.script, CommandScript.replaceRecord.script, CommandScript.removeForeign.script,
            CommandScript.raiseBuckets.script, CommandScript.readBuckets.script, CommandScript.rehearse.script,
        ]
        let ofLocks =
            LockScripts.all.flatMap(\.scripts) + [CommandScript.acquireBatch.script, CommandScript.park.script]
        var digests: Set<String> = []
        return (preloaded + compatible + ofLocks + ofOperators)
            .filter { digests.insert($0.digest).inserted }
    }()
}
