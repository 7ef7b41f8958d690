// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import ProcessSupervision
import Redlock

/// The options that decide for how long `acquire` holds its lock.
struct HoldOptions: ParsableArguments {
    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Hold the lock for this process, and stop it and its descendants on a loss.",
            valueName: "pid"
        )
    )
    var supervise: Int32?

    @Flag(help: "Renew the lock even after the caller has exited; requires --max-hold.")
    var renew: Bool = false

    @Option(
        name: .customLong("max-hold"),
        parsing: .unconditional,
        help: ArgumentHelp("End a renewed lock after this time.", valueName: "duration"),
        transform: DurationArgument.option
    )
    var maximumHold: Duration?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("With --renew: release the lock when this process exits.", valueName: "pid")
    )
    var watchPid: Int32?

    /// Marks the background process itself.
    @Flag(help: .private)
    var asRenewer: Bool = false

    /// The processes for which the background process renews the lock, as its launcher has found them.
    @Option(help: .private)
    var caller: [Int32] = []

    func validate() throws {
        guard renew || supervise != nil || maximumHold == nil else {
            throw ValidationError("--max-hold requires --renew or --supervise")
        }
        guard renew || watchPid == nil else { throw ValidationError("--watch-pid requires --renew") }
        guard !renew || supervise == nil else {
            throw ValidationError("--renew and --supervise are mutually exclusive")
        }
    }

    /// Returns the arguments that mark the background process, or nil if this process acquires the lock itself.
    func backgroundArguments(hasTTL: Bool) -> [String]? {
        guard !asRenewer else { return nil }
        if renew || supervise != nil { return ["--as-renewer"] }
        guard !hasTTL else { return nil }
        let callers: [WatchedProcess] = WatchedProcess.callers(
            arguments: Array(CommandArguments.ownArguments().dropFirst())
        )
        return callers.isEmpty ? nil : ["--as-renewer"] + callers.map { "--caller=\($0.id)" }
    }
}
