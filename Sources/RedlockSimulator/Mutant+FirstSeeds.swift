// SPDX-License-Identifier: Apache-2.0

extension Mutant {
    /// Where the search for a mistake begins that shows in one world of hundreds: the world in which it was found last.
    ///
    /// The search goes on from there. So a seed whose world has changed since costs time, and hides nothing; `mutants` prints
    /// the new one.
    static let firstSeeds: [String: UInt64] = [
        "a batch deletes only the first of its locks": 9_076,
        "a batch does not look for readers": 2_004,
        "barrierIgnoresToken": 141,
        "batchAnswersReversed": 689,
        "cleanMarkWithoutToken": 1_241,
        "connectionKeptAfterTimeout": 1_293,
        "endOfFormerWorkerTaken": 369,
        "extensionFromAnswer": 2_431,
        "failoverOverlooked": 403,
        "handedOverBeyondBlock": 208,
        "jumpForgiven": 6_314,
        "lateGrantReturned": 7_323,
        "lateVoteNotTakenBack": 3_670,
        "logIgnoresToken": 675,
        "maximumTTLIgnored": 4_954,
        "missingKeyCountsAsExtended": 225,
        "neverLooksForItself in elections": 2_093,
        "olderGrantClaims": 757,
        "outdatedCodeClaims": 244,
        "releaseNotRetried": 1_786,
        "repair takes the lock of another holder": 789,
        "seededByWallClock": 4_232,
        "tokenAdmittedWithChanges": 336,
        "validityFromDecision": 7_099,
        "votesNotVerified": 804,
    ]
}
