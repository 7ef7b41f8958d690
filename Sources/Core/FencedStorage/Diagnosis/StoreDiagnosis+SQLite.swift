// SPDX-License-Identifier: Apache-2.0

import PlatformLibc

/// See https://www.sqlite.org/useovernet.html. Every connection of this package synchronises its commits, and the clock is
/// that of this machine: what is left to check is the file system.
extension StoreDiagnosis {
    package mutating func examine(file: String, _ database: any SQLDatabase) async throws {
        let version = try await database.read {
            // The table is named so that a file which is no database is refused.
            try $0.row("SELECT sqlite_version() AS version, count(*) FROM sqlite_master")?.get(
                "version",
                as: String.self
            )
        }
        server = version.map { "SQLite \($0)" }
        let path = realpath(file, nil)
        defer { free(path) }
        // Other systems than Linux have no such file.
        let mounts = (try? SettingsFile.contents(path: "/proc/self/mounts")).map { String(decoding: $0, as: UTF8.self) }
        findings = Self.findings(
            fileSystem: Self.fileSystem(of: path.map { String(cString: $0) } ?? file, in: mounts ?? "")
        )
        if let path { findings.append(Self.privacy(of: String(cString: path))) }
        if DiskSpace.isFull(at: file) {
            findings.append(.fail(.primary, "its disk is full: less than 1 MiB is available", "free some space"))
        }
    }

    /// Every user can read a file if its mode, and that of each folder above it, allow that.
    private static func privacy(of path: String) -> Finding {
        func allowsOthers(_ path: some StringProtocol, _ permission: mode_t) -> Bool {
            var information: stat = stat()
            return stat(String(path), &information) == 0 && information.st_mode & permission != 0
        }
        let folders: [Substring] = path.indices.filter { path[$0] == "/" }.map { path[...$0] }
        guard ["", "-wal"].contains(where: { allowsOthers(path + $0, S_IROTH) }),
            folders.allSatisfy({ allowsOthers($0, S_IXOTH) })
        else { return .pass(.privacy, "only its owner and group can read it") }
        return .fail(.privacy, "every user of this machine can read it", "run `chmod o= \(path)*`")
    }

    /// The type of the file system that has a path, by a text as `/proc/self/mounts` has it.
    static func fileSystem(of path: String, in mounts: String) -> String? {
        var found: (folder: String, type: String)?
        for fields in mounts.split(separator: "\n").map({ $0.split(separator: " ") }) where fields.count > 2 {
            let folder = fields[1] == "/" ? "/" : fields[1].replacing("\\040", with: " ") + "/"
            if path.hasPrefix(folder), folder.count >= found?.folder.count ?? 0 {
                found = (String(folder), String(fields[2]))
            }
        }
        return found?.type
    }

    package static func findings(fileSystem type: String?) -> [Finding] {
        guard let type else { return [.unknown(.localDisk, "this system does not report the type of the file system")] }
        if ["nfs", "cifs", "smb", "9p", "ceph", "fuse.sshfs", "fuse.glusterfs"].contains(where: type.hasPrefix) {
            let reason = "it is on \(type), where the locks and the log of SQLite do not work between machines"
            return [.fail(.localDisk, reason, "move it to a local disk; for several machines, use PostgreSQL")]
        }
        if ["tmpfs", "ramfs"].contains(type) {
            return [.fail(.durability, "it is on \(type), which a restart of the machine empties", "move it to a disk")]
        }
        return [.pass(.durability, "every commit is synchronised"), .pass(.localDisk, "it is on \(type)")]
    }
}
