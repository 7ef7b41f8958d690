// SPDX-License-Identifier: Apache-2.0

/// The wire form of waiting: what nodes call a place in a queue, and the message by which they wake it.
///
///     member   0123456789abcdef x          the client, and its name for the place (written without the space)
///     channel  redlock:wake:0123456789abcdef
///     message  0 x redlock:queue:report    the rank, that name, and the key of the queue
///
/// Rank 0 says that it is the turn of this client. Rank n says that n clients have their turn before it.
package struct QueueMember: Hashable, Sendable {
    /// Which place of a client a message is for: its name for the place, and the queue.
    struct Address: Hashable, Comparable {
        /// Compared by its bytes, as the name of the lock in it is.
        fileprivate let text: ResourceName

        static func < (one: Address, other: Address) -> Bool { one.text < other.text }
    }

    /// A message of a node.
    struct WakeUp: Hashable {
        let rank: Int64
        let address: Address

        /// Reads what `Lua.tell` has sent; nil for a message that only asks whether the client still listens.
        init?(message: [UInt8]) {
            guard let space = message.firstIndex(of: UInt8(ascii: " ")),
                let rank = Int64(String(decoding: message[..<space], as: UTF8.self)), (0..<100).contains(rank)
            else { return nil }
            self.rank = rank
            address = Address(text: ResourceName(String(decoding: message[(space + 1)...], as: UTF8.self)))
        }
    }

    /// What stands between the prefix of the keys and the client in the name of its channel.
    static let channelInfix = "wake:"

    fileprivate static let clientLength = 16
    fileprivate static let readerMark = "s"

    private let client: ClientIdentifier
    private let placeName: String

    /// The member that waits for a lock.
    ///
    /// - Parameter number: tells apart the places of one client for different sets of several names, which may be in
    ///   one queue.
    package init(client: ClientIdentifier, waitingFor lock: LockKind, number: Int = 0) {
        self.client = client
        placeName =
            switch lock {
            case .exclusive: "x"
            case .shared: Self.readerMark
            case .several: "a\(number)"
            // Another task may wait for slots of the same name, and believe that there are more of them.
            case .slot(_, let count, _): "c\(count)"
            }
    }

    /// As it stands in a queue.
    package var text: String { client.rawValue + placeName }

    /// The message by which a node gives this member its rank.
    package func wakeUp(rank: Int, in keys: LockKeys) -> (channel: String, message: String) {
        (keys.profile.wakeChannel(of: client), "\(rank) \(placeName) \(keys[.queue])")
    }

    /// The key of the list that a wake-up also pushes to, for a parked attempt.
    func mailbox(in keys: LockKeys) -> String { "\(keys.profile.keyPrefix)\(Self.channelInfix)\(text) \(keys[.queue])" }

    package var isReader: Bool { placeName == Self.readerMark }

    /// What messages call its place in the queue with this key.
    func address(in queue: String) -> Address { Address(text: ResourceName("\(placeName) \(queue)")) }
}

/// The same form, as the nodes read and write it.
extension Lua {
    /// The list on which a parked attempt of the member blocks; see `QueueMember.mailbox(in:)`.
    static func mailbox(of member: String) -> String { "channels .. \(member) .. ' ' .. queue" }

    /// Whether a member waits to share the lock.
    static func isReader(_ member: String) -> String {
        let place = QueueMember.clientLength + 1
        return "(string.sub(\(member), \(place), \(place)) == '\(QueueMember.readerMark)')"
    }

    /// Declares `tell`, which sends a message to a member of a queue.
    ///
    /// It returns how many heard it, or false if the Redis user may not send it. Needs `channels`.
    static let tell = """
        local function tell(queue, member, rank)
            local text = rank .. ' ' .. string.sub(member, \(QueueMember.clientLength + 1)) .. ' ' .. queue
            local receivers = redis.pcall('PUBLISH', channels .. string.sub(member, 1, \(QueueMember.clientLength)), text)
            return type(receivers) == 'number' and receivers
        end
        """

    /// In place of a rank, for a message that only asks whether the client still listens.
    static let notYet = "'not yet'"
}
