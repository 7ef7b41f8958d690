// SPDX-License-Identifier: Apache-2.0

@_exported import PostgreSQLLauncher

/// Starts a PostgreSQL server, runs `body` with it, and ends and removes it.
///
/// - Parameters:
///   - settings: what to set, as `name=value`.
///   - certificates: has the server offer TLS with them.
public func withPostgreSQL<Result>(
    settings: [String] = ["fsync=off"],
    certificates: Certificates? = nil,
    standbyOf primary: PostgreSQLServer? = nil,
    language: String? = nil,
    _ body: (PostgreSQLServer) async throws -> Result
) async throws -> Result {
    let server = try await PostgreSQLServer(
        settings: ["max_connections=50"] + settings,
        tlsFile: certificates?.path,
        primary: primary,
        language: language
    )
    defer { server.stop() }
    return try await body(server)
}
