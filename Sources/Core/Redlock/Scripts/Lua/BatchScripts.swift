// SPDX-License-Identifier: Apache-2.0

/// The scripts for batches. What can be asked or done once for all locks is one call, as each call costs the node time.
///
/// An error of one lock stands in the place of its answer. A batch fails as a whole only before it has changed anything.
extension Lua {
    /// Puts the result of a function, or its error, into `answers` at the place `number`.
    fileprivate static func answer(calling function: String, with arguments: String) -> String {
        """
        local isDone, answer = pcall(\(function), \(arguments))
        answers[number] = (isDone or type(answer) == 'table') and answer or {err = answer}
        """
    }

    /// Deletes each `lock` that has its `ownerToken`; leaves 1 for it in `answers`, and 0 for the others.
    fileprivate static let deleteEachOwnLock = """
        local answers, own, isListed = {}, {}, {}
        for each lock do
            local owner = not isListed[lock] and redis.pcall('GET', lock)
            if owner == ownerToken then
                answers[number], own[#own + 1], isListed[lock] = 1, lock, true
            else
                answers[number] = type(owner) == 'table' and owner or 0
            end
        end
        if #own > 0 then redis.call('DEL', unpack(own)) end
        """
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
            \(Lua.prepareCounters)
            local isAsked = {}
            local function grant(lock, fence, readers, ownerToken)
                if not areFree or isAsked[lock] then
                    \(Lua.requireFreeLock())
                end
                isAsked[lock] = true
                \(Lua.takeTokens)
                redis.call('SET', lock, ownerToken, 'PX', ttl)
                return last - count + 1
            end
            local answers = {}
            for each lock do
                \(Lua.answer(calling: "grant", with: "lock, fence, readers, ownerToken"))
            end
            return answers
            """
    )
}

extension CommandScript<Batch<Release>> {
    /// Answers as `release` does for each lock.
    package static let releaseBatch = CommandScript(
        keys: [.eachCommand(.lock, .queue, .turn)],
        arguments: [.shared(.waking), .eachOwnerToken()],
        body: """
            \(Lua.deleteEachOwnLock)
            local queues = {}
            for each lock do
                queues[number] = queue
            end
            if redis.pcall('EXISTS', unpack(queues)) == 0 then return answers end
            local function wakeWaiter(lock, queue, turn)
                local outcome = 1
                \(Lua.wakeAfterRelease)
                return outcome
            end
            for each lock do
                if answers[number] == 1 and redis.pcall('EXISTS', queue) == 1 then
                    \(Lua.answer(calling: "wakeWaiter", with: "lock, queue, turn"))
                end
            end
            return answers
            """
    )

    /// Answers as `releasePlain` does for each lock.
    package static let releasePlainBatch = CommandScript(
        keys: [.eachCommand(.lock)],
        arguments: [.eachOwnerToken()],
        body: """
            \(Lua.deleteEachOwnLock)
            return answers
            """
    )
}
