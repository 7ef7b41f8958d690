// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Dashboard

extension ListenerConfiguration {
    /// Parses the value of `--listen`.
    static func option(_ text: String) throws -> ListenerConfiguration {
        let colon: String.Index? = text.lastIndex(of: ":")
        guard let port = UInt16(text[(colon.map(text.index(after:)) ?? text.startIndex)...]) else {
            throw ValidationError("write PORT or HOST:PORT")
        }
        let host: String = colon.map { text[..<$0].filter { !"[]".contains($0) } } ?? "127.0.0.1"
        return ListenerConfiguration(
            bind: host.isEmpty ? "0.0.0.0" : host,
            port: Int(port),
            hostNames: [],
            certificateFile: nil,
            keyFile: nil
        )
    }
}
