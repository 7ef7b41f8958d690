// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Redlock

#if Hummingbird
    import Hummingbird
#endif

extension WorkerMonitor {
    /// Serves `/health` and `/metrics` until the process exits, and returns the address.
    package func serve(at site: ListenerConfiguration) async throws -> String {
        #if Hummingbird
            let router: Router<BasicRequestContext> = Router(options: .autoGenerateHeadEndpoints)
            router.get("health") { _, _ in Response(healthWith: self.problems) }
            router.get("metrics") { _, _ in Response(self.metrics, type: "text/plain; version=0.0.4") }
            return try await site.start(router.buildResponder())
        #else
            throw ListenerConfiguration.missingTraitError
        #endif
    }
}
