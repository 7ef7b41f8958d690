// SPDX-License-Identifier: Apache-2.0

package import Hiredis
package import LockCore
package import Redlock

/// One command as it travels, with what belongs to it beside the command itself.
///
/// A class because it is handed on many times and never changes.
package final class SimulatedCommand {
    package let command: NodeCommand
    package let isWhole: Bool
    package let recordID: RecordID?

    init(_ command: NodeCommand, isWhole: Bool = false, recordID: RecordID? = nil) {
        self.command = command
        self.isWhole = isWhole
        self.recordID = recordID
    }

    /// The timeout of a BLPOP.
    var blockingNanoseconds: Int64? {
        guard case .plain(let words) = command, words[0] == "BLPOP" else { return nil }
        return Double(words[2]).map { Int64($0 * 1e9) }
    }
}

/// A key as it was before a command.
package struct FormerKey {
    package let value: String?
    /// How long it still had to live.
    package let lifeMilliseconds: Int64?

    /// What a server has at the place of a key now.
    package init(_ key: String, on server: SimulatedServer) {
        (value, lifeMilliseconds) = server.valueAndLife(at: key)
    }
}

/// Observes how servers carry out commands.
package protocol SimulatedNodeObserver: AnyObject {
    /// The key that a command may change, as it is before; nil for a command that changes none.
    func keyBefore(_ command: NodeCommand, on node: SimulatedNode) -> FormerKey?

    /// The server was restarted; it had that record before.
    func restarted(_ node: SimulatedNode, formerRecord: String?)

    /// The command was carried out, as a part of `call`: of a batch, or of itself alone.
    func carriedOut(
        _ command: NodeCommand,
        in call: NodeCommand,
        on node: SimulatedNode,
        former: FormerKey?,
        reply: RESPValue
    )
}

/// A server and the machine that it runs on: it may be down, stopped, and its clock may go wrong.
package final class SimulatedNode {
    package let world: SimulatedWorld
    /// The place of the node among all of the world.
    package let number: Int
    package private(set) var server: SimulatedServer
    /// The servers that have been primary, oldest first; a connection is bound to one by its index.
    private var primaries: [SimulatedServer] = []
    /// The connections that block on a list.
    var blocked: [SimulatedConnection] = []
    /// A new connection may reach any primary from this index on.
    package var oldestAdvertised: Int = 0
    /// A proxy has moved the open connections of earlier primaries to this one.
    package var oldestConnected: Int = 0
    /// While this is set, the name servers or Sentinels do not respond.
    package var isRouteDown: Bool = false
    /// Nil for a single server, and where only the effect of a failover is simulated.
    package var group: SimulatedGroup?
    /// The clock that keys end by.
    package var clock: SimulatedClock
    /// By process, when the last reading of the clock that reached it was taken.
    package internal(set) var lastClockReadings: [Int: Int64] = [:]
    /// Whether there is a server that answers.
    package private(set) var isUp = true
    /// Whether it carries out what it is sent; while it does not, commands wait.
    package private(set) var isRunning = true
    /// Who looks on when the server carries a command out.
    package unowned var observer: (any SimulatedNodeObserver)?

    /// How long an fsync takes; it delays the replies to all clients.
    package var syncNanoseconds: Int64 = 0
    private(set) var syncEnd: Int64 = 0

    /// Which life of the server it is: connections end with it.
    private(set) var life = 0
    private var waiting: [() -> Void] = []
    /// The subscriptions, in the order in which they came.
    private var subscriptions: [SimulatedSubscription] = []

    /// A server without keys, at a time of day.
    package init(
        world: SimulatedWorld,
        number: Int,
        settings: SimulatedServer.Settings,
        wallNanoseconds: Int64,
        wander: SimulatedClock.Wander? = nil
    ) {
        self.world = world
        self.number = number
        clock = SimulatedClock(reading: wallNanoseconds, wander: wander, at: world.now)
        server = SimulatedServer(seed: world.random.next(), settings: settings, interpreter: world.interpreter) { 0 }
        server.clock = { [unowned self] in clock.read(at: world.now) / 1_000 }
        server.publisher = { [unowned self] channel, message in publish(message, to: channel) }
    }

    // MARK: Failover

    /// An empty server with the settings and the clock of the primary.
    package func makeServer() -> SimulatedServer {
        let new: SimulatedServer = SimulatedServer(
            seed: world.random.next(),
            settings: server.settings,
            interpreter: world.interpreter,
            clock: server.clock
        )
        (new.publisher, new.journalMicroseconds) = (server.publisher, server.journalMicroseconds)
        // Before Redis 7, scripts are replicated; NOSCRIPT then does not reveal the new server.
        if world.happens(perMille: 700) { new.scripts = server.scripts }
        return new
    }

    /// Returns the index of the new primary.
    package func replacePrimary(with successor: SimulatedServer) -> Int {
        primaries.append(exchange(&server, with: successor))
        return primaries.count
    }

    func server(at index: Int) -> SimulatedServer { index < primaries.count ? primaries[index] : server }

    /// The server that executes the commands of a connection that was opened to the primary with this index.
    func server(connectedAt index: Int) -> SimulatedServer { server(at: max(index, oldestConnected)) }

    /// Where a cluster reports the primary with this index.
    func address(ofPrimary index: Int) -> String {
        let primary = server(at: index)
        return group?.address(of: primary) ?? "host:\((primaries + [server]).firstIndex { $0 === primary } ?? 0)"
    }

    /// Connections are not tracked by server, so those to the other primaries end too.
    func closeConnections(to restarted: SimulatedServer) {
        guard restarted === server || primaries.contains(where: { $0 === restarted }) else { return }
        (life, waiting, subscriptions) = (life + 1, [], [])
    }

    func resolvePrimary() -> Int {
        oldestAdvertised == primaries.count
            ? oldestAdvertised : Int(world.number(in: Int64(oldestAdvertised)...Int64(primaries.count)))
    }

    // MARK: Messages

    func add(_ subscription: SimulatedSubscription) {
        subscriptions.append(subscription)
    }

    func remove(_ subscription: SimulatedSubscription) {
        subscriptions.removeAll { $0 === subscription }
    }

    private func publish(_ message: String, to channel: String) -> Int64 {
        let subscribed = subscriptions.filter { $0.channel == channel }
        for subscription in subscribed { subscription.deliver(message) }
        return Int64(subscribed.count)
    }

    // MARK: Commands

    /// Does something on the server, now or as soon as it goes on; nothing if it is another server by then.
    func enter(_ life: Int, _ work: @escaping () -> Void) {
        guard life == self.life else { return }
        if isRunning { work() } else { waiting.append { [unowned self] in if life == self.life { work() } } }
    }

    func execute(_ command: SimulatedCommand, from process: Int, primary: Int) -> RESPValue {
        let primary: Int = max(primary, oldestConnected)
        let server: SimulatedServer = server(at: primary)
        let observer = server === self.server ? self.observer : nil
        if syncNanoseconds > 0, !command.command.isRoutine { syncEnd = world.now + syncNanoseconds }
        let parts = command.command.parts
        let formers = parts.map { observer?.keyBefore($0, on: self) }
        let reply = server.execute(command.command, wholeScript: command.isWhole, recordID: command.recordID)
        for (index, part) in parts.enumerated() {
            let answer = BatchReplies(reply, count: parts.count)[index]
            observer?.carriedOut(part, in: command.command, on: self, former: formers[index], reply: answer)
        }
        if world.log != nil, !command.command.isRoutine {
            world.tell(
                "node \(number)\(primaries.isEmpty ? "" : ".\(primary)") < process \(process): \(command.command.summary) > \(reply.summary)"
            )
        }
        return reply
    }

    // MARK: Faults

    /// Ends the server; every connection ends with it.
    package func kill() {
        isUp = false
        life += 1
        (waiting, blocked) = ([], [])
        subscriptions = []
    }

    /// Starts the server again.
    package func start(keeping memory: SimulatedServer.Memory) {
        guard !isUp else { return }
        let record: String? = server.record
        server.restart(keeping: memory)
        observer?.restarted(self, formerRecord: record)
        isUp = true
        isRunning = true
    }

    /// Stops the server, as after SIGSTOP.
    package func stop() {
        isRunning = false
    }

    /// Lets it go on with what it was sent meanwhile.
    package func goOn() {
        guard !isRunning else { return }
        isRunning = true
        let work = waiting
        waiting = []
        for work in work { work() }
    }
}

extension NodeCommand {
    /// The commands of a batch; any other command alone.
    package var parts: [NodeCommand] {
        switch self {
        case .acquireBatch(let batch): batch.commands.map(NodeCommand.acquire)
        case .releaseBatch(let batch): batch.commands.map(NodeCommand.release)
        default: [self]
        }
    }

    /// Whether it says nothing of locks.
    var isRoutine: Bool {
        if case .time = self { return true }
        if case .plain(let words) = self {
            return ["INFO", "CONFIG", "TIME", "SCRIPT", "PTTL", "PING", "SUBSCRIBE", "WAIT"].contains(words.first)
        }
        return false
    }

    /// Whether it asks only whether the server is there.
    var isHeartbeat: Bool {
        switch self {
        case .time: true
        case .plain(let words): words == ["PING"]
        default: false
        }
    }

    /// What it asks for, short.
    var summary: String {
        switch self {
        case .acquire(let command):
            "acquire \(command.keys.summary) for \(command.ttlMilliseconds) ms as \(command.ownerToken.shortText)"
        case .raise(let command):
            "raise \(command.keys.summary) to \(command.blockEnd) as \(command.ownerToken.shortText)"
        case .extend(let command):
            "extend \(command.keys.summary) for \(command.ttlMilliseconds) ms as \(command.ownerToken.shortText)"
        case .repair(let command):
            "repair \(command.keys.summary) for \(command.ttlMilliseconds) ms as \(command.ownerToken.shortText)"
        case .keep(let command):
            "keep \(command.keys.summary) for another \(command.ttlMilliseconds) ms as \(command.ownerToken.shortText)"
        case .release(let command): "release \(command.keys.summary) as \(command.ownerToken.shortText)"
        case .enqueue(let command): "wait in \(command.keys[.queue]) as \(command.member.text)"
        case .reserve(let command): "reserve \(command.keys.summary) for \(command.ttlMilliseconds) ms"
        case .leaveQueue(let command): "wait in \(command.keys[.queue]) no more as \(command.member.text)"
        case .read(let keys), .readOnly(let keys): "read \(keys.summary)"
        case .enrol(let command): "enrol \(command.textBeforeTime) \(command.textAfterTime)"
        case .replaceRecord: "replace the record"
        case .removeForeign(let keys): "remove what is no lock at \(keys.summary)"
        case .raiseBuckets(let command): "raise the buckets \(command.fields)"
        case .readBuckets: "read the buckets"
        case .dryRun: "rehearse"
        case .park(let command): "\(command.forcesWakeUp ? "unpark" : "park") at \(command.keys.summary)"
        case .acquireBatch, .releaseBatch: "together: " + parts.map(\.summary).joined(separator: ", ")
        case .time: "time"
        case .plain(let words): words.joined(separator: " ")
        }
    }
}

extension LockKeys {
    /// What is locked, short.
    fileprivate var summary: String {
        switch lock {
        case .exclusive, .several: (0..<lockCount).map { part($0)[.lock] }.joined(separator: " and ")
        case .shared: "a share of \(self[.lock])"
        case .slot(let name, let count, nil): "one of \(count) slots of \(name.text)"
        case .slot: self[.lock]
        }
    }
}

extension OwnerToken {
    /// Enough to tell owner tokens of one world apart.
    var shortText: Substring { secretText.prefix(6) }
}

extension RESPValue {
    /// What it says, short.
    var summary: String {
        switch self {
        case .simpleString(let text): text
        case .error(let text): "error: \(text.prefix(60))"
        case .integer(let number): "\(number)"
        case .bulkString(let bytes): String(decoding: bytes.prefix(100), as: UTF8.self)
        case .null: "nothing"
        case .array(let elements): "[\(elements.map(\.summary).joined(separator: ", "))]"
        }
    }
}
