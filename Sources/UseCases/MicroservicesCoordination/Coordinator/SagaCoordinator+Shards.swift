// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock
import Synchronization

extension SagaCoordinator {
    /// Repeatedly acquires the lock of a shard and drives its sagas, until the task is cancelled.
    ///
    /// All coordinators wait for all shards, so that a takeover depends on the lock alone.
    func campaign(for shard: String, _ dispatcher: SagaDispatcher, _ monitor: StallMonitor?) async throws {
        var options: LockOptions = LockOptions(ttl: configuration.lockTTL, isFair: true, allowsHandOver: false)
            .forModule
        options.stallMonitor = monitor
        while !Task.isCancelled, !isDraining.isSet {
            await monitor?.waitForProgress()
            do {
                try await redlock.withLock(log.lockName(of: shard), options: options) {
                    try await hold(shard, dispatcher, under: $0)
                }
            } catch _ where isStopping.isSet {
                return
            } catch is StallMonitor.StalledWaiterError {
                logger.debug(
                    "the coordinator left a shard's queue until its thread pool recovers",
                    metadata: ["shard": "\(shard)"]
                )
            } catch let error as RedlockError
                where [.invalidArgument, .invalidConfiguration, .clientShutDown].contains(error.code)
            {
                drain()
                throw error
            } catch {
                (error is SagaError ? logOutage : lockOutage).failed(error)
                guard await pause(for: configuration.lockTTL / 10 * (1 + runtime.randomFraction())) else { return }
            }
        }
    }

    private func hold(_ name: String, _ dispatcher: SagaDispatcher, under lease: Lease<Fenced>) async throws {
        lockOutage.succeeded()
        guard !isDraining.isSet else { return }
        try await log.admit(redlock.identifier.rawValue, to: name, lease.fencingToken)
        let shard = HeldShard(
            SagaDriver(
                log,
                dispatcher.definition,
                shard: name,
                token: lease.fencingToken,
                author: self.name,
                coordinator: redlock.identifier.rawValue,
                maximumRoundDuration: configuration.callTimeout * 2 + configuration.lockTTL,
                logger: logger,
                outage: logOutage,
                isStopping: isStopping
            ),
            lease
        )
        dispatcher.add(shard)
        defer { dispatcher.remove(shard) }
        // A drain that began during the admission has not seen this shard.
        if isDraining.isSet { shard.leave() }
        logger.debug("a saga shard was acquired", metadata: ["shard": "\(name)", "token": "\(lease.fencingToken)"])
        await shard.waitUntilLeft()
    }

    /// Drives one saga, and returns whether it may have more work.
    func drive(_ record: SagaRecord, readAt time: UnixTime, in shard: HeldShard) async -> Bool {
        do {
            let caller = StageCaller(
                redlock: redlock,
                configuration: configuration,
                shard: shard,
                abandonedCalls: abandonedCalls
            )
            return try await shard.driver.drive(
                record,
                readAt: time,
                while: { shard.isActive },
                calling: caller.results
            )
        } catch let error as SagaError where error.code == .staleCoordinator {
            SagaMetrics.recordStaleRefusal(record.saga.plan.version)
            if shard.isActive { lockOutage.failed(error) }
            shard.leave()
        } catch is CancellationError {
            // The next coordinator repeats the interrupted calls.
        } catch {
            logOutage.failed(error)
        }
        if Task.isCancelled, record.saga.plan.isJob == true { interruptedJobs.withLock { $0.append(record.saga.id) } }
        return true
    }

    /// Returns whether this coordinator should be offered shards.
    ///
    /// Without the quorum check, a coordinator that reaches the log but not the lock servers would be handed shards
    /// repeatedly.
    private func canTakeShards() async -> Bool {
        guard !isDraining.isSet, !abandonedCalls.isSaturated else { return false }
        guard heldShards.isEmpty else { return true }
        return (try? await redlock.inspect(log.lockName(of: definitions[0].plan.shards[0])))?.isQuorumReachable == true
    }

    /// Sends periodic heartbeats to the log, and hands over the shards that exceed this coordinator's fair share.
    func balanceShards() async {
        var lastReport = runtime.now()
        repeat {
            do {
                let shares = try await log.reportPresence(
                    of: redlock.identifier.rawValue,
                    name: name,
                    takesShards: canTakeShards(),
                    with: definitions.map(\.plan),
                    for: configuration.lockTTL
                )
                lastReport = runtime.now()
                logOutage.succeeded()
                if abandonedCalls.isSaturated {
                    logger.error(
                        "too many timed-out saga calls are still running: handing the shards to any healthy coordinator"
                    )
                    let wanted: [String] = shares.filter { $0.contains(where: \.takesShards) }.joined().flatMap(
                        \.shards
                    )
                    for shard in heldShards where wanted.contains(shard.driver.shard) { shard.leave() }
                }
                let successors = Dictionary(shares.flatMap(ShardShare.handOvers)) { $1 }
                for shard in heldShards {
                    guard let successor = successors[shard.driver.shard].flatMap({ ClientIdentifier($0) }),
                        successor != redlock.identifier
                    else { continue }
                    shard.leave(for: successor)
                }
            } catch {
                logOutage.failed(error)
                // After a long outage the shards are released, because other coordinators may still reach the log.
                if runtime.now() - lastReport > configuration.lockTTL {
                    for shard in heldShards { shard.leave() }
                }
            }
        } while await pause(for: configuration.lockTTL / 3)
    }
}
