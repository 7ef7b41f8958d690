// SPDX-License-Identifier: Apache-2.0

import PlatformLibc

enum DiskSpace {
    /// Whether less than 1 MiB is available; false for a file system that reports no size.
    static func isFull(at path: String) -> Bool {
        var volume = statvfs()
        return statvfs(path, &volume) == 0 && volume.f_blocks > 0
            && Double(volume.f_bavail) * Double(volume.f_frsize) < 1_048_576
    }
}
