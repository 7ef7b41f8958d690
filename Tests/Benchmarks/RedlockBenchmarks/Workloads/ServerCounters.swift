// SPDX-License-Identifier: Apache-2.0

import LocalRedis

/// What one server has counted since it started.
struct ServerCounters {
    /// How often each command was called, by clients and by scripts.
    let calls: [String: Int]
    /// How often it read from a connection.
    let reads: Int
    /// User and system, in seconds.
    var processorSeconds = 0.0

    /// Reading the counters is counted as well: one read of the question, and one of the end of the connection.
    private static let ownReads = 2
    private static let ownCalls = ["info": 1]

    /// What a client of ours sends by itself, and not by a script.
    ///
    /// A script that asks for the time is counted twice by that.
    private static func isSent(_ command: String, isCompatible: Bool) -> Bool {
        switch command {
        case "eval", "evalsha", "time", "info", "ping", "subscribe", "unsubscribe", "script|load", "script|exists": true
        case "set": isCompatible
        default: command.hasPrefix("config|")
        }
    }

    /// The counters of a server as they are now.
    static func read(from server: LocalRedisServer) async throws -> ServerCounters {
        let text = try await server.send("INFO", "all") ?? ""
        var calls: [String: Int] = [:]
        var reads: Int?
        var processorSeconds = 0.0
        for line in text.split(whereSeparator: \.isNewline) {
            if line.hasPrefix("cmdstat_") {
                let parts = line.dropFirst("cmdstat_".count).split(separator: ":calls=")
                guard parts.count == 2 else { continue }
                calls[String(parts[0])] = Int(parts[1].prefix(while: \.isNumber))
            } else if line.hasPrefix("total_reads_processed:") {
                reads = Int(line.drop { $0 != ":" }.dropFirst())
            } else if line.hasPrefix("used_cpu_user:") || line.hasPrefix("used_cpu_sys:") {
                processorSeconds += Double(line.drop { $0 != ":" }.dropFirst()) ?? 0
            }
        }
        guard let reads else { throw BenchmarkError("server \(server.number) does not say how often it has read") }
        return ServerCounters(calls: calls, reads: reads, processorSeconds: processorSeconds)
    }

    /// The counters of several servers.
    static func read(from servers: [LocalRedisServer]) async throws -> [ServerCounters] {
        var counters: [ServerCounters] = []
        for server in servers { counters.append(try await read(from: server)) }
        return counters
    }

    /// The processor time of all servers for one cycle between two readings; nil if one of them had none.
    ///
    /// A server counts the cycles itself, with those that warm up: each has one `SET`, sent or called by a script.
    static func microsecondsPerCycle(from before: [ServerCounters], to after: [ServerCounters]) -> Double? {
        var total = 0.0
        for (before, after) in zip(before, after) {
            let cycles = (after.calls["set"] ?? 0) - (before.calls["set"] ?? 0)
            guard cycles > 0 else { return nil }
            total += (after.processorSeconds - before.processorSeconds) * 1e6 / Double(cycles)
        }
        return total
    }

    /// What was asked of the mean server between two readings.
    static func traffic(from before: [ServerCounters], to after: [ServerCounters], isCompatible: Bool) -> Traffic {
        var traffic = Traffic(commands: 0, calls: 0, reads: 0)
        for (before, after) in zip(before, after) {
            for (command, count) in after.calls {
                let calls = Double(count - (before.calls[command] ?? 0) - (ownCalls[command] ?? 0))
                traffic.calls += calls
                if isSent(command, isCompatible: isCompatible) { traffic.commands += calls }
            }
            traffic.reads += Double(after.reads - before.reads - ownReads)
        }
        let count = Double(max(1, before.count))
        return Traffic(commands: traffic.commands / count, calls: traffic.calls / count, reads: traffic.reads / count)
    }
}
