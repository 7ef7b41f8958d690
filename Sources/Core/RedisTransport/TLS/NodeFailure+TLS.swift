// SPDX-License-Identifier: Apache-2.0

#if TLS

    import RedlockSupport
    internal import NIOCore
    internal import NIOSSL
    import PlatformLibc

    /// The name that the TLS library has for what went wrong, such as `WRONG_VERSION_NUMBER`.
    ///
    /// Its own texts are for its developers, and name lines of its source.
    struct TLSReason {
        private let text: String

        init(_ error: any Error) {
            text = String(describing: error)
        }

        /// Whether the reason has one of these names in it.
        func isAnyOf(_ names: String...) -> Bool {
            names.contains { text.contains($0) }
        }

        /// The name as words, in brackets behind a space; nothing if there is none.
        var inBrackets: String {
            guard let start = text.firstRange(of: "OPENSSL_internal:")?.upperBound else { return "" }
            let name = text[start...].prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
            return name.isEmpty ? "" : " (\(name.lowercased().split(separator: "_").joined(separator: " ")))"
        }
    }

    extension NodeFailure {
        /// What an error of TLS means, and what to do about it; nil for an error of another kind.
        ///
        /// - Parameter pipeline: that of the connection, which knows what certificate the server presented.
        init?(tlsError error: any Error, in pipeline: ChannelPipeline?) {
            guard error is NIOSSLError || error is BoringSSLError || error is NIOSSLExtraError else { return nil }
            let certificate = try? pipeline?.syncOperations.nioSSL_peerCertificate()
            let reason = TLSReason(error)
            // Most often a server that ends, or that has too many clients: nothing that an operator must change.
            if reason.isAnyOf("uncleanShutdown", "eofDuringHandshake", "EOF during handshake", "syscallError") {
                self.init(.closed, "the server closed the connection")
            } else {
                self.init(.tls, Self.problem(of: reason, error, certificate))
            }
        }

        private static func problem(
            of reason: TLSReason,
            _ error: any Error,
            _ certificate: NIOSSLCertificate?
        ) -> String {
            if let error = error as? NIOSSLExtraError {
                return error == .failedToValidateHostname
                    ? "the server's certificate is not valid for this host; use a host name from the certificate"
                    : "the TLS server name is not a valid host name"
            }
            if reason.isAnyOf("CERTIFICATE_VERIFY_FAILED") { return certificateProblem(certificate) }
            if reason.isAnyOf("WRONG_VERSION_NUMBER", "HTTP_REQUEST", "UNEXPECTED_RECORD", "UNEXPECTED_MESSAGE") {
                return "the server does not speak TLS on this port; write redis:// for rediss://"
            }
            return refusal(of: reason)
        }

        /// What the server told, in the alerts of RFC 8446 (6.2).
        private static func refusal(of reason: TLSReason) -> String {
            let refused = "the server does not accept the client certificate"
            if reason.isAnyOf("CERTIFICATE_REQUIRED") {
                return "the server requires a client certificate; configure the certificate and key files"
            }
            if reason.isAnyOf("ALERT_UNKNOWN_CA") {
                return "\(refused): the server does not trust its authority, or the certificate file lacks it"
            }
            if reason.isAnyOf("ALERT_CERTIFICATE_EXPIRED") { return "\(refused): it has expired; renew it" }
            if reason.isAnyOf("ALERT_CERTIFICATE_REVOKED") { return "\(refused): it was revoked; use another" }
            let others = [
                "BAD_CERTIFICATE", "UNSUPPORTED_CERTIFICATE", "CERTIFICATE_UNKNOWN", "ACCESS_DENIED", "DECRYPT_ERROR",
            ]
            if others.contains(where: { reason.isAnyOf("ALERT_\($0)") }) {
                return "\(refused)\(reason.inBrackets); use a certificate made for clients of this server"
            }
            if reason.isAnyOf("ALERT_HANDSHAKE_FAILURE") {
                return
                    "the server refused the TLS handshake; it may demand a client certificate, or have no cipher in common"
            }
            if reason.isAnyOf("PROTOCOL_VERSION", "UNSUPPORTED_PROTOCOL") {
                return "the server offers no TLS 1.2 or later; enable it (tls-protocols in redis.conf)"
            }
            if reason.isAnyOf("UNRECOGNIZED_NAME") { return "the server has no certificate for this host name" }
            return "the TLS handshake with the server failed\(reason.inBrackets)"
        }

        /// Why a certificate was not accepted; the library that checks it says only that it was not.
        private static func certificateProblem(_ certificate: NIOSSLCertificate?) -> String {
            let now = time(nil)
            if let certificate, certificate.notValidAfter < now {
                return "the server's certificate expired on \(day(certificate.notValidAfter)); renew it"
            }
            if let certificate, certificate.notValidBefore > now {
                return
                    "the server's certificate is not valid before \(day(certificate.notValidBefore)); is this clock right?"
            }
            return
                "the server's certificate is not accepted: its authority is not trusted, or a CA certificate has "
                + "expired; configure a CA file, or update the pinned certificate"
        }

        /// The UTC date, such as 2026-01-31.
        private static func day(_ time: time_t) -> Substring { Duration.seconds(time).timeText.prefix { $0 != " " } }
    }

#endif
