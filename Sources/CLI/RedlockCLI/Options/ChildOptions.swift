// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock

/// The options that control how a command is stopped.
struct StopOptions: ParsableArguments {
    @Option(
        name: [.customLong("signal")],
        parsing: .unconditional,
        help: ArgumentHelp(
            "The signal that asks the command to stop. (default: TERM)",
            valueName: "signal"
        ),
        transform: SignalName.option
    )
    var signal: SignalName?

    @Option(
        name: [.customShort("k"), .customLong("kill-after")],
        parsing: .unconditional,
        help: ArgumentHelp(
            "The time from that signal to KILL; after a loss, at most a third of the TTL. (default: 5s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var killAfter: Duration?

    var partialSettings: PartialSettings { PartialSettings(signal: signal, killAfter: killAfter) }
}

/// The options for a command that runs under a lock or a leadership term.
struct ChildOptions: ParsableArguments {
    @OptionGroup(visibility: .detail) var stop: StopOptions
    @OptionGroup(visibility: .detail) var background: BackgroundOption

    @Option(
        name: [.customShort("c"), .customLong("command")],
        parsing: .unconditional,
        help: ArgumentHelp("A line for /bin/sh, instead of a command.", valueName: "line")
    )
    var shellLine: String?

    var partialSettings: PartialSettings { stop.partialSettings }
}

struct BackgroundOption: ParsableArguments {
    @Flag(help: "Kill the background processes of the command, except daemons, instead of waiting for them.")
    var killBackground: Bool = false
}
