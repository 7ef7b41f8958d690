// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Redlock

#if Hummingbird
    import Hummingbird
#endif

extension ListenerConfiguration {
    /// Answers every request with 200 or 503 until the process exits, and returns the address.
    ///
    /// - Parameter problems: returns the reasons for a 503; none for a 200.
    package func serveProbes(problems: @escaping @Sendable () -> [String]) async throws -> String {
        #if Hummingbird
            // Load balancers differ in the path and the method of their checks.
            try await start(CallbackResponder<BasicRequestContext> { _, _ in Response(healthWith: problems()) })
        #else
            throw Self.missingTraitError
        #endif
    }

    #if Hummingbird
        /// Serves in the background, and returns the address once the server listens.
        func start(_ responder: some HTTPResponder<BasicRequestContext>) async throws -> String {
            let (addresses, sink):
                (AsyncThrowingStream<String, any Error>, AsyncThrowingStream<String, any Error>.Continuation) =
                    AsyncThrowingStream.makeStream()
            Task {
                do { try await serve(responder, options: "--listen") { sink.yield($0) } } catch {
                    sink.finish(throwing: error)
                }
            }
            for try await address in addresses { return address }
            throw CancellationError()
        }
    #else
        static let missingTraitError: UsageError = UsageError(
            "--listen needs a redlock that was built with the trait Hummingbird"
        )
    #endif
}
