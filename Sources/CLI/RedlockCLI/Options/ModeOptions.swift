// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock

/// Whether others may hold the lock at the same time.
struct ModeOptions: ParsableArguments {
    @Flag(name: .shortAndLong, help: "Take a shared (read) lock; not with --compatible.")
    var shared = false

    @Flag(
        name: [.customShort("x"), .customShort("e"), .long],
        help: "Take an exclusive (write) lock; the default."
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

    /// What may be wrong where a token holds nothing.
    var hint: String {
        shared || slots != nil ? "" : "; a lock acquired with --shared or --slots needs that option here too"
    }

    /// The lock that these options describe.
    func wish(for name: String) throws(UsageError) -> LockWish {
        try LockWish(names: [name], isShared: shared, slotCount: slots)
    }
}
