// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Hiredis
import Redlock

/// A barrier like ``SagaBarrier`` for effects in one Redis server.
///
/// One script checks the call, applies the effect and stores the result, as durably as that server stores data. Redis
/// does not roll back, so your script must check first and write last.
public final class RedisSagaBarrier: Sendable {
    private let server: RedisDataServer
    /// The barrier's Redis keys: the tokens by shard, the step records, their index by saga ID, and the purge epoch.
    private let barrierKeys: [String]

    /// Creates a barrier on the Redis server that holds the data.
    ///
    /// - Parameters:
    ///   - url: A `redis://`, `rediss://` or `redis+unix://` URL.
    ///   - keyPrefix: The prefix of the barrier's four keys.
    /// - Throws: ``SagaError`` with `storeUnavailable`, also if the server may evict these keys.
    public init(_ url: String, keyPrefix: String = "saga-barrier:") async throws {
        barrierKeys = ["tokens", "steps", "order", "epoch"].map { keyPrefix + $0 }
        server = try await SagaError.translating {
            var configuration: RedisDataConnection.Configuration = .init(name: "redlock-saga-barrier")
            configuration.routingKey = keyPrefix
            let server = try RedisDataServer(
                url,
                for: "the saga barrier",
                configuration: configuration
            )
            try await server.checkSuitability()
            return server
        }
    }

    /// Runs the script of an action, unless the call is a duplicate or arrives too late.
    ///
    /// - Parameters:
    ///   - call: The call from the coordinator.
    ///   - script: Lua, as for `EVAL`; its return value becomes the step's JSON result. Before its first write, it may
    ///     `return abort('why')` or `return retry('why')`, the cases of ``SagaFailure``. Lua has no empty list,
    ///     so an empty table becomes `{}`.
    ///   - keys: The script's `KEYS`.
    ///   - arguments: The script's `ARGV`.
    /// - Returns: The outcome to return to the coordinator.
    /// - Throws: ``SagaFailure`` or ``SagaError``. After a script error, all calls of the step throw `partialEffect`.
    public func run(
        _ call: SagaCall,
        script: String,
        keys: [String] = [],
        arguments: [String] = []
    ) async throws -> BarrierOutcome {
        try call.require(isCompensation: false)
        return try await execute(call, script, keys, arguments)
    }

    /// Runs the script of a compensation, if its action took effect and has not been compensated.
    ///
    /// The parameters and errors are those of ``run(_:script:keys:arguments:)``.
    public func compensate(
        _ call: SagaCall,
        script: String,
        keys: [String] = [],
        arguments: [String] = []
    ) async throws -> BarrierOutcome {
        try call.require(isCompensation: true)
        return try await execute(call, script, keys, arguments)
    }

    private func execute(
        _ call: SagaCall,
        _ script: String,
        _ keys: [String],
        _ arguments: [String]
    ) async throws -> BarrierOutcome {
        try call.validate()
        SagaCall.barrierUsedFlag.get()?.set()
        let ownArguments = [
            "\(call.saga)/\(call.step)", call.operation.rawValue, call.shard, "\(call.fencingToken)",
            "\(call.saga.time.milliseconds)",
        ]
        let (verdict, text) = try await SagaError.translating {
            let parts = try await server.run(
                Self.wrappedInBarrier(script),
                keys: barrierKeys + keys,
                ownArguments + arguments
            )
            .parts(count: 2)
            return (try parts[0].text ?? "", try parts[1].text ?? "")
        }
        if let kind = BarrierOutcome.Kind(rawValue: verdict) { return try BarrierOutcome(kind, SagaAnswer(json: text)) }
        switch verdict {
        case "refused":
            SagaFailure.barrierRefusalFlag.get()?.set()
            throw SagaFailure.abort(reason: text)
        case "postponed": throw SagaFailure.retry(reason: text)
        case "blocked": throw SagaError.blockedByCompensation(call)
        case "stale":
            throw SagaError.staleCoordinator(
                of: call.shard,
                call.fencingToken,
                highest: FencingToken(text) ?? call.fencingToken
            )
        case "old": throw SagaError.tooOld(call.saga)
        default:
            throw SagaError(
                .partialEffect,
                "the script of \(call.step) has failed, and may have written before: \(text.forTimeline)"
            )
        }
    }

    /// Deletes the records of old sagas and rejects their later calls, like ``SagaBarrier/purge(olderThan:)``.
    @discardableResult
    public func purge(olderThan age: Duration) async throws -> Int {
        try await SagaError.translating {
            let now = try await server.run(
                RedisDataServer.clockPreamble + "return now",
                keys: [barrierKeys[0]],
                [],
                isRead: true
            )
            .time
            let epoch = try Runtime.system.purgeEpoch(age: age, storeTime: now)
            return try await inBatches { limit in
                let arguments = ["\(epoch.milliseconds)", "\(SagaID.first(at: epoch))", "\(limit)"]
                return try await server.run(Self.purge, keys: barrierKeys, arguments).texts.count
            }
        }
    }

    /// Returns the shards whose coordinators have called this participant.
    package func shards() async throws -> [String] {
        try await SagaError.translating {
            try await server.run("return redis.call('HKEYS', KEYS[1])", keys: [barrierKeys[0]], [], isRead: true).texts
        }
    }

    /// Wraps a user's script in the Lua equivalent of the checks in ``BarrierState``.
    ///
    /// The user's script comes first, so that errors report its own line numbers.
    private static func wrappedInBarrier(_ script: String) -> String {
        """
        local function effect(KEYS, ARGV, abort, retry) \(script)
        end
        local tokens, steps, order, epoch = unpack(KEYS, 1, 4)
        local step, operation, shard, token, time = unpack(ARGV, 1, 5)
        local function keep(phase, reply)
            redis.call('ZADD', order, 0, step)
            redis.call('HSET', steps, step, phase .. ' ' .. reply)
            return phase, reply
        end

        local highest = redis.call('HGET', tokens, shard) or '0'
        if tonumber(highest) > tonumber(token) then return {'stale', highest} end
        if tonumber(time) < tonumber(redis.call('GET', epoch) or '0') then return {'old', ''} end
        -- Always written: a server that is full or read-only refuses here, and not inside of the effect.
        redis.call('HSET', tokens, shard, token)

        local phase, reply = string.match(redis.call('HGET', steps, step) or '', '^(%a+) (.*)$')
        if not phase and operation == 'compensation' then phase, reply = keep('blocked', '') end
        if not phase and operation == 'inquiry' then phase, reply = keep('refused', '\(SagaFailure.notArrivedReason)') end
        if phase == 'broken' then return {phase, reply} end
        if operation == 'compensation' then
            if phase == 'undone' then return {'duplicate', reply} end
            if phase ~= 'done' then return {'emptyCompensation', 'null'} end
        elseif phase == 'done' then return {'duplicate', reply}
        elseif phase == 'refused' then return {phase, reply}
        elseif phase then return {'blocked', ''} end

        -- cjson rounds numbers to 14 digits.
        local function encode(value)
            local text, parts = cjson.encode(value), {}
            if type(value) == 'number' and tonumber(text) ~= value then return string.format('%.17g', value) end
            if type(value) ~= 'table' then return text end
            if text:sub(1, 1) == '[' then
                for index = 1, table.maxn(value) do parts[index] = encode(value[index]) end
                return '[' .. table.concat(parts, ',') .. ']'
            end
            for key, item in pairs(value) do parts[#parts + 1] = cjson.encode(tostring(key)) .. ':' .. encode(item) end
            return '{' .. table.concat(parts, ',') .. '}'
        end

        local decision
        local function abort(reason) decision = {'refused', tostring(reason)} end
        local function retry(reason) decision = {'postponed', tostring(reason)} end
        local isWhole, answer = pcall(function()
            local value = effect({unpack(KEYS, 5)}, {unpack(ARGV, 6)}, abort, retry)
            if type(value) == 'table' and value.err then error(value) end
            return encode(value)
        end)
        if not isWhole then return {keep('broken', tostring(type(answer) == 'table' and answer.err or answer))} end
        if decision then
            if decision[1] == 'refused' and operation == 'action' then keep(unpack(decision)) end
            return decision
        end
        keep(operation == 'compensation' and 'undone' or 'done', answer)
        return {'performed', answer}
        """
    }

    /// The script that raises the epoch, deletes a batch of older step records, and returns their names.
    private static let purge = """
        local steps, order, epoch = unpack(KEYS, 2, 4)
        local time, firstKept, limit = unpack(ARGV)
        if tonumber(redis.call('GET', epoch) or '0') < tonumber(time) then redis.call('SET', epoch, time) end
        local old = redis.call('ZRANGEBYLEX', order, '-', '(' .. firstKept, 'LIMIT', 0, limit)
        if #old > 0 then
            redis.call('HDEL', steps, unpack(old))
            redis.call('ZREM', order, unpack(old))
        end
        return old
        """
}
