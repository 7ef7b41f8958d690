// SPDX-License-Identifier: Apache-2.0

/// Prepare the mailbox on which an attempt is about to block, or let that attempt go on.
package struct Park: LockCommand {
    package var keys: LockKeys
    package var member: QueueMember
    package var turnMilliseconds: Int64
    /// Whether the attempt is to go on although it is not the member's turn.
    package var isEnding: Bool = false
}

extension CommandScript<Park> {
    /// Empties the mailbox, and fills it again if no wake-up can be expected: it came before, or the place is gone.
    package static let park: CommandScript<Park> = CommandScript(
        keys: [.text("mailbox") { $0.member.mailbox(in: $0.keys) }, .key(.queue)],
        arguments: [
            .text("member") { $0.member.text }, .number("turnTime") { $0.turnMilliseconds },
            .flag("isEnding") { $0.isEnding },
        ],
        body: """
            redis.call('DEL', mailbox)
            if isEnding == '1' or not redis.call('ZSCORE', queue, member) then
                \(Lua.ring)
            end
            return 1
            """
    )
}
