// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import RedisTransport
import Redlock

/// The options that select the lock servers and configure the connections to them.
struct ConnectionOptions: ParsableArguments {
    static let title: String = "Connection options"

    @Option(
        name: .long,
        parsing: .unconditionalSingleValue,
        help: ArgumentHelp(
            "The Redis servers, separated by commas; repeatable.",
            discussion: "`redlock help connection` has the options for TLS and timeouts.",
            valueName: "url"
        )
    )
    var redis: [String] = []

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("A JSON file with options; see `redlock help configuration`.", valueName: "file"),
        completion: .file(extensions: ["json"])
    )
    var config: String?

    @OptionGroup(visibility: .hidden) var client: ClientOptions

    var partialSettings: PartialSettings {
        var settings: PartialSettings = client.partialSettings
        settings.redis = redis.isEmpty ? nil : ServerList.urls(inEach: redis)
        return settings
    }
}

/// The connection options that only `redlock help connection` lists.
struct ClientOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The timeout for each reply. (default: 100ms, more for distant nodes and for replies that the quorum needs)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var nodeTimeout: Duration?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The connect timeout, including TLS. (default: 2s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var connectTimeout: Duration?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "How long a waiter tolerates unavailable servers. (default: all of --wait; 5s without it)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var outageTolerance: Duration?

    @Option(
        name: .customLong("max-ttl"),
        parsing: .unconditional,
        help: ArgumentHelp(
            "The maximum --ttl; the same for all clients. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var maximumTTL: Duration?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The votes required. (default and minimum: a majority)",
            discussion: "A higher quorum tolerates more data loss and fewer failures.",
            valueName: "count"
        ),
        transform: quorumOption
    )
    var quorum: Int?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The clock drift allowance: standard (1%), strict (16%) or a percentage. (default: standard)",
            discussion: "Use strict with the defaults of chrony.",
            valueName: "drift"
        ),
        transform: DriftArgument.option
    )
    var drift: DriftProfile?

    @Flag(
        name: .long,
        help: ArgumentHelp(
            "Count the uptime of a restarted server towards its quarantine.",
            discussion: "Safe only if server clocks are never stepped forward."
        )
    )
    var trustUptime: Bool = false

    @Flag(name: .long, help: "Let servers vote that show neither their eviction policy nor their evictions.")
    var assumeNoEviction: Bool = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The key prefix. (default: redlock:)",
            discussion: "Each prefix is a separate set of locks.",
            valueName: "text"
        )
    )
    var prefix: String?

    @Option(
        name: .customLong("tls-ca"),
        parsing: .unconditional,
        help: ArgumentHelp("A PEM file with the trusted CAs. (default: the system's)", valueName: "file"),
        completion: .file()
    )
    var authorityFile: String?

    @Option(
        name: .customLong("tls-certificate"),
        parsing: .unconditional,
        help: ArgumentHelp("A PEM file with the client certificate.", valueName: "file"),
        completion: .file()
    )
    var certificateFile: String?

    @Option(
        name: .customLong("tls-key"),
        parsing: .unconditional,
        help: ArgumentHelp("A PEM file with its private key.", valueName: "file"),
        completion: .file()
    )
    var keyFile: String?

    @Option(help: ArgumentHelp("The name to expect in server certificates. (default: the host)", valueName: "name"))
    var tlsServerName: String?

    @Option(
        help: ArgumentHelp("A PEM file with the only server certificates to accept.", valueName: "file"),
        completion: .file()
    )
    var tlsPin: String?

    @Option(
        help: ArgumentHelp("A file with the password, read for each new connection.", valueName: "file"),
        completion: .file()
    )
    var passwordFile: String?

    @Option(
        help: ArgumentHelp(
            "How long a replaced primary can stay writable, in place of acknowledged votes; `redlock init` records it for all clients.",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var failoverBound: Duration?

    @Flag(
        help:
            "Never let a primary vote without its replicas, even if they have left or a --failover-bound was declared."
    )
    var acknowledgedVotes: Bool = false

    @Flag(
        help: ArgumentHelp(
            "Lock without quarantines, as on a shared cache: an eviction, restart or failover can give a lock two holders.",
            discussion: "`redlock init` records it, and all clients must agree."
        )
    )
    var bestEffort: Bool = false

    var partialSettings: PartialSettings {
        PartialSettings(
            nodeTimeout: nodeTimeout,
            connectTimeout: connectTimeout,
            outageTolerance: outageTolerance,
            maximumTTL: maximumTTL,
            authorityFile: authorityFile,
            certificateFile: certificateFile,
            keyFile: keyFile,
            quorum: quorum,
            drift: drift,
            trustsUptime: trustUptime ? true : nil,
            assumesNoEviction: assumeNoEviction ? true : nil,
            keyPrefix: prefix,
            failoverBound: failoverBound,
            acknowledgesVotes: acknowledgedVotes ? true : nil,
            isBestEffort: bestEffort ? true : nil,
            passwordFile: passwordFile,
            tlsServerName: tlsServerName,
            pinnedCertificateFile: tlsPin
        )
    }
}

/// The options for the verbosity and format of the output.
struct OutputOptions: ParsableArguments {
    @Flag(name: .shortAndLong, help: "Log progress on standard error.")
    var verbose = false

    @Flag(name: .shortAndLong, help: "Log only errors.")
    var quiet = false

    @Flag(name: .long, help: ArgumentHelp("Write JSON, one object per line.", visibility: .detail))
    var json = false

    func validate() throws {
        guard !(verbose && quiet) else { throw ValidationError("--verbose and --quiet are mutually exclusive") }
    }

    func reporter(resource: String?) -> Reporter {
        Reporter(verbosity: quiet ? .quiet : verbose ? .verbose : .normal, usesJSON: json, resource: resource)
    }
}

/// The options that control the wait for a lock and describe its holder.
struct WaitingOptions: ParsableArguments {
    @Option(
        name: [.customShort("w", allowingJoined: true), .customLong("wait"), .customLong("timeout")],
        parsing: .unconditional,
        help: ArgumentHelp(
            "The wait timeout; 0 does not wait. (default: none)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var wait: Duration?

    @Flag(
        name: [.customShort("n"), .customLong("no-wait"), .customLong("nonblock"), .customLong("nb")],
        help: "Do not wait, as --wait 0."
    )
    var noWait = false

    @Option(
        name: [.customShort("E", allowingJoined: true), .customLong("conflict-exit-code")],
        parsing: .unconditional,
        help: ArgumentHelp("Exit code when the lock is not obtained. (default: 1)", valueName: "code"),
        transform: exitCodeOption
    )
    var conflictExitCode: Int32?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The name of this holder. (default: user@host:pid)", valueName: "text", visibility: .detail)
    )
    var label: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "A note for `redlock status` and `list`; at most 256 bytes.",
            valueName: "text",
            visibility: .detail
        )
    )
    var note: String?

    func validate() throws {
        guard !(noWait && wait != nil) else { throw ValidationError("--wait and --no-wait are mutually exclusive") }
    }

    var partialSettings: PartialSettings {
        PartialSettings(
            wait: noWait ? .zero : wait,
            conflictExitCode: conflictExitCode,
            label: label,
            note: note
        )
    }
}
