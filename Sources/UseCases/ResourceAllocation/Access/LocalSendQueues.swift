// SPDX-License-Identifier: Apache-2.0

import PlatformLibc

/// The TCP connections of this host, including those of exited processes; empty except on Linux.
struct LocalSendQueues {
    private struct Row {
        let localPort: Int
        /// The last 32 bits, which an IPv4 address shares with its mapped form.
        let remoteHost: Substring
        let remotePort: Int
        let hasData: Bool
    }

    private let rows: [Row]

    init() {
        var (table, page): ([UInt8], [UInt8]) = ([], Array(repeating: 0, count: 64 << 10))
        for path in ["/proc/net/tcp", "/proc/net/tcp6"] {
            let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC)
            guard descriptor >= 0 else { continue }
            // Each read returns a page at most, which Foundation takes for the end.
            while case let count = read(descriptor, &page, 64 << 10), count > 0 { table += page[..<count] }
            close(descriptor)
        }
        self.init(String(decoding: table, as: UTF8.self))
    }

    var localPorts: [Int] { rows.map(\.localPort) }

    init(_ table: String) {
        rows = table.split(separator: "\n").compactMap { line in
            let fields: [Substring] = line.split(maxSplits: 7) { $0 == " " || $0 == ":" }
            guard fields.count > 7, let local = Int(fields[2], radix: 16), let remote = Int(fields[4], radix: 16),
                let queued = Int(fields[6], radix: 16)
            else { return nil }
            // Unless it is established or only its peer has closed, a SYN or FIN counts as a byte.
            return Row(
                localPort: local,
                remoteHost: fields[3].suffix(8),
                remotePort: remote,
                hasData: queued > (["01", "08"].contains(fields[5]) ? 0 : 1)
            )
        }
    }

    /// Whether bytes are unacknowledged for a port at the host to which the given local port is connected.
    func hasData(for port: Int, atPeerOf localPort: Int) -> Bool {
        let hosts: Set<Substring> = Set(rows.filter { $0.localPort == localPort }.map(\.remoteHost))
        return rows.contains { $0.hasData && $0.remotePort == port && hosts.contains($0.remoteHost) }
    }
}
