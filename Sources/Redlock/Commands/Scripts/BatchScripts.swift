// SPDX-License-Identifier: Apache-2.0

/// The scripts for batches. Each asks once whether any lock has something in its way, which mostly none has.
extension Lua {
    /// Answers a list with what a call of `carryOut` gives for each lock; an error stands in the place of its lock alone.
    fileprivate static func answerEach(arguments: String) -> String {
        """
        local answers = {}
        for each lock do
            local isDone, answer = pcall(carryOut, \(arguments))
            answers[number] = (isDone or type(answer) == 'table') and answer or {err = answer}
        end
        return answers
        """
    }
}

extension CommandScript<Batch<Acquire>> {
    /// Answers as `acquire` does for each lock; 0 alone if the record is not the admitted one.
    package static let acquireBatch = CommandScript(
        keys: [.shared(.record), .eachCommand(.lock, .fence, .readers)],
        arguments: [
            .shared(.ttl), .shared(.admission), .shared(.number("tokenCount") { $0.tokenCount }), .eachOwnerToken(),
        ],
        body: """
            \(Lua.requireAdmission)
            local holding = {}
            for each lock do
                holding[2 * number - 1], holding[2 * number] = lock, readers
            end
            local areFree = redis.call('EXISTS', unpack(holding)) == 0
            local isAsked = {}
            local function carryOut(lock, fence, readers, ownerToken)
                if not areFree or isAsked[lock] then
                    \(Lua.requireFreeLock())
                end
                isAsked[lock] = true
                \(Lua.takeTokens)
                redis.call('SET', lock, ownerToken, 'PX', ttl)
                return last - tokenCount + 1
            end
            \(Lua.answerEach(arguments: "lock, fence, readers, ownerToken"))
            """
    )
}

extension CommandScript<Batch<Release>> {
    /// Answers as `release` does for each lock.
    package static let releaseBatch = CommandScript(
        keys: [.eachCommand(.lock, .queue, .turn)],
        arguments: [.shared(.waking), .eachOwnerToken()],
        body: """
            local queues = {}
            for each lock do
                queues[number] = queue
            end
            local mayHaveWaiters = redis.pcall('EXISTS', unpack(queues)) ~= 0
            local function carryOut(lock, queue, turn, ownerToken)
                if redis.call('GET', lock) ~= ownerToken then return 0 end
                redis.call('DEL', lock)
                local outcome = 1
                if mayHaveWaiters and redis.pcall('EXISTS', queue) == 1 then
                    \(Lua.wakeAfterRelease)
                end
                return outcome
            end
            \(Lua.answerEach(arguments: "lock, queue, turn, ownerToken"))
            """
    )
}
