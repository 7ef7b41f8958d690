// SPDX-License-Identifier: Apache-2.0
// swift-format-ignore-file: AllPublicDeclarationsHaveDocumentation

import Foundation
import LocalRedis

#if canImport(Glibc)
    import Glibc
#elseif canImport(Darwin)
    import Darwin
#endif

/// A PostgreSQL server of its own, in a folder of its own, that ends with the process that started it.
public final class PostgreSQLServer: Sendable {
    /// What stands in the way of a server.
    public struct Failure: Error, CustomStringConvertible {
        public let description: String
    }

    public let port: Int
    /// Says whether the server takes connections.
    private let readyCheck: String
    private let folder: URL
    private let process: Process
    private let lifeline: Pipe

    /// The connection string, over TCP without TLS.
    public var url: String { "host=127.0.0.1 port=\(port) user=redlock dbname=postgres sslmode=disable" }

    /// The same as the command takes it.
    public var address: String { "postgresql://redlock@127.0.0.1:\(port)/postgres" }

    /// The last lines of what the server wrote.
    public var log: String {
        let text = (try? String(contentsOf: folder.appending(path: "log"), encoding: .utf8)) ?? ""
        return text.split(separator: "\n").suffix(20).joined(separator: "\n")
    }

    /// Starts a server with settings of the form `name=value`.
    ///
    /// - Parameter tlsFile: returns the paths of `server.crt` and `server.key`, to enable TLS.
    public init(
        settings: [String],
        tlsFile: ((String) -> String)? = nil,
        primary: PostgreSQLServer? = nil,
        language: String? = nil
    ) async throws {
        folder = FileManager.default.temporaryDirectory.appending(path: "redlock-postgresql-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        port = try PortChooser.reserveAny()
        let programs = try Self.folderOfPrograms()
        // The server runs as a user that cannot change the machine.
        let asUser = getuid() == 0 ? "setpriv --reuid=postgres --regid=postgres --clear-groups" : ""
        var settings =
            ["port=\(port)", "listen_addresses=127.0.0.1", "unix_socket_directories="] + settings
        // gettext ignores LANGUAGE in the plain C locale.
        if language != nil { settings.append("lc_messages=C.UTF-8") }
        if let tlsFile {
            for name in ["server.crt", "server.key"] {
                try FileManager.default.copyItem(atPath: tlsFile(name), toPath: folder.path + "/" + name)
            }
            settings += ["ssl=on", "ssl_cert_file=\(folder.path)/server.crt", "ssl_key_file=\(folder.path)/server.key"]
        }
        let creation: String =
            primary.map { "pg_basebackup' -R -c fast -d '\($0.url)'" }
            ?? "initdb' -A trust -U redlock --no-locale -E UTF8"
        let script = """
            set -e
            cd "$1"
            # A copy of a new cluster takes a fraction of the time of initdb.
            template=\(primary == nil ? "${REDLOCK_TEST_CACHE:+$REDLOCK_TEST_CACHE/postgresql}" : "")
            if [ -e "$template/ready" ]; then cp -Rp "$template/data" data; fi
            if [ -n "\(asUser)" ]; then chown -R postgres:postgres "$1"; fi
            chmod 700 "$1"
            if [ -e server.key ]; then chmod 600 server.key; fi
            [ -d data ] || \(asUser) '\(programs)/\(creation) -D "$1/data" --no-sync >initdb.log 2>&1
            if mkdir "$template" 2>/dev/null; then cp -Rp data "$template" && touch "$template/ready"; fi
            export LANGUAGE=\(language ?? "en")
            # Started again after a crash, until it is no longer wanted.
            until [ -e unwanted ]; do
                \(asUser) '\(programs)/postgres' -D "$1/data" \(settings.map { "-c '\($0)'" }.joined(separator: " ")) \
                    >>log 2>&1 &
                echo $! >pid.new
                mv pid.new pid
                if [ -e unwanted ]; then kill -QUIT $!; fi
                wait $! || true
            done </dev/null &
            # The other end of standard input is held by the process that wants the server.
            read -r _ || true
            touch unwanted
            kill -CONT "$(cat pid)" 2>/dev/null || true
            kill -QUIT "$(cat pid)" 2>/dev/null || true
            wait
            """
        process = Process()
        lifeline = Pipe()
        process.executableURL = URL(filePath: "/bin/sh")
        process.arguments = ["-c", script, "sh", folder.path]
        process.standardInput = lifeline
        try process.run()
        readyCheck = "'\(programs)/pg_isready' -q -h 127.0.0.1 -p \(port)"
        if try await becomesReady() { return }
        try? lifeline.fileHandleForWriting.close()
        var reason = ""
        for name in ["initdb.log", "log"] {
            reason += (try? String(contentsOf: folder.appending(path: name), encoding: .utf8)) ?? ""
        }
        try? FileManager.default.removeItem(at: folder)
        throw Failure(description: "no PostgreSQL server: \(reason)")
    }

    /// The process of the server itself; nil before it was started.
    public var processID: Int32? {
        let text = try? String(contentsOf: folder.appending(path: "pid"), encoding: .utf8)
        return text.flatMap { Int32($0.trimmingCharacters(in: .whitespacesAndNewlines)) }
    }

    /// Makes a further database, and answers its connection string.
    public func newDatabase(_ name: String) throws -> String {
        guard Self.shell("'\(try Self.folderOfPrograms())/createdb' -h 127.0.0.1 -p \(port) -U redlock \(name)") else {
            throw Failure(description: "the database \(name) was not made: \(log)")
        }
        return "\(url) dbname=\(name)"
    }

    /// Runs the statements of a file.
    public func run(file: String) throws {
        let psql = "'\(try Self.folderOfPrograms())/psql' -qX -v ON_ERROR_STOP=1 -o /dev/null"
        guard Self.shell("\(psql) -f '\(file)' '\(url)'") else {
            throw Failure(description: "\(file) was refused: \(log)")
        }
    }

    /// Ends the server as a crash does, and returns when it is there again with all that was committed.
    public func crash() async throws {
        guard let processID else { throw Failure(description: "the server was never started") }
        kill(processID, SIGQUIT)
        guard try await becomesReady(insteadOf: processID) else {
            throw Failure(description: "the server did not come back: \(log)")
        }
    }

    private func becomesReady(insteadOf former: Int32? = nil) async throws -> Bool {
        for _ in 0..<600 {
            if processID != former, Self.shell(readyCheck) { return true }
            guard process.isRunning else { break }
            try await Task.sleep(for: .milliseconds(50))
        }
        return false
    }

    /// Crashes the server for good.
    public func halt() {
        try? lifeline.fileHandleForWriting.close()
        process.waitUntilExit()
    }

    public func stop() {
        halt()
        try? FileManager.default.removeItem(at: folder)
        PortChooser.giveBack(port)
    }

    /// Where `initdb` and `postgres` are; packages do not put them into the search path.
    private static func folderOfPrograms() throws -> String {
        if let folder = ProcessInfo.processInfo.environment["REDLOCK_TEST_POSTGRESQL"] { return folder }
        let debian = "/usr/lib/postgresql"
        let versions = (try? FileManager.default.contentsOfDirectory(atPath: debian)) ?? []
        let folders =
            versions.sorted { ($0 as NSString).intValue > ($1 as NSString).intValue }.map { "\(debian)/\($0)/bin" }
            + (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map(String.init)
        guard let folder = folders.first(where: { FileManager.default.isExecutableFile(atPath: "\($0)/initdb") }) else {
            throw Failure(description: "there is no initdb: install postgresql")
        }
        return folder
    }

    private static func shell(_ command: String) -> Bool {
        let process = Process()
        process.executableURL = URL(filePath: "/bin/sh")
        process.arguments = ["-c", command]
        guard (try? process.run()) != nil else { return false }
        process.waitUntilExit()
        return process.terminationStatus == 0
    }
}
