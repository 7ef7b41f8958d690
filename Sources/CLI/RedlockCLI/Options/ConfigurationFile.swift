// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import FencedStorage
import Foundation
import RedisTransport
import Redlock

/// The JSON file of `--config`.
///
/// Its keys are the long options, `password` and `tls-key-passphrase`; any other key is refused, because a misspelt option that is silently
/// ignored is found too late.
struct ConfigurationFile: Sendable {
    let settings: PartialSettings
    let warnings: [String]
    private let source: JSONSource

    private static let redis = "redis"
    private static let password = "password"
    private static let conflictExitCode = "conflict-exit-code"
    private static let compatible = "compatible"
    // Computed, as key paths cannot be shared between threads.
    private static var durations: [String: WritableKeyPath<PartialSettings, Duration?>] {
        [
            "ttl": \.ttl, "wait": \.wait, "kill-after": \.killAfter, "max-hold": \.maximumHold,
            "min-hold": \.minimumHold, "node-timeout": \.nodeTimeout, "max-ttl": \.maximumTTL,
            "connect-timeout": \.connectTimeout, "failover-bound": \.failoverBound,
            "outage-tolerance": \.outageTolerance,
        ]
    }
    private static var texts: [String: WritableKeyPath<PartialSettings, String?>] {
        [
            "label": \.label, "note": \.note, "prefix": \.keyPrefix,
            "tls-ca": \.authorityFile, "tls-certificate": \.certificateFile, "tls-key": \.keyFile,
            "tls-key-passphrase": \.keyPassphrase, "ledger": \.ledger, "sessions": \.sessions, "scheduler": \.scheduler,
            "stock": \.stock, "pool-store": \.poolStore, "pool": \.pool, "sagas": \.sagas,
            "password-file": \.passwordFile, "tls-server-name": \.tlsServerName, "tls-pin": \.pinnedCertificateFile,
        ]
    }

    /// Every key that a file may have.
    static let keys =
        [
            redis, password, compatible, "quorum", "drift", conflictExitCode, "signal", "record", "trust-uptime",
            "assume-no-eviction", "acknowledged-votes",
        ] + durations.keys.sorted()
        + texts.keys.sorted()

    /// - Throws: `UsageError` that names the file, and the key where there is one; never a value, which may be secret.
    static func load(path: String) async throws -> ConfigurationFile {
        guard !path.isEmpty else { throw UsageError("--config is empty; name a file") }
        // Such a value may contain a password, so it must not appear in the error.
        guard access(path, F_OK) == 0 || !path.contains("\"" as Character) && path.firstRange(of: "://") == nil else {
            throw UsageError("--config and REDLOCK_CONFIG take the path of a file, not JSON or a URL")
        }
        let data = try contents(path: path)
        keepFromCommand(path)
        let source = JSONSource(path: path, data: data)
        let object = try topLevelObject(in: source)
        let unknown = object.keys.filter { !keys.contains($0) }.sorted()
        guard unknown.isEmpty else {
            throw UsageError(
                "\(source.location(ofKey: unknown[0])): unknown key \"\(unknown[0])\"; valid keys are \(keys.sorted().joined(separator: ", "))"
            )
        }
        var settings = PartialSettings()
        let reader = Reader(source: source, values: object)
        settings.redis = try reader.urls(redis)
        settings.password = try reader.text(password)
        settings.isCompatible = try reader.boolean(compatible)
        settings.trustsUptime = try reader.boolean("trust-uptime")
        settings.assumesNoEviction = try reader.boolean("assume-no-eviction")
        // False would make every update switch them off.
        if try reader.boolean("acknowledged-votes") == true { settings.acknowledgesVotes = true }
        settings.quorum = try reader.value("quorum") { try quorumOption($0) }
        settings.drift = try reader.value("drift") { try DriftArgument.parse($0) }
        settings.conflictExitCode = try reader.value(conflictExitCode) { try exitCodeOption($0) }
        settings.recordedGrants = try reader.value("record") { try recordOption($0) }
        settings.signal = try reader.value("signal") { try SignalName(parsing: $0) }
        for (key, destination) in durations {
            settings[keyPath: destination] = try reader.value(key) { try DurationArgument.parse($0) }
        }
        for (key, destination) in texts { settings[keyPath: destination] = try reader.text(key) }
        return ConfigurationFile(
            settings: settings,
            warnings: warnings(path: path, settings: settings),
            source: source
        )
    }

    /// The file and line that list the servers.
    var serversLocation: String? { settings.redis == nil ? nil : source.location(ofKey: Self.redis) }

    /// The file and line of a client setting without which the problem is another, or gone.
    func location(ofSettingCausing problem: (PartialSettings) -> String?) -> String? {
        guard let original = problem(settings) else { return nil }
        func isCause<Value>(_ path: WritableKeyPath<PartialSettings, Value?>) -> Bool {
            var rest: PartialSettings = settings
            rest[keyPath: path] = nil
            return problem(rest) != original
        }
        let others: [(String, Bool)] = [
            ("quorum", isCause(\.quorum)), ("drift", isCause(\.drift)), ("prefix", isCause(\.keyPrefix)),
        ]
        let keys: [String] = Self.durations.filter { isCause($1) }.keys.sorted() + others.filter(\.1).map(\.0)
        return keys.first.map(source.location(ofKey:))
    }

    private static func contents(path: String) throws -> Data {
        let contents: [UInt8]
        do throws(SettingsFile.Failure) {
            contents = try TextDecoder.utf8(SettingsFile.contents(path: path))
        } catch {
            throw UsageError("\(path): the configuration file cannot be read: \(error)")
        }
        guard contents.contains(where: { ![0x20, 0x09, 0x0A, 0x0D].contains($0) }) else {
            throw UsageError("\(path): the configuration file is empty; it must hold one JSON object")
        }
        return Data(contents)
    }

    /// A file that came as a descriptor (`--config /dev/fd/3`, `--config <(…)`) may hold passwords and is meant for us: the
    /// command, which inherits every other descriptor, does not find it.
    private static func keepFromCommand(_ path: String) {
        for folder in ["/dev/fd/", "/proc/self/fd/"] where path.hasPrefix(folder) {
            guard let descriptor = Int32(path.dropFirst(folder.count)), descriptor > STDERR_FILENO else { continue }
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        }
    }

    private static func topLevelObject(in source: JSONSource) throws -> [String: JSONValue] {
        guard let value = try? JSONDecoder().decode(JSONValue.self, from: source.data) else {
            throw UsageError("\(source.syntaxErrorLocation): the configuration file is not valid JSON")
        }
        guard case .object(let object) = value else {
            throw UsageError("\(source.path): the configuration file must hold one JSON object")
        }
        return object
    }

    private static func warnings(path: String, settings: PartialSettings) -> [String] {
        let holdsSecret =
            settings.password != nil || settings.keyPassphrase != nil
            || (settings.redis ?? []).contains { RedisURLText($0).hasPassword }
            || [settings.ledger, settings.sessions, settings.stock, settings.poolStore, settings.sagas]
                .contains { $0.map(StoreAddress.hasPassword) == true }
        var information = stat()
        guard holdsSecret, stat(path, &information) == 0, information.st_mode & 0o044 != 0 else { return [] }
        return ["\(path) holds a password and others may read it; run `chmod 600 \(path)`"]
    }
}

/// Reads values whose presence is known, so that a value of the wrong kind is told apart from an absent one.
private struct Reader {
    let source: JSONSource
    let values: [String: JSONValue]

    func text(_ key: String) throws -> String? {
        guard let value = values[key] else { return nil }
        guard let text = value.string else {
            throw UsageError("\(source.location(ofKey: key)): \"\(key)\" must be a string")
        }
        return text
    }

    func boolean(_ key: String) throws -> Bool? {
        guard let value = values[key] else { return nil }
        guard case .boolean(let isSet) = value else {
            throw UsageError("\(source.location(ofKey: key)): \"\(key)\" must be true or false")
        }
        return isSet
    }

    /// A value that people write as a string or as a number (`"ttl": 10`).
    func value<Value>(_ key: String, _ parse: (String) throws -> Value) throws -> Value? {
        guard let value = values[key] else { return nil }
        let text: String? =
            switch value {
            case .integer(let number): String(number)
            case .number(let number): String(number)
            default: value.string
            }
        guard let text else {
            throw UsageError("\(source.location(ofKey: key)): \"\(key)\" must be a string or a number")
        }
        do {
            return try parse(text)
        } catch {
            throw UsageError("\(source.location(ofKey: key)): \(key): \(error)")
        }
    }

    func urls(_ key: String) throws -> [String]? {
        guard let value = values[key] else { return nil }
        let urls: [String]? = value.strings.map(ServerList.urls(inEach:)) ?? value.string.map(ServerList.urls)
        guard let urls, !urls.isEmpty else {
            throw UsageError(
                "\(source.location(ofKey: key)): \"\(key)\" must be a list of URLs, or one string with commas"
            )
        }
        return urls
    }
}

/// Any JSON.
enum JSONValue: Decodable {
    case null
    case boolean(Bool)
    case integer(Int)
    case number(Double)
    case string(String)
    case array([JSONValue])
    case object([String: JSONValue])

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let value = try? container.decode(Bool.self) {
            self = .boolean(value)
        } else if let value = try? container.decode(Int.self) {
            self = .integer(value)
        } else if let value = try? container.decode(Double.self) {
            self = .number(value)
        } else if let value = try? container.decode(String.self) {
            self = .string(value)
        } else if let values = try? container.decode([JSONValue].self) {
            self = .array(values)
        } else {
            self = .object(try container.decode([String: JSONValue].self))
        }
    }

    var string: String? { if case .string(let text) = self { text } else { nil } }

    var strings: [String]? {
        guard case .array(let values) = self, values.allSatisfy({ $0.string != nil }) else { return nil }
        return values.compactMap(\.string)
    }
}
