// SPDX-License-Identifier: Apache-2.0

#if AsyncHTTPClient
    public import AsyncHTTPClient
    import Logging
    public import MicroservicesCoordination

    extension HTTPParticipant {
        /// Creates a participant that counts an empty 200 or 201 as a success, and logs each as a warning.
        @available(*, deprecated, message: "this takes a proxy's empty 200 for a success; use init(name:url:)")
        public init(
            _ name: String,
            url: String,
            client: HTTPClient = .shared,
            headers: @escaping @Sendable () async throws -> [String: String] = { [:] }
        ) throws(SagaError) {
            try self.init(name: name, url: url, acceptsEmptyReplies: true, client: client, headers: headers)
            logger = Logger(label: "redlock.saga-http")
        }
    }
#endif
