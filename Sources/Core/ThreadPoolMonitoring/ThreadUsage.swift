// SPDX-License-Identifier: Apache-2.0

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// The kernel's counters for one thread.
struct ThreadUsage {
    static let processorCount: Int = sysconf(Int32(_SC_NPROCESSORS_CONF))

    let thread: Int
    var processorTime: Duration = .zero
    /// Voluntary context switches, which reveal jobs that mostly wait for I/O; only Linux counts them.
    var waitCount: Int = 0

    static var current: ThreadUsage {
        var time: timespec = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return ThreadUsage(
            thread: pthread_self().hashValue,
            processorTime: .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec),
            waitCount: status(at: "/proc/thread-self/status")?.waitCount ?? 0
        )
    }

    /// The wait counts of the threads with the name of the current one, which Dispatch derives from their pool.
    static var waitCountsOfPeers: [String: Int] {
        var paths: glob_t = glob_t()
        defer { globfree(&paths) }
        guard let own = status(at: "/proc/thread-self/status"), glob("/proc/self/task/*/status", 0, nil, &paths) == 0
        else { return [:] }
        return (0..<Int(paths.gl_pathc)).reduce(into: [:]) { counts, index in
            guard let path = paths.gl_pathv[index].map({ String(cString: $0) }), let peer = status(at: path),
                peer.name == own.name
            else { return }
            counts[path] = peer.waitCount
        }
    }

    private static func status(at path: String) -> (name: [CChar], waitCount: Int)? {
        let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var text: [CChar] = Array(repeating: 0, count: 8_192)
        guard read(descriptor, &text, text.count - 1) > 0 else { return nil }
        let label: String = "\nvoluntary_ctxt_switches:"
        let count: Int? = text.withUnsafeBufferPointer { buffer in
            buffer.baseAddress.flatMap { strstr($0, label) }.map { atol($0 + label.utf8.count) }
        }
        return count.map { (Array(text.prefix { $0 != UInt8(ascii: "\n") }), $0) }
    }
}
