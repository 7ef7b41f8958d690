// SPDX-License-Identifier: Apache-2.0

import Foundation

/// The controlling terminal: who has it, the command's process group or ours.
///
/// All methods need SIGTTOU blocked, as `SignalWatcher` leaves it.
struct Terminal {
    private let descriptor: Int32
    private let ownGroup: pid_t
    private let modes: termios

    /// How often to check for the foreground: `fg` sends no CONT to a job that the shell sees running.
    static let pollInterval: Duration = .milliseconds(100)

    private static let controllingDescriptor: Int32 = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC)

    /// The terminal even if standard input is redirected; nil without one.
    static var controlling: Terminal? { Terminal(descriptor: controllingDescriptor) }

    /// Nil when the descriptor is not our controlling terminal.
    init?(descriptor: Int32 = STDIN_FILENO) {
        var modes = termios()
        guard isatty(descriptor) == 1, tcgetpgrp(descriptor) >= 0, tcgetattr(descriptor, &modes) == 0 else {
            return nil
        }
        self.descriptor = descriptor
        self.ownGroup = getpgrp()
        self.modes = modes
    }

    /// Whether this process is in the foreground, and so may give the terminal away.
    var isOurs: Bool { isInForeground(ownGroup) }

    func isInForeground(_ group: pid_t) -> Bool { tcgetpgrp(descriptor) == group }

    /// Whether the session has ended.
    var isGone: Bool { tcgetpgrp(descriptor) < 0 }

    /// Whether no process is left in the foreground group.
    var isAbandoned: Bool {
        let group: pid_t = tcgetpgrp(descriptor)
        return group > 1 && kill(-group, 0) != 0 && errno == ESRCH
    }

    /// The descriptor, if the command should have the terminal from its start.
    ///
    /// Not in a pipeline (`redlock run … | less`): the other programs in it are in our group and would lose the terminal.
    /// A command that needs it all the same is stopped by the system for trying, and gets it then.
    var descriptorToGive: Int32? { isOurs && !Self.isPipe(STDOUT_FILENO) ? descriptor : nil }

    static func isPipe(_ descriptor: Int32) -> Bool {
        var output = stat()
        return fstat(descriptor, &output) == 0 && [S_IFIFO, S_IFSOCK].contains(output.st_mode & S_IFMT)
    }

    func give(to group: pid_t) {
        tcsetpgrp(descriptor, group)
    }

    /// Only if the group has it: in the background meanwhile, we would take it from the shell.
    func takeBack(from group: pid_t) {
        if isInForeground(group) { takeBack() }
    }

    func takeBack() {
        tcsetpgrp(descriptor, ownGroup)
    }

    /// Undoes what a killed command did to the terminal (raw mode, no echo), as shells do.
    func restoreModes() {
        guard isOurs else { return }
        var modes = modes
        tcsetattr(descriptor, TCSADRAIN, &modes)
    }
}
