// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Redlock

/// Settings of one origin (options, environment or file); nil where it says nothing.
struct PartialSettings: Equatable, Sendable {
    var redis: [String]?
    var password: String?
    var ttl: Duration?
    var wait: Duration?
    var conflictExitCode: Int32?
    var signal: SignalName?
    var killAfter: Duration?
    var maximumHold: Duration?
    var minimumHold: Duration?
    var recordedGrants: Int?
    var label: String?
    var note: String?
    var nodeTimeout: Duration?
    var connectTimeout: Duration?
    var outageTolerance: Duration?
    var maximumTTL: Duration?
    var authorityFile: String?
    var certificateFile: String?
    var keyFile: String?
    var keyPassphrase: String?
    var isCompatible: Bool?
    var quorum: Int?
    var drift: DriftProfile?
    var trustsUptime: Bool?
    var assumesNoEviction: Bool?
    var keyPrefix: String?
    var failoverBound: Duration?
    var acknowledgesVotes: Bool?
    var passwordFile: String?
    var tlsServerName: String?
    var pinnedCertificateFile: String?
    var ledger: String?
    var scheduler: String?
    var sessions: String?
    var stock: String?
    var poolStore: String?
    var pool: String?
    var sagas: String?

    /// These settings, with those of a weaker origin where these say nothing.
    func or(_ weaker: PartialSettings) -> PartialSettings {
        PartialSettings(
            redis: redis ?? weaker.redis,
            password: password ?? weaker.password,
            ttl: ttl ?? weaker.ttl,
            wait: wait ?? weaker.wait,
            conflictExitCode: conflictExitCode ?? weaker.conflictExitCode,
            signal: signal ?? weaker.signal,
            killAfter: killAfter ?? weaker.killAfter,
            maximumHold: maximumHold ?? weaker.maximumHold,
            minimumHold: minimumHold ?? weaker.minimumHold,
            recordedGrants: recordedGrants ?? weaker.recordedGrants,
            label: label ?? weaker.label,
            note: note ?? weaker.note,
            nodeTimeout: nodeTimeout ?? weaker.nodeTimeout,
            connectTimeout: connectTimeout ?? weaker.connectTimeout,
            outageTolerance: outageTolerance ?? weaker.outageTolerance,
            maximumTTL: maximumTTL ?? weaker.maximumTTL,
            authorityFile: authorityFile ?? weaker.authorityFile,
            certificateFile: certificateFile ?? weaker.certificateFile,
            keyFile: keyFile ?? weaker.keyFile,
            keyPassphrase: keyPassphrase ?? weaker.keyPassphrase,
            isCompatible: isCompatible ?? weaker.isCompatible,
            quorum: quorum ?? weaker.quorum,
            drift: drift ?? weaker.drift,
            trustsUptime: trustsUptime ?? weaker.trustsUptime,
            assumesNoEviction: assumesNoEviction ?? weaker.assumesNoEviction,
            keyPrefix: keyPrefix ?? weaker.keyPrefix,
            failoverBound: failoverBound ?? weaker.failoverBound,
            acknowledgesVotes: acknowledgesVotes ?? weaker.acknowledgesVotes,
            passwordFile: passwordFile ?? (password == nil ? weaker.passwordFile : nil),
            tlsServerName: tlsServerName ?? weaker.tlsServerName,
            pinnedCertificateFile: pinnedCertificateFile ?? weaker.pinnedCertificateFile,
            ledger: ledger ?? weaker.ledger,
            scheduler: scheduler ?? weaker.scheduler,
            sessions: sessions ?? weaker.sessions,
            stock: stock ?? weaker.stock,
            poolStore: poolStore ?? weaker.poolStore,
            pool: pool ?? weaker.pool,
            sagas: sagas ?? weaker.sagas
        )
    }
}

extension PartialSettings {
    /// What the environment says: REDLOCK_REDIS, REDLOCK_REDIS_PASSWORD, REDLOCK_TLS_KEY_PASSPHRASE, REDLOCK_LEDGER,
    /// REDLOCK_SCHEDULER, REDLOCK_SESSIONS, REDLOCK_STOCK, REDLOCK_POOL_STORE, REDLOCK_POOL and REDLOCK_SAGAS.
    init(environment: [String: String]) {
        self.init()
        func text(_ name: String) -> String? { environment[name].flatMap { $0.isEmpty ? nil : $0 } }
        redis = environment["REDLOCK_REDIS"].map(ServerList.urls)
        password = text("REDLOCK_REDIS_PASSWORD")
        passwordFile = text("REDLOCK_REDIS_PASSWORD_FILE")
        keyPassphrase = text("REDLOCK_TLS_KEY_PASSPHRASE")
        ledger = text("REDLOCK_LEDGER")
        scheduler = text("REDLOCK_SCHEDULER")
        sessions = text("REDLOCK_SESSIONS")
        stock = text("REDLOCK_STOCK")
        poolStore = text("REDLOCK_POOL_STORE")
        pool = text("REDLOCK_POOL")
        sagas = text("REDLOCK_SAGAS")
    }

}

extension PartialSettings {
    /// How many of the nodes must agree: a majority, unless more are asked for.
    func votesNeeded(ofNodes nodeCount: Int) -> Int { quorum ?? nodeCount / 2 + 1 }

    /// The TTL that was asked for, or else the usual one, as far as the servers' users allow it.
    func ttl(usually usual: Duration) -> Duration { ttl ?? min(usual, maximumTTL ?? usual) }
}
