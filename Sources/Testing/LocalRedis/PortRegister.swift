// SPDX-License-Identifier: Apache-2.0
import Foundation

/// The ports of this user's processes, also those on which no server listens at the moment.
///
/// A killed server comes back on its port, and until then its clients try to reach it there. If another process started
/// a server on that port, these clients would find it and write to it.
///
/// Clients of a removed server may go on for a while as well. So ports are chosen in turn: each comes back only after all
/// others.
///
/// A port is claimed by a lock on one byte of a file, so the claims of a process end with it. Where the file cannot be
/// opened, a process sees the ports of others only while servers listen on them.
final class PortRegister: Sendable {
    private let descriptor: Int32

    init() {
        let path = FileManager.default.temporaryDirectory.path + "/redlock-ports-\(getuid())"
        descriptor = openDescriptor(path, O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW)
    }

    deinit {
        if descriptor >= 0 { closeDescriptor(descriptor) }
    }

    /// How many ports were chosen before this one, by all processes; nil if the file cannot be used.
    ///
    /// The length of the file is the count: to append a byte is one step, also among processes.
    func nextTurn() -> Int? {
        descriptor < 0 ? nil : appendByte(to: descriptor).map { $0 - 1 }
    }

    /// Whether no other process has the port.
    func claim(_ port: Int) -> Bool {
        descriptor < 0 || setLock(ofByte: port, of: descriptor, Int16(F_WRLCK))
    }

    func giveBack(_ port: Int) {
        if descriptor >= 0 { _ = setLock(ofByte: port, of: descriptor, Int16(F_UNLCK)) }
    }
}
