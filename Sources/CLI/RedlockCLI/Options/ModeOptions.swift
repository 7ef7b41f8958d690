// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock

/// The options that select an exclusive lock, a shared lock or a semaphore.
struct ModeOptions: ParsableArguments {
    @Flag(name: .shortAndLong, help: "Take a shared (read) lock; not with --compatible.")
    var shared = false

    @Flag(
        name: [.customShort("x"), .customShort("e"), .long],
        help: ArgumentHelp("Take an exclusive (write) lock; the default.", visibility: .detail)
    )
    var exclusive = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Use NAME as a semaphore with this many slots.", valueName: "count")
    )
    var slots: Int?

    func validate() throws {
        guard !(shared && exclusive) else { throw ValidationError("--shared and --exclusive are mutually exclusive") }
    }

    /// A hint to append to the error if an owner token holds no lock; empty with `--shared` or `--slots`.
    var notHeldHint: String {
        shared || slots != nil ? "" : "; a lock acquired with --shared or --slots needs that option here too"
    }

    /// Returns the lock request that these options describe.
    func lockRequest(for name: String) throws(UsageError) -> LockRequest {
        try LockRequest(names: [name], isShared: shared, slotCount: slots)
    }
}
