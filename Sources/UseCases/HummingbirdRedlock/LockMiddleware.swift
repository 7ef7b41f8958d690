// SPDX-License-Identifier: Apache-2.0

#if Hummingbird
    public import Hummingbird
    public import Redlock

    /// Middleware that runs each request under a lock.
    ///
    /// ```swift
    /// router.group("invoices/:id")
    ///     .add(middleware: LockMiddleware(redlock) { _, context in
    ///         "invoices/\(try context.parameters.require("id", as: Int.self))"
    ///     })
    ///     .post { _, context in "sent under \(try context.lease.fencingToken)" }
    /// ```
    ///
    /// The lock is released when the handler returns, so it does not cover a streaming response body. Errors become
    /// responses as in ``RedlockErrorMiddleware``, and a name that no lock can have gets 400 Bad Request.
    public struct LockMiddleware<Context: RequestContext>: RouterMiddleware {
        private let redlock: RedlockClient
        private let slots: Int?
        private let options: LockOptions
        private let name: @Sendable (Request, Context) throws -> String

        /// Creates middleware for an exclusive lock or a semaphore.
        ///
        /// - Parameters:
        ///   - redlock: The lock client.
        ///   - slots: The number of concurrent requests for a name, beyond which they get 429; nil for one, and 409.
        ///   - ttl: The lifetime of the lease without a renewal; 10 s by default.
        ///   - wait: How long a request waits for other holders; 5 s by default.
        ///   - name: Returns the lock's name. Build it from parsed parameters, so that `42` and `042` share a lock.
        public init(
            _ redlock: RedlockClient,
            slots: Int? = nil,
            ttl: Duration = LockOptions().ttl,
            wait: WaitPolicy = .seconds(5),
            name: @escaping @Sendable (Request, Context) throws -> String
        ) {
            self.redlock = redlock
            self.slots = slots
            options = LockOptions(ttl: ttl, wait: wait)
            self.name = name
        }

        /// Runs the handler under the lock, and cancels it if the lease is lost.
        public func handle(
            _ request: Request,
            context: Context,
            next: (Request, Context) async throws -> Response
        ) async throws -> Response {
            let name: String = try name(request, context)
            do { try RedlockClient.validate(name: name) } catch { throw HTTPError(.badRequest, message: error.message) }
            var hasBegun: Bool = false
            do {
                return try await redlock.withLock(name, slots: slots, options: options) { lease in
                    hasBegun = true
                    return try await requestLease.withValue(lease) { try await next(request, context) }
                }
            } catch RedlockError.timedOut where slots != nil && !hasBegun {
                throw HTTPError(.overloaded)
            } catch is CancellationError where !hasBegun {
                throw HTTPError(FailureKind.unavailable)
            } catch {
                throw responseError(for: error, logger: context.logger)
            }
        }
    }

    extension RedlockClient {
        fileprivate func withLock(
            _ name: String,
            slots: Int?,
            options: LockOptions,
            isolation: isolated (any Actor)? = #isolation,
            _ body: nonisolated(nonsending) (Lease<Fenced>) async throws -> Response
        ) async throws -> Response {
            guard let slots else { return try await withLock(name, options: options, body) }
            return try await withSlot(of: name, limit: slots, options: options, body)
        }
    }

    private let requestLease: TaskLocal<Lease<Fenced>?> = TaskLocal(wrappedValue: nil)

    extension RequestContext {
        /// The lease of the innermost ``LockMiddleware`` of this request.
        ///
        /// - Throws: `HTTPError` with 500 if the route has none.
        public var lease: Lease<Fenced> {
            get throws {
                guard let lease = requestLease.get() else {
                    throw HTTPError(.internalServerError, message: "this route has no lock middleware")
                }
                return lease
            }
        }
    }
#endif
