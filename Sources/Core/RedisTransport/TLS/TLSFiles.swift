// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The contents of the files that TLS settings name.
struct TLSFiles: Equatable, Sendable {
    private var contents: [String: [UInt8]] = [:]

    /// Reads the files; a pipe can be read only once, and keeps its previous contents.
    init(_ settings: TLSSettings, previous: TLSFiles?) throws(NodeFailure) {
        guard (settings.certificateFile == nil) == (settings.keyFile == nil) else {
            throw NodeFailure(.tls, "a client certificate needs both its certificate file and its key file")
        }
        guard settings.keyPassphrase == nil || settings.keyFile != nil else {
            throw NodeFailure(.tls, "there is a passphrase for a key, and no key file")
        }
        let files: [(path: String?, role: String)] = [
            (settings.certificateAuthorityFile, "the CA file"), (settings.certificateFile, "the certificate file"),
            (settings.keyFile, "the key file"), (settings.pinnedCertificateFile, "the pinned certificate"),
        ]
        for case (let path?, let role) in files where contents[path] == nil {
            if let previous, !SettingsFile.isRegular(path) {
                contents[path] = previous[path]
                continue
            }
            do throws(SettingsFile.Failure) {
                contents[path] = try SettingsFile.contents(path: path)
            } catch {
                throw NodeFailure(.tls, "\(role) \(path) cannot be read: \(error)")
            }
        }
    }

    subscript(path: String) -> [UInt8] { contents[path] ?? [] }
}
