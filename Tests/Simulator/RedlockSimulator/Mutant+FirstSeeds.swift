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
        "extensionFromAnswer": 3_563,
        "failoverOverlooked": 1_979,
        "handedOverBeyondBlock": 532,
        "lateGrantReturned": 8_509,
        "lateVoteNotTakenBack": 5_050,
        "logIgnoresToken": 1_658,
        "lostPlaceCountedOn": 683,
        "maximumTTLIgnored": 8_657,
        "missingKeyCountsAsExtended": 733,
        "neverLooksForItself in elections": 3_135,
        "oldListNotRetired": 1_444,
        "oldPrimaryKept": 650,
        "olderGrantClaims": 1_334,
        "outdatedCodeClaims": 286,
        "persistedMarkerTrusted": 823,
        "raisedFenceForgotten": 1_452,
        "releaseNotRetried": 6_880,
        "repair takes the lock of another holder": 1_929,
        "repairNotReleased": 278,
        "tokenAdmittedWithChanges": 879,
        "unitsKeptForSeveral": 812,
        "validityFromDecision": 9_079,
        "votesNotVerified": 1_078,
    ]
}
