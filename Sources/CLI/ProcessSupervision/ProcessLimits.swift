// SPDX-License-Identifier: Apache-2.0

import CSpawn
import CommandSupport
import Foundation

/// The resource limits of this process.
package enum ProcessLimits {
    /// The remedy when a thread or a process cannot be created.
    static let processLimitAdvice: String = "raise the limit of processes (ulimit -u)"

    #if os(Linux)
        // Glibc declares these constants with a type that differs from the parameter type of its functions.
        private static let openFiles = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        private static let coreDump = __rlimit_resource_t(RLIMIT_CORE.rawValue)
    #else
        private static let openFiles = RLIMIT_NOFILE
        private static let coreDump = RLIMIT_CORE
    #endif

    static func disableCoreDumps() {
        var none = rlimit()
        _ = setrlimit(coreDump, &none)
    }

    /// Makes all threads share their malloc arenas.
    ///
    /// Otherwise each thread retains the memory of the largest task that it has ever run.
    package static func shareHeapBetweenThreads() {
        cprocess_limit_arenas()
    }

    /// Raises a low descriptor limit, because the event loop and the connections cannot report a shortage clearly.
    ///
    /// The limit is raised no further than needed, so that the command's limit stays close to the user's setting.
    package static func raiseDescriptorLimit() throws {
        var limit = rlimit()
        guard getrlimit(openFiles, &limit) == 0, limit.rlim_cur < 256 else { return }
        limit.rlim_cur = min(limit.rlim_max, 1_024)
        _ = setrlimit(openFiles, &limit)
        guard getrlimit(openFiles, &limit) == 0, limit.rlim_cur < 64 else { return }
        throw CommandFailure(
            exitCode: ExitStatus.systemError,
            "this process may open only \(limit.rlim_cur) files, and needs 64; raise the limit (ulimit -n)"
        )
    }

    /// Checks that the threads of a client can be started, because Dispatch would wait for them and NIO would crash.
    package static func requireThreads() throws {
        // The event loop, the signal watcher, Dispatch's manager and four of its workers, the guardian and the command.
        let count: Int32 = 9
        let error: Int32 = cprocess_probe_threads(count)
        guard error != 0 else { return }
        throw CommandFailure(
            exitCode: ExitStatus.systemError,
            "cannot start \(count) threads: \(SystemError.text(of: error)); \(processLimitAdvice)"
        )
    }

    /// Returns the number of commands that can run concurrently, raising the soft descriptor limit if necessary.
    package static func commandCapacity(wanted: Int?) throws -> Int {
        // A command has two output pipes and a guardian, and background processes can keep pipes open.
        let reserve: Int = 128
        let perCommand: Int = 4
        var limit: rlimit = rlimit()
        _ = getrlimit(openFiles, &limit)
        if let wanted {
            limit.rlim_cur = max(limit.rlim_cur, min(limit.rlim_max, rlim_t(reserve + perCommand * wanted)))
            if setrlimit(openFiles, &limit) != 0 { _ = getrlimit(openFiles, &limit) }
        }
        let capacity: Int = max(4, (Int(clamping: limit.rlim_cur) - reserve) / perCommand)
        guard wanted ?? 0 <= capacity else {
            throw CommandFailure(
                exitCode: ExitStatus.usage,
                "the limit of open files allows --max-concurrent \(capacity); raise it with ulimit -n"
            )
        }
        return wanted ?? min(capacity, 500)
    }
}
