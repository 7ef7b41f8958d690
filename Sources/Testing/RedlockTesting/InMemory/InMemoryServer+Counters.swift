// SPDX-License-Identifier: Apache-2.0

import Redlock

extension InMemoryServer {
    func number(at key: String) -> Int64? { numbers[Key(key)].flatMap { $0.expiry >= now ? $0.value : nil } }

    /// Takes one block of tokens from the counters, and returns its first token.
    ///
    /// The clock never goes back, so there is no high-water mark.
    func takeTokens(from keys: [String], for command: Acquire) -> Int64 {
        let seeding: TokenCounter.Seeding = command.seeding
        let isPlausible: Bool = abs(seeding.proposedMicroseconds - clock()) <= seeding.toleranceMicroseconds
        let seed: Int64 = max(isPlausible ? seeding.proposedMicroseconds : clock(), enrolmentTime)
        let refreshed: Int64 = min(seed, seeding.proposedMicroseconds)
        let counters: [Int64] = keys.map { number(at: $0) ?? 0 }
        var start: Int64 = counters.map {
            $0 < enrolmentTime ? seed : $0 < seeding.refreshBelowMicroseconds ? max($0, refreshed) : $0
        }.reduce(enrolmentTime, max)
        if keys.count > 1 { start = max(start, refreshed - seeding.lifeMilliseconds * 1_000) }
        let lead: Int64 = max(0, start + command.tokenCount - clock())
        let expiry: Int64 = now + seeding.lifeMilliseconds(leadMicroseconds: lead) + lead / 1_000
        let age: Int64 = max(0, seeding.proposedMicroseconds - start - command.tokenCount) / 1_000
        let explicitExpiry: Int64 = now + seeding.lifeMilliseconds - age
        for (key, counter) in zip(keys, counters) {
            let former: Int64 = numbers[Key(key)]?.expiry ?? 0
            if counter != start {
                numbers[Key(key)] = (start, seeding.isAutomatic ? max(expiry, former) : expiry)
            } else if !seeding.isAutomatic, former < explicitExpiry - TokenCounter.shortestLifeMilliseconds {
                numbers[Key(key)]?.expiry = explicitExpiry
            }
            numbers[Key(key)]?.value += command.tokenCount
        }
        return start + 1
    }

    func raise(_ command: RaiseByHand) -> Int64 {
        if let counter = number(at: command.counterKey), counter >= command.atLeast { return counter }
        let restarts: Bool =
            number(at: command.counterKey) ?? 0 < TokenCounter.earliestSeed
            && command.atLeast >= TokenCounter.earliestSeed
        let value: Int64 = restarts ? max(command.atLeast, command.nowMicroseconds) : command.atLeast
        numbers[Key(command.counterKey)] = (
            value, now + (value > command.atLeast ? TokenCounter.lifeMilliseconds : command.counterLifeMilliseconds)
        )
        return value
    }
}
