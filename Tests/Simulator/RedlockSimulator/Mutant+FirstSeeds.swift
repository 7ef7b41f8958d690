// SPDX-License-Identifier: Apache-2.0

extension Mutant {
    /// Where the search for a mistake begins that shows in one world of hundreds: the world in which it was found last.
    ///
    /// The search goes on from there. So a seed whose world has changed since costs time, and hides nothing; `mutants` prints
    /// the new one.
    static let firstSeeds: [String: UInt64] = [
        "barrierIgnoresToken": 1_599,
        "batchAnswersReversed": 1_021,
        "cleanMarkWithoutToken": 1_571,
        "connectionKeptAfterTimeout": 1_333,
        "endOfFormerWorkerTaken": 699,
        "extendedDuringFork": 361,
        "extensionFromAnswer": 3_077,
        "failoverOverlooked": 835,
        "handedOverBeyondBlock": 245,
        "jumpForgiven": 22_771,
        "lateGrantReturned": 8_469,
        "lateVoteNotTakenBack": 4_075,
        "logIgnoresToken": 1_365,
        "lostPlaceCountedOn": 478,
        "maximumTTLIgnored": 8_321,
        "missingKeyCountsAsExtended": 421,
        "neverLooksForItself in elections": 2_752,
        "oldListNotRetired": 1_226,
        "olderGrantClaims": 802,
        "outdatedCodeClaims": 244,
        "ownerTokenReused": 101,
        "persistedMarkerTrusted": 514,
        "raisedFenceForgotten": 1_024,
        "releaseNotRetried": 5_542,
        "repair takes the lock of another holder": 1_655,
        "repairNotReleased": 209,
        "restoredCountersTrusted": 1_045,
        "seededByWallClock": 5_227,
        "tokenAdmittedWithChanges": 657,
        "validityFromDecision": 9_045,
        "votesNotVerified": 1_057,
    ]
}
