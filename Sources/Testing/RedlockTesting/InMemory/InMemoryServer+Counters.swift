// SPDX-License-Identifier: Apache-2.0

import Redlock

extension InMemoryServer {
    func number(at key: String) -> Int64? { numbers[Key(key)].flatMap { $0.expiry >= now ? $0.value : nil } }

    /// Takes one block of tokens from the counters, and returns its first token.
    func takeTokens(from keys: [String], for command: Acquire) -> Int64 {
        let seeding: TokenCounter.Seeding = command.seeding
        let isPlausible: Bool = abs(seeding.proposedMicroseconds - clock()) <= seeding.toleranceMicroseconds
        let proposal: Int64 = isPlausible ? seeding.proposedMicroseconds : clock()
        let counters: [Int64] = keys.map { number(at: $0) ?? 0 }
        var start: Int64 = counters.map { $0 < enrolmentTime ? proposal : $0 }.reduce(enrolmentTime, max)
        var life: Int64 = seeding.lifeMilliseconds
        if keys.count > 1 {
            start = max(start, proposal - life * 1_000)
            life += max(0, (start + command.tokenCount - clock()) / 1_000)
        }
        for (key, counter) in zip(keys, counters) {
            if counter != start { numbers[Key(key)] = (start, now + life) }
            numbers[Key(key)]?.value += command.tokenCount
        }
        return start + 1
    }

    func raise(_ command: RaiseByHand) -> Int64 {
        if let counter = number(at: command.counterKey), counter >= command.atLeast { return counter }
        numbers[Key(command.counterKey)] = (command.atLeast, now + command.counterLifeMilliseconds)
        return command.atLeast
    }
}
