// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock

/// The options with which `run` and `acquire` request their lock.
struct GrantOptions: ParsableArguments {
    @OptionGroup var mode: ModeOptions

    @Flag(name: .long, help: ArgumentHelp("Acquire in FIFO order among clients that use --fair.", visibility: .detail))
    var fair: Bool = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "With --fair: the waiting client with the highest priority gets the lock first; -100 to 100. (default: 0)",
            valueName: "number",
            visibility: .detail
        )
    )
    var priority: Int?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "Record this many holders for `redlock history`; 1 to 32.",
            valueName: "count",
            visibility: .detail
        ),
        transform: recordOption
    )
    var record: Int?

    @Flag(
        name: .long,
        help: ArgumentHelp(
            "Wait until restarted servers have left their quarantine; --wait counts from then.",
            visibility: .detail
        )
    )
    var waitQuarantine: Bool = false

    var partialSettings: PartialSettings { PartialSettings(recordedGrants: record) }

    /// - Throws: `UsageError` if the options conflict.
    func lockRequest(for names: [String]) throws(UsageError) -> LockRequest {
        if let priority {
            guard fair else { throw UsageError("--priority requires --fair") }
            guard (-100...100).contains(priority) else {
                throw UsageError("--priority must be between -100 and 100, not \(priority)")
            }
        }
        var request: LockRequest = try LockRequest(
            names: names,
            isShared: mode.shared,
            isFair: fair,
            slotCount: mode.slots
        )
        if record != nil, !request.lock.supportsGrantRecords {
            throw UsageError("--record takes one name, and cannot be combined with --shared or --slots")
        }
        request.priority = priority ?? 0
        request.isRecorded = record != nil
        request.waitsForQuarantine = waitQuarantine
        return request
    }
}
