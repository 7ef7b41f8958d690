// SPDX-License-Identifier: Apache-2.0

package import RedisTransport

/// The settings from which the command and a configuration reader create a client; unset values are nil.
package protocol ConnectionSettings {
    var redis: [String]? { get }
    var password: String? { get }
    var passwordFile: String? { get }
    var authorityFile: String? { get }
    var certificateFile: String? { get }
    var keyFile: String? { get }
    var keyPassphrase: String? { get }
    var tlsServerName: String? { get }
    var pinnedCertificateFile: String? { get }
    var keyPrefix: String? { get }
    var nodeTimeout: Duration? { get }
    var connectTimeout: Duration? { get }
    var outageTolerance: Duration? { get }
    var maximumTTL: Duration? { get }
    var failoverBound: Duration? { get }
    var drift: DriftProfile? { get }
    var quorum: Int? { get }
    var trustsUptime: Bool? { get }
    var assumesNoEviction: Bool? { get }
    var isBestEffort: Bool? { get }
    var acknowledgesVotes: Bool? { get }
}

extension ConnectionSettings {
    package var clientConfiguration: RedlockConfiguration {
        var configuration: RedlockConfiguration = RedlockConfiguration()
        if let nodeTimeout { configuration.nodeTimeout = nodeTimeout }
        if let connectTimeout { configuration.connectTimeout = connectTimeout }
        if let tolerance = outageTolerance {
            configuration.outageTolerance = tolerance
            configuration.toleratesOutageAtStart = true
        }
        if let maximumTTL { configuration.maximumTTL = maximumTTL }
        if let drift { configuration.drift = drift }
        if let keyPrefix { configuration.keyPrefix = keyPrefix }
        configuration.quorum = quorum
        configuration.trustsServerUptime = trustsUptime ?? false
        configuration.failoverBound = failoverBound
        configuration.acknowledgesVotes = acknowledgesVotes
        configuration.isBestEffort = isBestEffort ?? false
        configuration.assumesNoEviction = assumesNoEviction ?? false
        return configuration
    }

    /// Returns the servers, with the passwords and TLS settings that their URLs lack.
    ///
    /// - Parameter origin: The text that precedes the error about a URL.
    /// - Throws: `UsageError`.
    package func endpoints(origin: String) throws -> [RedisEndpoint] {
        let urls: [String] = redis ?? []
        let hasTLSFiles: Bool =
            authorityFile != nil || certificateFile != nil || keyFile != nil
            || tlsServerName != nil || pinnedCertificateFile != nil
        var endpoints: [RedisEndpoint] = []
        for (index, url) in urls.enumerated() {
            var endpoint: RedisEndpoint
            do {
                endpoint = try RedisEndpoint(
                    url: url,
                    defaultPassword: passwordFile == nil ? password : ""
                )
                if let file = passwordFile, endpoint.password == "", endpoint.credentialsProvider == nil {
                    endpoint.credentialsProvider = .passwordFile(file)
                }
            } catch {
                throw UsageError(origin + (urls.count > 1 ? "server \(index + 1): " : "") + error.description)
            }
            if var tls = endpoint.tls {
                tls.certificateAuthorityFile = tls.certificateAuthorityFile ?? authorityFile
                tls.serverName = tls.serverName ?? tlsServerName
                tls.pinnedCertificateFile = tls.pinnedCertificateFile ?? pinnedCertificateFile
                tls.certificateFile = certificateFile ?? tls.certificateFile
                tls.keyFile = keyFile ?? tls.keyFile
                // The passphrase may be set globally, even for commands that use no key.
                tls.keyPassphrase = tls.keyFile == nil ? nil : keyPassphrase
                endpoint.tls = tls
            }
            endpoints.append(endpoint)
        }
        if hasTLSFiles, !endpoints.isEmpty, !endpoints.contains(where: { $0.tls != nil }) {
            throw UsageError("the TLS settings need a rediss:// URL, and there is none")
        }
        return endpoints
    }
}
