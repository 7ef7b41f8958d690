// SPDX-License-Identifier: Apache-2.0

// Forms that take the two commonest options directly. They are disfavoured, so that a call with neither is unambiguous.

extension LockClient {
    /// Runs the body under a lock.
    @_disfavoredOverload
    public func withLock<Result>(
        _ resource: String,
        ttl: Duration = LockOptions().ttl,
        wait: WaitPolicy = .forever,
        isolation: isolated (any Actor)? = #isolation,
        _ body: (Lease<Fencing>) async throws -> Result
    ) async throws -> Result {
        try await withLock(resource, options: LockOptions(ttl: ttl, wait: wait), body)
    }

    /// Acquires a lock.
    @_disfavoredOverload
    public func acquire(
        _ resource: String,
        ttl: Duration = LockOptions().ttl,
        wait: WaitPolicy = .forever,
        renewal: Renewal = .manual
    ) async throws -> Lease<Fencing> {
        try await acquire(resource, options: LockOptions(ttl: ttl, wait: wait), renewal: renewal)
    }

    /// Acquires a lock without waiting, or returns nil.
    @_disfavoredOverload
    public func tryAcquire(
        _ resource: String,
        ttl: Duration,
        renewal: Renewal = .manual
    ) async throws -> Lease<Fencing>? {
        try await tryAcquire(resource, options: LockOptions(ttl: ttl), renewal: renewal)
    }
}

extension RedlockClient {
    /// Runs the body under a shared or exclusive lock.
    @_disfavoredOverload
    public func withLock<Mode: LockMode, Result>(
        _ resource: String,
        mode: Mode,
        ttl: Duration = LockOptions().ttl,
        wait: WaitPolicy = .forever,
        isolation: isolated (any Actor)? = #isolation,
        _ body: (Lease<Mode.Fencing>) async throws -> Result
    ) async throws -> Result {
        try await withLock(resource, mode: mode, options: LockOptions(ttl: ttl, wait: wait), body)
    }

    /// Acquires a shared or exclusive lock.
    @_disfavoredOverload
    public func acquire<Mode: LockMode>(
        _ resource: String,
        mode: Mode,
        ttl: Duration = LockOptions().ttl,
        wait: WaitPolicy = .forever,
        renewal: Renewal = .manual
    ) async throws -> Lease<Mode.Fencing> {
        try await acquire(resource, mode: mode, options: LockOptions(ttl: ttl, wait: wait), renewal: renewal)
    }

    /// Acquires a shared or exclusive lock without waiting, or returns nil.
    @_disfavoredOverload
    public func tryAcquire<Mode: LockMode>(
        _ resource: String,
        mode: Mode,
        ttl: Duration,
        renewal: Renewal = .manual
    ) async throws -> Lease<Mode.Fencing>? {
        try await tryAcquire(resource, mode: mode, options: LockOptions(ttl: ttl), renewal: renewal)
    }

    /// Runs the body under several locks.
    @_disfavoredOverload
    public func withLock<Result>(
        _ resources: [String],
        ttl: Duration = LockOptions().ttl,
        wait: WaitPolicy = .forever,
        isolation: isolated (any Actor)? = #isolation,
        _ body: (Lease<Fenced>) async throws -> Result
    ) async throws -> Result {
        try await withLock(resources, options: LockOptions(ttl: ttl, wait: wait), body)
    }

    /// Acquires several locks.
    @_disfavoredOverload
    public func acquire(
        _ resources: [String],
        ttl: Duration = LockOptions().ttl,
        wait: WaitPolicy = .forever,
        renewal: Renewal = .manual
    ) async throws -> Lease<Fenced> {
        try await acquire(resources, options: LockOptions(ttl: ttl, wait: wait), renewal: renewal)
    }

    /// Acquires several locks without waiting, or returns nil.
    @_disfavoredOverload
    public func tryAcquire(
        _ resources: [String],
        ttl: Duration,
        renewal: Renewal = .manual
    ) async throws -> Lease<Fenced>? {
        try await tryAcquire(resources, options: LockOptions(ttl: ttl), renewal: renewal)
    }

    /// Runs the body under a slot of a semaphore.
    @_disfavoredOverload
    public func withSlot<Result>(
        of resource: String,
        limit: Int,
        ttl: Duration = LockOptions().ttl,
        wait: WaitPolicy = .forever,
        isolation: isolated (any Actor)? = #isolation,
        _ body: (Lease<Fenced>) async throws -> Result
    ) async throws -> Result {
        try await withSlot(of: resource, limit: limit, options: LockOptions(ttl: ttl, wait: wait), body)
    }

    /// Acquires a slot of a semaphore.
    @_disfavoredOverload
    public func acquireSlot(
        of resource: String,
        limit: Int,
        ttl: Duration = LockOptions().ttl,
        wait: WaitPolicy = .forever,
        renewal: Renewal = .manual
    ) async throws -> Lease<Fenced> {
        try await acquireSlot(of: resource, limit: limit, options: LockOptions(ttl: ttl, wait: wait), renewal: renewal)
    }

    /// Acquires a slot of a semaphore without waiting, or returns nil.
    @_disfavoredOverload
    public func tryAcquireSlot(
        of resource: String,
        limit: Int,
        ttl: Duration,
        renewal: Renewal = .manual
    ) async throws -> Lease<Fenced>? {
        try await tryAcquireSlot(of: resource, limit: limit, options: LockOptions(ttl: ttl), renewal: renewal)
    }
}

extension WaitPolicy {
    /// Waits for at most this many seconds.
    public static func seconds(_ count: some BinaryInteger) -> WaitPolicy { .atMost(.seconds(count)) }

    /// Waits for at most this many seconds.
    public static func seconds(_ count: Double) -> WaitPolicy { .atMost(.seconds(count)) }

    /// Waits for at most this many milliseconds.
    public static func milliseconds(_ count: some BinaryInteger) -> WaitPolicy { .atMost(.milliseconds(count)) }
}
