// SPDX-License-Identifier: Apache-2.0

/// Write a node's record, with the node's own time in it, unless the record has changed since it was read.
package struct Enrol: Sendable {
    package var recordKey: String
    /// The record that was read; empty if there was none.
    package var expected: String
    /// The new record, before and after the time.
    package var before: String
    package var after: String
}

extension CommandScript<Enrol> {
    /// Answers the record that is there afterwards.
    package static let enrol = CommandScript(
        keys: [.text("record") { $0.recordKey }],
        arguments: [.text("expected") { $0.expected }, .text("before") { $0.before }, .text("after") { $0.after }],
        body: """
            local current = redis.call('GET', record) or ''
            if current ~= expected then return current end
            local time = redis.call('TIME')
            local new = before .. ' ' .. string.format('%010d%06d', time[1], time[2]) .. ' ' .. after
            redis.call('SET', record, new)
            return new
            """
    )
}

/// Replace a node's record as it is given, unless the record has changed since it was read.
package struct ReplaceRecord: Sendable {
    package var recordKey: String
    package var expected: String
    package var new: String
    /// Writes twice, so that the server logs a MULTI block.
    package var isTransaction: Bool = false
}

extension CommandScript<ReplaceRecord> {
    /// Answers 1 if the record is replaced, 0 if it is another one by now.
    package static let replaceRecord = CommandScript(
        keys: [.text("record") { $0.recordKey }],
        arguments: [
            .text("expected") { $0.expected }, .text("new") { $0.new }, .number("writes") { $0.isTransaction ? 2 : 1 },
        ],
        body: """
            if redis.call('GET', record) ~= expected then return 0 end
            for _ = 1, tonumber(writes) do redis.call('SET', record, new) end
            return 1
            """
    )
}
