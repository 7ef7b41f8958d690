// SPDX-License-Identifier: Apache-2.0

import CSpawn
import Foundation
import RedlockSupport

/// A process, identified by its ID and its start time, because IDs are reused.
package struct WatchedProcess: Sendable {
    let entry: cprocess

    /// Returns nil if no such process is running, or if the system hides it.
    package init?(id: Int32) {
        var entry = cprocess()
        guard id > 0, cprocess_read(id, &entry), !entry.is_zombie else { return nil }
        self.entry = entry
    }

    package var id: Int32 { entry.id }

    package var isRunning: Bool { WatchedProcess(id: id)?.entry.start == entry.start }

    /// Whether this process could kill it; the first process of a container is immune to KILL from inside.
    package var isKillable: Bool { id != 1 && kill(id, 0) == 0 }

    /// Whether it writes its errors to the same file as this process.
    package var sharesStandardError: Bool {
        var own: stat = stat()
        var theirs: stat = stat()
        return fstat(STDERR_FILENO, &own) == 0 && stat("/proc/\(id)/fd/2", &theirs) == 0
            && (own.st_dev, own.st_ino) == (theirs.st_dev, theirs.st_ino)
    }
}

extension cprocess {
    /// The name and ID, as in "rsync[4711]".
    var summary: String {
        let name: String = withUnsafeBytes(of: name) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
        return "\(name.printable())[\(id)]"
    }
}
