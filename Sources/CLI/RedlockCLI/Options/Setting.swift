// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Redlock

/// One setting of the command: its key in the configuration file, its environment variable, and its syntax.
struct Setting: Sendable {
    typealias FieldPath<Value> = any WritableKeyPath<PartialSettings, Value?> & Sendable

    static let all: [Setting] = [
        Setting("redis", \.redis, variable: "REDLOCK_REDIS") { try $0.serverList() },
        text("password", \.password, variable: "REDLOCK_REDIS_PASSWORD"),
        text("password-file", \.passwordFile, variable: "REDLOCK_REDIS_PASSWORD_FILE"),
        text("tls-ca", \.authorityFile),
        text("tls-certificate", \.certificateFile),
        text("tls-key", \.keyFile),
        text("tls-key-passphrase", \.keyPassphrase, variable: "REDLOCK_TLS_KEY_PASSPHRASE"),
        text("tls-server-name", \.tlsServerName),
        text("tls-pin", \.pinnedCertificateFile),
        text("prefix", \.keyPrefix),
        text("label", \.label),
        text("note", \.note),
        text("store", \.store, variable: "REDLOCK_STORE"),
        text("ledger", \.ledger, variable: "REDLOCK_LEDGER"),
        text("scheduler", \.scheduler, variable: "REDLOCK_SCHEDULER"),
        text("sessions", \.sessions, variable: "REDLOCK_SESSIONS"),
        text("stock", \.stock, variable: "REDLOCK_STOCK"),
        text("pool-store", \.poolStore, variable: "REDLOCK_POOL_STORE"),
        text("pool", \.pool, variable: "REDLOCK_POOL"),
        text("sagas", \.sagas, variable: "REDLOCK_SAGAS"),
        duration("node-timeout", \.nodeTimeout),
        duration("connect-timeout", \.connectTimeout),
        duration("outage-tolerance", \.outageTolerance),
        duration("max-ttl", \.maximumTTL),
        duration("failover-bound", \.failoverBound),
        duration("ttl", \.ttl),
        duration("wait", \.wait),
        duration("kill-after", \.killAfter),
        duration("max-hold", \.maximumHold),
        duration("min-hold", \.minimumHold),
        Setting("compatible", \.isCompatible) { try $0.flag() },
        Setting("trust-uptime", \.trustsUptime) { try $0.flag() },
        Setting("assume-no-eviction", \.assumesNoEviction) { try $0.flag() },
        Setting("best-effort", \.isBestEffort) { try $0.flag() },
        Setting("acknowledged-votes", \.acknowledgesVotes) { try $0.flag() ? true : nil },
        Setting("quorum", \.quorum) { try quorumOption($0.scalar()) },
        Setting("drift", \.drift) { try DriftArgument.parse($0.scalar()) },
        Setting("conflict-exit-code", \.conflictExitCode) { try exitCodeOption($0.scalar()) },
        Setting("record", \.recordedGrants) { try recordOption($0.scalar()) },
        Setting("signal", \.signal) { try SignalName(parsing: $0.scalar()) },
    ]

    let key: String
    let variable: String?
    /// Parses a value, and stores it.
    let assign: @Sendable (SettingValue, inout PartialSettings) throws -> Void
    /// Copies this setting from the first argument to the second, unless the second already has a value.
    let inherit: @Sendable (PartialSettings, inout PartialSettings) -> Void

    private init<Value>(
        _ key: String,
        _ field: FieldPath<Value>,
        variable: String? = nil,
        parse: @escaping @Sendable (SettingValue) throws -> Value?
    ) {
        self.key = key
        self.variable = variable
        assign = { $1[keyPath: field] = try parse($0) }
        inherit = { $1[keyPath: field] = $1[keyPath: field] ?? $0[keyPath: field] }
    }

    private static func text(_ key: String, _ field: FieldPath<String>, variable: String? = nil) -> Setting {
        Setting(key, field, variable: variable) { try $0.text() }
    }

    private static func duration(_ key: String, _ field: FieldPath<Duration>) -> Setting {
        Setting(key, field) { try DurationArgument.parse($0.scalar()) }
    }
}
