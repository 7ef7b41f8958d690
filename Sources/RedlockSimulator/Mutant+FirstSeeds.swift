// SPDX-License-Identifier: Apache-2.0

extension Mutant {
    /// Where the search for a mistake begins that shows in one world of hundreds: the world in which it was found last.
    ///
    /// The search goes on from there. So a seed whose world has changed since costs time, and hides nothing; `mutants` prints
    /// the new one.
    static let firstSeeds: [String: UInt64] = [
        "barrierIgnoresToken": 73,
        "cleanMarkWithoutToken": 795,
        "endOfFormerWorkerTaken": 309,
        "extensionFromAnswer": 2_147,
        "failoverOverlooked": 403,
        "jumpForgiven": 4_793,
        "lateGrantReturned": 3_181,
        "lateVoteNotTakenBack": 2_218,
        "logIgnoresToken": 352,
        "maximumTTLIgnored": 487,
        "missingKeyCountsAsExtended": 70,
        "neverLooksForItself in elections": 1_302,
        "olderGrantClaims": 350,
        "outdatedCodeClaims": 148,
        "releaseNotRetried": 603,
        "repair takes the lock of another holder": 103,
        "seededByWallClock": 746,
        "validityFromDecision": 5_495,
        "votesNotVerified": 178,
    ]
}
