// SPDX-License-Identifier: Apache-2.0

/// Runs a closure with private Redis servers, and removes them and their files when it returns or throws.
///
/// New servers start in quarantine; call `RedlockClient.enrolNewSet(nodes:)` to use them immediately.
///
/// ```swift
/// try await withLocalRedis(nodes: 5) { redis in
///     let client = try RedlockClient(nodes: redis.urls)
///     await redis[0].kill()
///     ...
/// }
/// ```
/// - Throws: Any error from `body`, or ``LocalRedisError`` if the servers cannot be started or removed.
public func withLocalRedis<Result>(
    nodes count: Int,
    options: LocalRedisOptions = LocalRedisOptions(),
    isolation: isolated (any Actor)? = #isolation,
    _ body: nonisolated(nonsending) (LocalRedisSet) async throws -> Result
) async throws -> Result {
    let set = try await LocalRedisSet.start(nodes: count, options: options)
    let result: Result
    do {
        result = try await body(set)
    } catch {
        try? await set.remove()
        throw error
    }
    try await set.remove()
    return result
}
