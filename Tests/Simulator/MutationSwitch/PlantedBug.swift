// SPDX-License-Identifier: Apache-2.0

/// A mistake that can be planted into the client, to see whether the simulation finds it.
package enum PlantedBug: String, CaseIterable, Sendable {
    // MARK: Votes and times

    /// A round is won with one vote less than the quorum.
    case quorumOneTooSmall
    /// Nothing is taken off the TTL for clocks that run apart.
    case driftForgotten
    /// The validity of a grant counts from the decision instead of from before the first byte.
    case validityFromDecision
    /// The validity of an extension counts from the answer instead of from before the first byte.
    case extensionFromAnswer
    /// A grant is returned however little of it is left.
    case lateGrantReturned
    /// A node that says that it does not have the key counts as if it had it.
    case missingKeyCountsAsExtended

    // MARK: Liveness

    /// A node that has returned is repaired only at the next renewal.
    case repairAtNextRenewal
    /// Reconnection ignores the deadlines of leases and waiters.
    case fixedReconnectBackoff

    // MARK: Fencing

    /// A grant does not wait until its token is confirmed by a quorum.
    case tokenUnconfirmed
    /// The token is the first that was answered instead of the highest.
    case tokenOfFirstAnswer
    /// Tokens follow the client's wall clock, if that is not wildly off.
    case proposedByWallClock
    /// A batch is granted although a node would have to raise its buckets.
    case jointRoundSkipsRaise
    /// A grant on the parking lane stays, because its release arrived before it.
    case parkedGrantNotReleased

    // MARK: Operator actions

    /// A record that says "durable" is trusted although the settings have changed.
    case staleDurabilityTrusted
    /// The persistence settings are read at inspections only, not with each write.
    case durabilityNotProbed
    /// A copy of a durable record on a replica is trusted like the original.
    case copiedRecordTrusted
    /// Errors while the append-only file was loaded are ignored.
    case skippedWritesOverlooked
    /// The claim of durability is logged outside a MULTI block.
    case claimOutsideTransaction
    /// A new enrolment ignores the rest of a running quarantine.
    case quarantineShortened
    /// A server that hides its eviction settings votes.
    case hiddenEvictionTrusted
    /// The script marker is trusted on a server that persists scripts.
    case persistedMarkerTrusted
    /// An enrolment does not restore fences that are ahead of the clock.
    case raisedFenceForgotten
    /// Buckets ahead of the clock are trusted after a restart, although the files may be old.
    case staleBucketsTrusted
    /// An upgrade forgets the counters of the earlier release.
    case countersNotConverted
    /// A node votes under a record of the earlier release.
    case olderFormatAdmitted
    /// An update writes the new list before it has retired the old one.
    case oldListNotRetired

    // MARK: Waiting

    /// A lock is handed over under the token that its last holder had.
    case tokenReusedAtHandOver
    /// A lock is handed over although no token is left of its block.
    case handedOverBeyondBlock
    /// A lock is handed over however little is left of it.
    case handedOverTooLate
    /// A lock is handed over and released as well.
    case releasedAtHandOver
    /// A waiter in the queues counts on being woken, and never looks at the lock itself.
    case neverLooksForItself
    /// A waiter counts on a place in a queue that was taken for it to wake it, as the answer about the place came later.
    case lostPlaceCountedOn
    /// After a waiter went away, its client does not ask for the tasks that waited behind it.
    case lineForgotten
    /// The answers of a batch go to the wrong commands.
    case batchAnswersReversed
    /// After a holder went away, its client does not ask for the tasks that waited for it.
    case holderForgetsWaiters
    /// A client that no longer wants the lock stays in the queues.
    case placeNotGivenUp
    /// A client that is woken sleeps on until its timer fires.
    case wakeUpIgnored
    /// A message that asks a client to look is forgotten if the client is busy with the nodes.
    case hintForgotten

    // MARK: Kinds of locks

    /// The vote of a node for a client that shares a lock counts for two.
    case sharerCountedTwice
    /// Grants of different slots count together.
    case slotsCountedTogether

    // MARK: Admission

    /// An enrolled node votes at once.
    case quarantineSkipped
    /// A server that was restarted counts as the one before.
    case restartOverlooked
    /// Every server counts as durable.
    case durabilityAssumed
    /// A server may give up keys.
    case evictionOverlooked
    /// A server may copy another one, and become a master.
    case failoverOverlooked
    /// One server may be listed twice.
    case twinOverlooked
    /// The record may name other members.
    case membershipIgnored
    /// The record may be one for shorter TTLs.
    case maximumTTLIgnored
    /// The clocks of servers are not compared with anything.
    case clocksNotCompared
    /// Votes count before the clock of their node was read.
    case votesNotVerified
    /// A node whose clock jumped goes on as if nothing had been.
    case jumpForgiven

    // MARK: Leases

    /// All attempts of one call have one owner token.
    case ownerTokenReused
    /// What a call has set is not released when it is given up.
    case givenUpCallNotReleased
    /// No release follows on the connection on which an answer is late.
    case lateVoteNotTakenBack
    /// An error says that nothing was set.
    case errorCountsAsRefused
    /// A lease that was released is renewed.
    case renewedAfterRelease
    /// The body is not cancelled when its lease is lost.
    case lossNotTold
    /// Leases are looked at only when something is due by the clock of timers.
    case sleepOverlooked
    /// Leases are not renewed.
    case neverRenewed
    /// A release that was not confirmed is not tried again.
    case releaseNotRetried
    /// A script that a node does not have is sent again behind the release.
    case sentAgainBehindRelease
    /// A repaired key is not released with the lease.
    case repairNotReleased
    /// A lock is released that the nodes are to keep for the rest of its minimum hold.
    case minimumHoldForgotten

    // MARK: Connections

    /// A connection is kept after an answer that did not come in time, and the late answer goes to a later command.
    case connectionKeptAfterTimeout

    // MARK: Scheduled tasks

    /// An occurrence that begins leaves the cursor where it is.
    case cursorLeftBehind
    /// A time of a cron expression is told from others by its instant, and not by what clocks show.
    case timesToldByInstant
    /// A task is due by the clock of the worker's host.
    case dueByHostClock
    /// The end that a former worker tells ends the attempt of its successor.
    case endOfFormerWorkerTaken
    /// At the end of a run, times are left out from where the worker saw the cursor last, also if another worker has claimed them.
    case claimedTimesLeftOut
    /// A worker can claim with a grant that is older than that of another one.
    case olderGrantClaims
    /// Code can claim that is older than the definition in the ledger.
    case outdatedCodeClaims
    /// A purge deletes runs that began long ago and have not ended.
    case liveRunPurged
    /// A new line catches up although a line that it may replace has run.
    case replacedLinesIgnored
    /// The time of a first offer lives only in its worker.
    case firstOfferNotStored
    /// What a deploy skips opens no incident.
    case deployMissUnreported
    /// A new command is not paused when a paused line leaves.
    case pauseNotPassedOn
    /// A worker starts a task whose command is not the one in effect.
    case otherCommandStarts
    /// Lines that share a schedule are paired although the match is not unique.
    case linesPairedByPosition
    /// A worker adds a line that the other workers lack.
    case staleHostDeploys
    /// Triggers and backfills wait for another command, or for the return of their line.
    case requestsOutliveCommand
    /// A line that returns to a former command is paused, although no pause stands.
    case formerPauseReturns

    // MARK: Sessions

    /// A request that has its session alone writes its token down with its changes only.
    case tokenAdmittedWithChanges
    /// A session that has ended is written by a request that has read it before, as if it were a new one.
    case endedSessionWrittenAnew
    /// After a sign-in, the former cookie leads to the user, as after a renewal.
    case signInForwarded
    /// A session is written whatever others have changed since it was read.
    case sessionVersionIgnored
    /// A change whose answer was lost is made once more.
    case unansweredChangeRepeated
    /// A sign-out everywhere spares a sign-in that is under way.
    case signInUnderWaySpared

    // MARK: Stock

    /// What is there is looked at in one transaction, and what is promised is written in the next.
    case stockCheckedBefore
    /// Two lines of one article are looked at one by one.
    case linesCheckedAlone
    /// An order that was paid for too late is sold, though its units went to others.
    case expiredHoldSold
    /// A count is written whatever was sold since it began.
    case countWrittenOverSales
    /// A delivery that is told twice counts twice.
    case deliveryCountedTwice
    /// The units of buyers who took too long do not come back.
    case expiredUnitsStranded
    /// A request is carried out though its key may have been forgotten.
    case forgottenKeyTaken

    // MARK: Units of pools

    /// A unit is clean when a holder says so, though others have had it since.
    case cleanMarkWithoutToken
    /// A holder uses its units before the pool has written that down.
    case unitShownBeforeMark
    /// Units stay with a claim that does not begin to use them.
    case unbegunClaimKept
    /// Free units are never kept for a claim that needs many.
    case unitsNeverKept
    /// Free units are kept for a claim that needs drained ones.
    case unitsKeptInVain
    /// A restore is detected only by a lower version.
    case restoreJudgedByVersion
    /// Each claim that waits keeps what is free of its units.
    case unitsKeptForSeveral
    /// A cleaner gives the lock of its unit back before it begins.
    case cleanedAfterRelease
    /// Units are handed out that an operator has reserved or drained.
    case unavailableUnitsGiven
    /// A claim that waits keeps its place, though its process has died.
    case deadWaiterKept

    // MARK: Sagas

    /// A participant carries out every call that it gets.
    case noBarrier
    /// A participant obeys a coordinator whose successor has been there.
    case barrierIgnoresToken
    /// The log takes the writes of a coordinator whose successor is admitted.
    case logIgnoresToken
    /// Only the stages whose answers are in the log are compensated.
    case noStageBeyond
    /// A repeat is told that all is well, without the first answer.
    case answerNotStored
    /// A refusal leaves nothing behind, so that a copy of the call may succeed.
    case refusalNotStored
    /// Compensations are called before the log has the decision.
    case decisionNotLoggedFirst
    /// A barrier forgets old sagas, and takes their calls for new.
    case purgeWithoutEpoch
    /// A coordinator finds its place in a saga by running the steps from the beginning, and not by the log.
    case replayByCode
    /// A saga is cancelled although its pivot may have been called.
    case cancelledAtPivot
    /// A coordinator overwrites a signal or a cancellation.
    case interventionOverwritten
    /// A late coordinator aborts a waiting saga.
    case deadlineEndsWait
    /// A compensation is stuck without the answer of its action.
    case answerNotRecovered

    // MARK: Topologies

    /// The quarantine of a new primary ignores the failover bound.
    case forkNotAwaited
    /// A new primary extends leases while the old one can grant them.
    case extendedDuringFork
    /// An open connection is trusted to reach the same primary.
    case swapOverlooked
    /// A vote counts without a check of the eviction counter.
    case evictionNotChecked
    /// A client stays connected to a server that has lost the keys to another.
    case oldPrimaryKept
    /// During a change, the current members decide alone.
    case futureMembersIgnored
    /// During a change, the future members decide alone.
    case currentMembersIgnored
    /// The future members take over at once.
    case oldLeasesNotOutlasted
    /// Clients with an earlier roster can still acquire.
    case recordIDKeptAtChange
    /// New members lack the raised fences.
    case fencesNotCopied

    /// A successor that copied the recorded history is complete.
    case formerHistoryTrusted
    /// An old primary that follows its successor with the same offset has lost nothing.
    case fullResynchronizationTrusted
    /// A partial resynchronization counts, whichever process made it.
    case anyFollowerTakenForOldPrimary
    /// An old primary may have copied a lagging replica before its partial resynchronization.
    case restartedBacklogTrusted
    /// Keys may expire early on a complete successor.
    case successorClockIgnored
    /// A slot is complete on its new shard.
    case movedSlotTrusted
    /// An old primary that does not respond has stopped voting.
    case unreachablePrimaryFenced
    /// No other replica can have been promoted.
    case otherReplicasIgnored
    /// A proof also ends the quarantine that the old primary was serving.
    case earlierQuarantineDropped
    /// A promoted replica votes alone although it was not the only one.
    case anyReplicaVotesAlone
    /// One of three replicas suffices for a vote.
    case minorityAcknowledges
    /// Every recorded replica acknowledges each vote, and a promoted one is complete without asking the others.
    case allWitnessesProveSuccessor
    /// `WAIT 1` makes any promoted replica complete.
    case oneWitnessSuffices
    /// A restarted witness still has what it acknowledged.
    case witnessProcessIgnored
    /// Only connected replicas must acknowledge, so an isolated primary needs none.
    case noReplicaAwaited
    /// A vote that is on the primary's disk counts.
    case acknowledgementSkipped
    /// A new witness counts before an earlier one has the record that names it.
    case newWitnessCountedAtOnce
    /// A successor uses a proof that the old primary's clients have withdrawn.
    case markerOverlooked
    /// A successor extends leases although the old primary had given it up.
    case missingSuccessorExtends
    /// A promoted replica that no record names votes after a plain quarantine.
    case unrecordedSuccessorVotesAlone
    /// A primary grants locks while its members are missing.
    case unbackedGrantCounted
    /// A lease may outlast the last confirmation of the route by any time.
    case routeNotConfirmed
    /// A vote that no replica has gives as long a lease as any other.
    case unbackedLeaseNotShortened
    /// A missing member is removed while it can still have valid keys.
    case settledBeforeKeysExpire
    /// A new replica lets the primary grant at once, although a missing member has recent votes.
    case recentVotesOverlooked
    /// A primary goes on voting although a member responds as its enrolled successor.
    case rivalOverlooked
}

/// Whether this is the copy that `.scripts/mutate.py` makes; elsewhere the product ignores ``plantedBug``.
package let isMutatedCopy: Bool = false

/// The active mutant; it must not change while anything runs.
nonisolated(unsafe) package var plantedBug: PlantedBug?

package func isPlanted(_ bug: PlantedBug) -> Bool { plantedBug == bug }
