// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import RedisTransport
import Redlock

/// The servers and prefix of a job's lock, which the job's own `redlock` calls inherit through the environment.
///
/// It has no secret. An inner call reads those from the configuration file, if there is one.
struct JobConnection: Codable {
    private typealias Field<Value> = any WritableKeyPath<PartialSettings, Value?> & Sendable

    static let variable: String = "REDLOCK_JOB_CONNECTION"

    private static let textFields: [String: Field<String>] = [
        "prefix": \.keyPrefix, "tls-server-name": \.tlsServerName,
    ]
    private static let pathFields: [String: Field<String>] = [
        "password-file": \.passwordFile, "tls-ca": \.authorityFile, "tls-certificate": \.certificateFile,
        "tls-key": \.keyFile, "tls-pin": \.pinnedCertificateFile,
    ]
    private static let durationFields: [String: Field<Duration>] = [
        "node-timeout": \.nodeTimeout, "connect-timeout": \.connectTimeout, "max-ttl": \.maximumTTL,
        "failover-bound": \.failoverBound,
    ]
    private static let flagFields: [String: Field<Bool>] = [
        "trust-uptime": \.trustsUptime, "assume-no-eviction": \.assumesNoEviction, "best-effort": \.isBestEffort,
        "acknowledged-votes": \.acknowledgesVotes,
    ]

    private let servers: [String]
    private let texts: [String: String]
    private let durations: [String: Duration]
    private let flags: [String: Bool]
    private let quorum: Int?
    /// The configuration file of the outer call.
    private let file: String?
    /// The value of `REDLOCK_CONFIG` that the job has inherited, as opposed to its own.
    private let inheritedFile: String?

    // MARK: The outer call

    /// Sets the variables of all jobs, and replaces an inherited list of other servers.
    static func export(_ settings: Settings, environment: [String: String]) async throws {
        guard !settings.endpoints.isEmpty else { return }
        var values: PartialSettings = settings.values
        values.keyPrefix = values.isCompatible == true ? nil : settings.configuration.keyPrefix
        let servers: [String] = (values.redis ?? []).compactMap { url in
            RedisURLText(url).hasPassword ? RedisURLText(url).withoutUserInformation : url
        }
        if let list = environment["REDLOCK_REDIS"], !ServerList.areSame(ServerList.urls(in: list), servers) {
            ChildEnvironment.override("REDLOCK_REDIS", with: servers.joined(separator: ","))
        }
        let paths: [String: String] = pathFields.compactMapValues { values[keyPath: $0].map(absolute) }
        let connection: JobConnection = JobConnection(
            servers: servers,
            texts: textFields.compactMapValues { values[keyPath: $0] }.merging(paths) { $1 },
            durations: durationFields.compactMapValues { values[keyPath: $0] },
            flags: flagFields.compactMapValues { values[keyPath: $0] },
            quorum: values.quorum,
            file: settings.credentialsFile.map(absolute),
            inheritedFile: environment["REDLOCK_CONFIG"]
        )
        ChildEnvironment.override(variable, with: String(decoding: try JSONEncoder().encode(connection), as: UTF8.self))
    }

    private static func absolute(_ path: String) -> String {
        path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
    }

    // MARK: An inner call

    /// Returns the connection of the enclosing job, or nil outside a job.
    static func read(from environment: [String: String]) throws -> JobConnection? {
        guard let text = environment[variable], !text.isEmpty else { return nil }
        guard let connection = try? JSONDecoder().decode(JobConnection.self, from: Data(text.utf8)) else {
            throw UsageError("\(variable) is malformed; redlock sets it for its jobs, so unset it")
        }
        return connection
    }

    /// Whether a value of `REDLOCK_CONFIG` comes from outside the job.
    func isInherited(file path: String?) -> Bool { path == inheritedFile }

    /// Whether a file describes servers other than the job's.
    func isOtherSet(in settings: PartialSettings) -> Bool {
        settings.redis.map { !ServerList.areSame($0, servers) } == true
    }

    /// Returns the job's settings and the file that has their secrets, or nil if the call names other servers.
    ///
    /// - Parameter own: the options and the environment of the inner call, and the file that it names.
    func inheritance(for own: PartialSettings) async -> (settings: PartialSettings, file: String?)? {
        guard own.redis.map({ ServerList.areSame($0, servers) }) != false else { return nil }
        var settings: PartialSettings = PartialSettings(redis: servers, quorum: quorum)
        for (key, field) in Self.textFields.merging(Self.pathFields, uniquingKeysWith: { $1 }) {
            settings[keyPath: field] = texts[key]
        }
        for (key, field) in Self.durationFields { settings[keyPath: field] = durations[key] }
        for (key, field) in Self.flagFields { settings[keyPath: field] = flags[key] }
        if own.isCompatible == true {
            settings.keyPrefix = nil
            settings.acknowledgesVotes = nil
        }
        // The job may run as a user that cannot read the file, and have a password of its own.
        if let file, let stored = try? await ConfigurationFile.load(path: file).settings {
            if let urls = stored.redis, ServerList.areSame(urls, servers) { settings.redis = urls }
            settings.password = own.password ?? stored.password
            settings.keyPassphrase = own.keyPassphrase ?? stored.keyPassphrase
        }
        if own.redis?.contains(where: { RedisURLText($0).userInformation != nil }) == true {
            settings.redis = own.redis
        }
        return (settings, file)
    }
}
