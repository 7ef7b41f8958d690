// SPDX-License-Identifier: Apache-2.0

import LockCore

extension LockClient {
    /// Runs the body under a lock that is free, or returns nil without waiting.
    ///
    /// It takes the arguments of `withLock`, and ignores the `wait` of the options.
    ///
    /// - Throws: as `withLock`, except for `timedOut`.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ resource: String,
        options: LockOptions = LockOptions(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Fencing>) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(LockKind.exclusive(named: resource), options: options, body)
    }

    /// Runs the body under a lock that is free, with a TTL, or returns nil without waiting.
    ///
    /// It takes the arguments of `withLock`.
    ///
    /// - Throws: as `withLock`, except for `timedOut`.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ resource: String,
        ttl: Duration,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Fencing>) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(LockKind.exclusive(named: resource), options: LockOptions(ttl: ttl), body)
    }

    func withLockIfAvailable<Kind, Result>(
        _ lock: LockKind,
        options: LockOptions,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Kind>) async throws -> Result
    ) async throws -> Result? {
        var options: LockOptions = options
        var hasBegun: Bool = false
        options.wait = .never
        do {
            return try await withLock(lock, options: options) { (lease: Lease<Kind>) in
                hasBegun = true
                return try await body(lease)
            }
        } catch let error as RedlockError where error.code == .timedOut && !hasBegun {
            return nil
        }
    }
}

extension RedlockClient {
    /// Runs the body under a shared or exclusive lock that is free, or returns nil without waiting.
    ///
    /// It takes the arguments of `withLock`, and ignores the `wait` of the options.
    ///
    /// - Throws: as `withLock`, except for `timedOut`.
    @discardableResult
    public func withLockIfAvailable<Mode: LockMode, Result>(
        _ resource: String,
        mode: Mode,
        options: LockOptions = LockOptions(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Mode.Fencing>) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(Mode.lock(named: resource), options: options, body)
    }

    /// Runs the body under a shared or exclusive lock that is free, with a TTL, or returns nil without waiting.
    ///
    /// It takes the arguments of `withLock`.
    ///
    /// - Throws: as `withLock`, except for `timedOut`.
    @discardableResult
    public func withLockIfAvailable<Mode: LockMode, Result>(
        _ resource: String,
        mode: Mode,
        ttl: Duration,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Mode.Fencing>) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(Mode.lock(named: resource), options: LockOptions(ttl: ttl), body)
    }

    /// Runs the body under several locks that are all free, or returns nil without waiting.
    ///
    /// It takes the arguments of `withLock`, and ignores the `wait` of the options.
    ///
    /// - Throws: as `withLock`, except for `timedOut`.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ resources: [String],
        options: LockOptions = LockOptions(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Fenced>) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(LockKind.exclusive(named: resources), options: options, body)
    }

    /// Runs the body under several locks that are all free, with a TTL, or returns nil without waiting.
    ///
    /// It takes the arguments of `withLock`.
    ///
    /// - Throws: as `withLock`, except for `timedOut`.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ resources: [String],
        ttl: Duration,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Fenced>) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(LockKind.exclusive(named: resources), options: LockOptions(ttl: ttl), body)
    }

    /// Runs the body under a free slot of a semaphore, or returns nil without waiting.
    ///
    /// It takes the arguments of `withSlot`, and ignores the `wait` of the options.
    ///
    /// - Throws: as `withSlot`, except for `timedOut`.
    @discardableResult
    public func withSlotIfAvailable<Result>(
        of resource: String,
        limit: Int,
        options: LockOptions = LockOptions(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Fenced>) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(LockKind.slot(named: resource, count: limit), options: options, body)
    }

    /// Runs the body under a free slot of a semaphore, with a TTL, or returns nil without waiting.
    ///
    /// It takes the arguments of `withSlot`.
    ///
    /// - Throws: as `withSlot`, except for `timedOut`.
    @discardableResult
    public func withSlotIfAvailable<Result>(
        of resource: String,
        limit: Int,
        ttl: Duration,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Fenced>) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(
            LockKind.slot(named: resource, count: limit),
            options: LockOptions(ttl: ttl),
            body
        )
    }
}
