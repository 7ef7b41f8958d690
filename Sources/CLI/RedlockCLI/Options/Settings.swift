// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import RedisTransport
import Redlock

/// The resolved settings of a command.
///
/// The order of precedence is options, the `--config` file, the enclosing job's connection, the environment, the
/// `REDLOCK_CONFIG` file, and defaults.
struct Settings: Sendable {
    /// The merged values of all sources.
    let values: PartialSettings
    var endpoints: [RedisEndpoint]
    /// The warnings to report before the command starts its work.
    let warnings: [String]
    /// The configuration file to name if the client rejects its configuration; nil if the options could be the cause.
    var invalidSettingLocation: String?
    /// The configuration file from which a job's own calls can read the secrets.
    var credentialsFile: String?

    /// Loads the configuration file, if any, and merges it with the options and the environment.
    ///
    /// - Throws: `UsageError` for invalid settings. No error shows a password.
    static func resolve(
        options: PartialSettings,
        configurationPath: String?,
        environment: [String: String]
    ) async throws -> Settings {
        var isFileNamed: Bool = configurationPath != nil
        let configurationPath: String? =
            configurationPath ?? environment["REDLOCK_CONFIG"].flatMap { $0.isEmpty ? nil : $0 }
        // Reading a file takes longer than the rest of startup, so it is skipped unless one is configured.
        var file: ConfigurationFile? =
            if let configurationPath { try await ConfigurationFile.load(path: configurationPath) } else { nil }
        var variables: PartialSettings = PartialSettings(environment: environment)
        var credentialsFile: String? = configurationPath
        if let job = try JobConnection.read(from: environment) {
            isFileNamed = isFileNamed || !job.isInherited(file: configurationPath)
            let namedFile: PartialSettings = (isFileNamed ? file?.settings : nil) ?? PartialSettings()
            // A file that names servers describes their set completely.
            if namedFile.redis == nil, let inherited = await job.inheritance(for: options.or(namedFile).or(variables)) {
                variables = inherited.settings.or(variables)
                // The passwords and limits of other servers must not fill the gaps.
                if let settings = file?.settings, job.isOtherSet(in: settings) { file = nil }
                credentialsFile = inherited.file ?? (file == nil ? nil : credentialsFile)
            }
        }
        var settings: Settings = try resolve(
            options: options,
            environment: variables,
            file: file?.settings ?? PartialSettings(),
            isFileNamed: isFileNamed,
            warnings: file?.warnings ?? [],
            serversInFile: file?.settings.redis == nil ? nil : configurationPath
        )
        if file != nil, (try? options.configuration.validate(settings.endpoints)) != nil {
            settings.invalidSettingLocation = configurationPath
        }
        settings.credentialsFile = credentialsFile.flatMap {
            SettingsFile.isRegular($0) && !$0.hasPrefix("/dev/") && !$0.hasPrefix("/proc/") ? $0 : nil
        }
        try await settings.checkPasswordFiles()
        if let configurationPath, let password = file?.settings.password,
            settings.values.password == password
        {
            settings.trackPasswordChanges(password, in: configurationPath)
        }
        return settings
    }

    /// - Parameter isFileNamed: whether the file comes from `--config`, as opposed to `REDLOCK_CONFIG`.
    static func resolve(
        options: PartialSettings,
        environment: PartialSettings,
        file: PartialSettings,
        isFileNamed: Bool = false,
        warnings: [String] = [],
        serversInFile: String? = nil
    ) throws -> Settings {
        if let urls = options.redis { try ServerList.check(urls, origin: "--redis") }
        for url in options.redis ?? [] where RedisURLText(url).hasPassword {
            throw UsageError(
                """
                --redis \(RedisURLText(url).redacted): every user of this machine can see a password on the \
                command line; put it into REDLOCK_REDIS_PASSWORD, the URL into REDLOCK_REDIS, or either into --config
                """
            )
        }
        let values: PartialSettings = options.or(isFileNamed ? file.or(environment) : environment.or(file))
        let usesFile: Bool = options.redis == nil && file.redis != nil && (isFileNamed || environment.redis == nil)
        let origin: String = usesFile ? serversInFile.map { "\($0): " } ?? "" : ""
        if options.redis == nil, let urls = values.redis {
            try ServerList.check(
                urls,
                origin: usesFile ? "\(origin)\"redis\" in the configuration file" : "REDLOCK_REDIS"
            )
            guard ServerList.areSame(urls, file.redis ?? urls) else {
                throw UsageError(
                    "REDLOCK_REDIS and the file of REDLOCK_CONFIG name different servers; unset one of them, or choose "
                        + "with --config or --redis"
                )
            }
        }
        if values.label?.isEmpty == true { throw UsageError("the label is empty; leave it out for user@host:pid") }
        if values.note?.isEmpty == true { throw UsageError("the note is empty; leave it out for none") }
        if values.isCompatible == true, values.keyPrefix != nil {
            throw UsageError(
                "--compatible and --prefix are mutually exclusive: a key of that profile is exactly the name"
            )
        }
        if values.isCompatible == true, values.acknowledgesVotes == true {
            throw UsageError(
                "--compatible and --acknowledged-votes are mutually exclusive: that profile checks no server"
            )
        }
        return Settings(
            values: values,
            endpoints: try values.endpoints(origin: origin),
            warnings: warnings
        )
    }
}
