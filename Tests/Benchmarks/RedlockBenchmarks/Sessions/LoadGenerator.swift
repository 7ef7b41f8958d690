// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import Foundation

    /// wrk, which sends requests over many connections, each as soon as the last one is answered.
    struct LoadGenerator {
        private let script: URL

        init(in folder: TemporaryFolder) throws {
            script = folder.url("requests.lua")
            try Self.script.write(to: script, atomically: true, encoding: .utf8)
        }

        /// The command that measures a service, whose address and a file of cookies are to be put behind it.
        ///
        /// - Throws: `Obstacle` if wrk is not installed.
        func command(connections: Int, seconds: Double) throws -> [String] {
            guard let wrk = ChildProcess.inPath("wrk") else { throw Obstacle(reason: "wrk is not installed") }
            let duration = max(1, Int(seconds.rounded()))
            return [
                wrk.path, "--threads", "1", "--connections", "\(connections)", "--duration", "\(duration)",
                "--script", script.path,
            ]
        }

        /// Has each request show the next cookie, and prints what was measured as the last line.
        private static let script = """
            local requests, last = {}, 0

            function init(arguments)
                for cookie in io.lines(arguments[1]) do
                    table.insert(requests, wrk.format("GET", nil, {Cookie = cookie}))
                end
            end

            function request()
                last = last % #requests + 1
                return requests[last]
            end

            function done(summary, latency)
                for kind, count in pairs(summary.errors) do
                    if count > 0 then
                        io.stderr:write(count, " of ", summary.requests, " requests failed: ", kind, "\\n")
                        os.exit(1)
                    end
                end
                local form = '{"seconds":%f,"requests":%d,"latency":'
                    .. '{"median":%f,"p90":%f,"p99":%f,"p999":%f,"longest":%f,"distribution":[]}}'
                print(string.format(form, summary.duration / 1e6, summary.requests, latency:percentile(50),
                    latency:percentile(90), latency:percentile(99), latency:percentile(99.9), latency.max))
            end

            """
    }

#endif
