// SPDX-License-Identifier: Apache-2.0

extension Mutant {
    /// Where the search for a mistake begins that shows in one world of hundreds: the world in which it was found last.
    ///
    /// The search goes on from there. So a seed whose world has changed since costs time, and hides nothing; `mutants` prints
    /// the new one.
    static let firstSeeds: [String: UInt64] = [
        "barrierIgnoresToken": 1_875,
        "batchAnswersReversed": 1_115,
        "cleanMarkWithoutToken": 1_744,
        "connectionKeptAfterTimeout": 1_333,
        "endOfFormerWorkerTaken": 751,
        "extendedDuringFork": 1_259,
        "extensionFromAnswer": 3_309,
        "failoverOverlooked": 1_451,
        "handedOverBeyondBlock": 532,
        "lateGrantReturned": 8_509,
        "lateVoteNotTakenBack": 4_776,
        "logIgnoresToken": 1_606,
        "lostPlaceCountedOn": 559,
        "maximumTTLIgnored": 8_657,
        "missingKeyCountsAsExtended": 733,
        "neverLooksForItself in elections": 2_873,
        "oldListNotRetired": 1_444,
        "olderGrantClaims": 1_145,
        "outdatedCodeClaims": 286,
        "persistedMarkerTrusted": 635,
        "raisedFenceForgotten": 1_452,
        "releaseNotRetried": 6_713,
        "repair takes the lock of another holder": 1_929,
        "repairNotReleased": 278,
        "tokenAdmittedWithChanges": 879,
        "unitsKeptForSeveral": 812,
        "validityFromDecision": 9_079,
        "votesNotVerified": 1_078,
    ]
}
