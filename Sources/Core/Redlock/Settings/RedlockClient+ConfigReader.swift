// SPDX-License-Identifier: Apache-2.0

#if ConfigurationSupport
    public import Configuration
    public import Logging
    import RedisTransport

    extension RedlockClient {
        /// Creates a client from settings that have the names and the syntax of the command's configuration file.
        ///
        /// ```swift
        /// let config = ConfigReader(provider: EnvironmentVariablesProvider()).scoped(to: "redlock")
        /// let redlock = try RedlockClient(config: config)  // REDLOCK_REDIS, REDLOCK_REDIS_PASSWORD, …
        /// ```
        ///
        /// The keys are `redis`, which is required; `password` or `redis.password`; `password-file` or
        /// `redis.password-file`; `tls-ca`, `tls-certificate`, `tls-key`, `tls-key-passphrase`, `tls-server-name` and
        /// `tls-pin`; `prefix`, `label`, `node-timeout`, `connect-timeout`, `outage-tolerance`, `max-ttl`,
        /// `failover-bound`, `drift`, `quorum`, `trust-uptime`, `assume-no-eviction`, `best-effort` and
        /// `acknowledged-votes`.
        ///
        /// - Throws: ``RedlockError`` with `invalidConfiguration`, which names the key.
        public convenience init(config: ConfigReader, logger: Logger? = nil) throws(RedlockError) {
            let endpoints: [RedisEndpoint]
            var configuration: RedlockConfiguration
            do {
                let settings: ReaderSettings = try ReaderSettings(config)
                endpoints = try settings.endpoints(origin: "the setting redis: ")
                configuration = settings.clientConfiguration
            } catch {
                throw RedlockError(.invalidConfiguration, "\(error)")
            }
            if let label = config.text("label") { configuration.label = label }
            try self.init(endpoints: endpoints, configuration: configuration, logger: logger)
        }

        /// Creates a client as ``init(config:logger:)`` does, and waits as
        /// ``setUp(nodes:configuration:logger:)-(String,_,_)`` does.
        public static func setUp(config: ConfigReader, logger: Logger = Logger(label: "redlock")) async throws
            -> RedlockClient
        {
            try await RedlockClient(config: config, logger: logger).waitingForQuorum()
        }
    }

    private struct ReaderSettings: ConnectionSettings {
        let redis: [String]?
        let password: String?
        let passwordFile: String?
        let authorityFile: String?
        let certificateFile: String?
        let keyFile: String?
        let keyPassphrase: String?
        let tlsServerName: String?
        let pinnedCertificateFile: String?
        let keyPrefix: String?
        let nodeTimeout: Duration?
        let connectTimeout: Duration?
        let outageTolerance: Duration?
        let maximumTTL: Duration?
        let failoverBound: Duration?
        let drift: DriftProfile?
        let quorum: Int?
        let trustsUptime: Bool?
        let assumesNoEviction: Bool?
        let isBestEffort: Bool?
        let acknowledgesVotes: Bool?

        init(_ config: ConfigReader) throws {
            let urls: [String]? =
                config.text("redis", isSecret: true).map(ServerList.urls(in:))
                ?? config.stringArray(forKey: "redis", isSecret: true).map(ServerList.urls(inEach:))
            guard let urls else {
                throw UsageError("no server is configured: set redis, as REDLOCK_REDIS does in the scope redlock")
            }
            try ServerList.check(urls, origin: "the setting redis")
            guard try config.value("compatible", Self.flag) != true else {
                throw UsageError("the setting compatible needs a CompatibleRedlockClient")
            }
            redis = urls
            password = config.text("redis.password", isSecret: true) ?? config.text("password", isSecret: true)
            passwordFile = password != nil ? nil : config.text("redis.password-file") ?? config.text("password-file")
            keyPassphrase = config.text("tls-key-passphrase", isSecret: true)
            authorityFile = config.text("tls-ca")
            certificateFile = config.text("tls-certificate")
            keyFile = config.text("tls-key")
            tlsServerName = config.text("tls-server-name")
            pinnedCertificateFile = config.text("tls-pin")
            keyPrefix = config.text("prefix")
            nodeTimeout = try config.value("node-timeout", DurationArgument.parse)
            connectTimeout = try config.value("connect-timeout", DurationArgument.parse)
            outageTolerance = try config.value("outage-tolerance", DurationArgument.parse)
            maximumTTL = try config.value("max-ttl", DurationArgument.parse)
            failoverBound = try config.value("failover-bound", DurationArgument.parse)
            drift = try config.value("drift", DriftArgument.parse)
            quorum = try config.value("quorum", Self.number)
            trustsUptime = try config.value("trust-uptime", Self.flag)
            assumesNoEviction = try config.value("assume-no-eviction", Self.flag)
            isBestEffort = try config.value("best-effort", Self.flag)
            acknowledgesVotes = try config.value("acknowledged-votes", Self.flag) == true ? true : nil
        }

        private static func flag(_ text: String) throws -> Bool {
            switch text.lowercased() {
            case "true", "yes", "1": true
            case "false", "no", "0": false
            default: throw UsageError("must be true or false")
            }
        }

        private static func number(_ text: String) throws -> Int {
            guard let number = Int(text) else { throw UsageError("must be a whole number") }
            return number
        }
    }

    extension ConfigReader {
        /// Returns a scalar of any type as text, because a reader would treat a value of another type as unset.
        fileprivate func text(_ name: String, isSecret: Bool = false) -> String? {
            let key: ConfigKey = ConfigKey(name)
            if let text = string(forKey: key, isSecret: isSecret) { return text.isEmpty ? nil : text }
            if let number = double(forKey: key, isSecret: isSecret) {
                return Int(exactly: number).map { "\($0)" } ?? "\(number)"
            }
            return int(forKey: key, isSecret: isSecret).map { "\($0)" } ?? bool(forKey: key).map { "\($0)" }
        }

        fileprivate func value<Value>(_ name: String, _ parse: (String) throws -> Value) throws -> Value? {
            do { return try text(name).map(parse) } catch { throw UsageError("the setting \(name): \(error)") }
        }
    }
#endif
