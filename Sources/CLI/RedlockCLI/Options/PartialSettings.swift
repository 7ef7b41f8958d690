// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import ProcessSupervision
import Redlock

/// The settings from one source (options, environment or file), in which unset values are nil.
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
    var isBestEffort: Bool?
    var passwordFile: String?
    var tlsServerName: String?
    var pinnedCertificateFile: String?
    /// The store of the modules that have none of their own.
    var store: String?
    var ledger: String?
    var scheduler: String?
    var sessions: String?
    var stock: String?
    var poolStore: String?
    var pool: String?
    var sagas: String?

    /// Returns these settings, with unset values taken from a source of lower precedence.
    func or(_ weaker: PartialSettings) -> PartialSettings {
        var merged: PartialSettings = self
        for setting in Setting.all { setting.inherit(weaker, &merged) }
        if password != nil { merged.passwordFile = passwordFile }
        return merged
    }
}

extension PartialSettings {
    /// Reads the settings from environment variables.
    ///
    /// An empty variable counts as unset, except for `REDLOCK_REDIS`, where it is an error.
    init(environment: [String: String]) {
        self.init()
        for setting in Setting.all {
            guard let variable = setting.variable else { continue }
            // A withheld variable keeps its precedence, so that no other source selects another store.
            let isWithheld: Bool = environment[ChildEnvironment.marker(forWithheld: variable)] != nil
            let placeholder: String? = isWithheld ? StoreURL.withheldPrefix + variable : nil
            guard let text = environment[variable] ?? placeholder, !text.isEmpty || setting.key == "redis"
            else { continue }
            // Every setting with a variable accepts any string.
            try? setting.assign(.string(text), &self)
        }
    }

    /// Returns the URL of a module's store.
    func store(of module: StoreContents) -> String? {
        let own: String? =
            switch module {
            case .ledger: ledger
            case .pools: poolStore
            case .sagas, .barrier: sagas
            case .stock: stock
            case .sessions: sessions
            }
        return own ?? store
    }

    /// Returns the quorum: a majority of the nodes, unless another size is configured.
    func votesNeeded(ofNodes nodeCount: Int) -> Int { quorum ?? nodeCount / 2 + 1 }

    /// Returns the configured TTL, or else the given default, capped at the maximum TTL.
    func ttl(usually usual: Duration) -> Duration { ttl ?? min(usual, maximumTTL ?? usual) }
}
