// SPDX-License-Identifier: Apache-2.0

extension Mutant {
    /// Where the search for a mistake begins that shows in one world of hundreds: the world in which it was found last.
    ///
    /// The search goes on from there. So a seed whose world has changed since costs time, and hides nothing; `mutants` prints
    /// the new one.
    static let firstSeeds: [String: UInt64] = [
        "barrierIgnoresToken": 73,
        "cleanMarkWithoutToken": 795,
        "connectionKeptAfterTimeout": 503,
        "endOfFormerWorkerTaken": 321,
        "extensionFromAnswer": 2_271,
        "failoverOverlooked": 403,
        "handedOverBeyondBlock": 208,
        "jumpForgiven": 6_314,
        "lateGrantReturned": 4_369,
        "lateVoteNotTakenBack": 3_384,
        "logIgnoresToken": 352,
        "maximumTTLIgnored": 2_050,
        "missingKeyCountsAsExtended": 180,
        "neverLooksForItself in elections": 1_857,
        "olderGrantClaims": 513,
        "outdatedCodeClaims": 224,
        "releaseNotRetried": 1_786,
        "repair takes the lock of another holder": 716,
        "seededByWallClock": 2_862,
        "tokenAdmittedWithChanges": 207,
        "validityFromDecision": 6_320,
        "votesNotVerified": 233,
    ]
}
