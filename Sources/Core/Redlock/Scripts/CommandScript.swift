// SPDX-License-Identifier: Apache-2.0

import Hiredis
internal import Synchronization

/// A script that carries out one type of command.
///
/// Its parameters name the values for Lua, and encode them from the command.
///
///     CommandScript<Extend>(
///         keys: [.key(.lock)],
///         arguments: [.ownerToken, .number("ttl") { $0.ttlMilliseconds }],
///         body: "if redis.call('GET', lock) == ownerToken then redis.call('PEXPIRE', lock, ttl) end"
///     )
///
/// The text begins with a local variable for each parameter, so that no body counts places in `KEYS` or `ARGV`. With
/// `.eachLock` among the keys, the line `for each lock do` begins a loop in which these keys have their names, and
/// `number` counts the locks from 1.
///
/// A node needs a third of the time of a call for each argument, and more to declare a function. So what is always the
/// same stands in the body, what is seldom needed shares one argument, and functions are declared where they are called.
package final class CommandScript<Command>: Sendable {
    private final class Assembled: Sendable {
        let script: Script
        init(_ script: Script) { self.script = script }
    }

    private let body: @Sendable () -> String
    private let assembled: AtomicLazyReference<Assembled> = AtomicLazyReference()
    private let keys: [ScriptParameter<Command>]
    private let arguments: [ScriptParameter<Command>]

    init(
        keys: [ScriptParameter<Command>],
        arguments: [ScriptParameter<Command>] = [],
        body: @escaping @autoclosure @Sendable () -> String
    ) {
        precondition(
            (keys.dropLast() + arguments.dropLast()).allSatisfy { $0.count == nil },
            "only the last key may be repeated, and only the last argument may be left out"
        )
        self.keys = keys
        self.arguments = arguments
        self.body = body
    }

    /// Assembled and hashed on first use.
    package var script: Script { (assembled.load() ?? assembled.storeIfNil(Assembled(assemble()))).script }

    private func assemble() -> Script {
        let locals: [String] = Self.locals(keys, in: "KEYS") + Self.locals(arguments, in: "ARGV")
        let lines: [String] = Array(body().utf8).split(separator: UInt8(ascii: "\n")).map { bytes in
            let line: String = String(decoding: bytes, as: UTF8.self)
            return line.hasSuffix("for each lock do") ? Self.loop(keys, arguments) : line
        }
        return Script(text: (locals + lines).joined(separator: "\n"))
    }

    /// Encodes a call: by the digest, or with the whole text for a node that does not have the script.
    func encode(_ command: Command, isWhole: Bool, isReadOnly: Bool = false, into encoder: inout CommandEncoder) {
        encoder.append(isReadOnly ? (isWhole ? "EVAL_RO" : "EVALSHA_RO") : isWhole ? "EVAL" : "EVALSHA")
        encoder.append(isWhole ? script.text : script.digest)
        encoder.append(Int64(keys.count - 1 + (keys.last?.count?(command) ?? 1)))
        for key in keys { key.encode(command, &encoder) }
        for argument in arguments where argument.count?(command) != 0 { argument.encode(command, &encoder) }
    }

    private static func locals(_ parameters: [ScriptParameter<Command>], in table: String) -> [String] {
        parameters.enumerated().compactMap { index, parameter in
            switch parameter.binding {
            case .one(let name): "local \(name) = \(table)[\(index + 1)]"
            case .optional(let name, let usual): "local \(name) = \(table)[\(index + 1)] or '\(usual)'"
            case .eachLock: nil
            }
        }
    }

    private static func loop(_ keys: [ScriptParameter<Command>], _ arguments: [ScriptParameter<Command>]) -> String {
        guard case .eachLock(let names) = keys.last?.binding else {
            preconditionFailure("a loop over locks needs .eachLock as the last of the keys")
        }
        let head = "for number = 1, (#KEYS - \(keys.count - 1)) / \(names.count) do"
        return [head, localsInLoop(keys, in: "KEYS"), localsInLoop(arguments, in: "ARGV")].compactMap(\.self).joined(
            separator: " "
        )
    }

    private static func localsInLoop(_ parameters: [ScriptParameter<Command>], in table: String) -> String? {
        guard case .eachLock(let names) = parameters.last?.binding else { return nil }
        let values = names.indices.map { "\(table)[\(names.count) * number + \(parameters.count + $0 - names.count)]" }
        return "local \(names.joined(separator: ", ")) = \(values.joined(separator: ", "))"
    }
}

/// A key or an argument of a script: its name in Lua, and how a command gives its value.
struct ScriptParameter<Command>: Sendable {
    enum Binding {
        case one(String)
        /// Left out when it has its default.
        case optional(String, default: String)
        /// These values, for each lock of the command.
        case eachLock([String])
    }

    let binding: Binding
    /// How many values a command has for it; nil if it is always one.
    var count: (@Sendable (Command) -> Int)?
    let encode: @Sendable (Command, inout CommandEncoder) -> Void

    /// A value that writes itself, as one argument.
    static func encoded(_ name: String, _ encode: @escaping @Sendable (Command, inout CommandEncoder) -> Void) -> Self {
        Self(binding: .one(name), encode: encode)
    }

    static func text(_ name: String, _ value: @escaping @Sendable (Command) -> String) -> Self {
        encoded(name) { $1.append(value($0)) }
    }

    /// Lua gets its digits, as a text.
    static func number(_ name: String, _ value: @escaping @Sendable (Command) -> Int64) -> Self {
        encoded(name) { $1.append(value($0)) }
    }

    /// Lua gets '1' or '0'.
    static func flag(_ name: String, _ value: @escaping @Sendable (Command) -> Bool) -> Self {
        number(name) { value($0) ? 1 : 0 }
    }
}

extension ScriptParameter where Command: LockCommand {
    /// A key of the lock, under the name of its role.
    static func key(_ role: LockKeys.Role) -> Self {
        encoded(role.rawValue) { $0.keys.append(role, to: &$1) }
    }

    /// These keys, for each lock of the command.
    static func eachLock(_ roles: LockKeys.Role...) -> Self {
        Self(binding: .eachLock(roles.map(\.rawValue)), count: { roles.count * $0.keys.lockCount }) {
            command,
            encoder in
            for index in 0..<command.keys.lockCount {
                let keys = command.keys.part(index)
                for role in roles { keys.append(role, to: &encoder) }
            }
        }
    }

    /// The key of the node's own record.
    static var record: Self { encoded("record") { $1.append($0.keys.profile.keyPrefix, LockKeys.recordInfix, "") } }

    /// The keys of the queue of the lock.
    static var queueKeys: [Self] { [key(.queue), key(.queueExpiry), key(.turn)] }

    /// What the channels begin with on which clients are woken.
    static var channels: Self {
        encoded("channels") { $1.append($0.keys.profile.keyPrefix, QueueMember.channelInfix, "") }
    }
}

extension ScriptParameter where Command: OwnerCommand {
    static var ownerToken: Self { encoded("ownerToken") { $1.append($0.ownerToken.secretText) } }
}
