// SPDX-License-Identifier: Apache-2.0

import RedisTransport
import Redlock

/// Comma-separated server URLs.
package enum ServerList {
    /// The URLs of a comma-separated list; blanks and empty entries say nothing.
    package static func urls(in list: String) -> [String] {
        list.utf8.split(separator: UInt8(ascii: ",")).map { Substring($0).withoutBlankEnds }.filter { !$0.isEmpty }
    }

    /// The URLs of repeated options or of a JSON array, each of which may be a list.
    ///
    /// A single URL keeps the commas in its password.
    package static func urls(inEach entries: [String]) -> [String] {
        entries.flatMap { entry in
            let parts: [String] = urls(in: entry)
            let isSingleURL: Bool = parts.count > 1 && (try? RedisEndpoint(url: entry, defaultPassword: "")) != nil
            return isSingleURL || parts.isEmpty ? [entry] : parts
        }
    }

    /// The index of the first entry that lacks a scheme, and is not an unambiguous `host:port`.
    ///
    /// Beside a URL with TLS, credentials or a topology, `host:port` may be meant to share them, or be part of a password.
    package static func firstEntryNeedingScheme(_ urls: [String]) -> Int? {
        let entries: [RedisURLText] = urls.map(RedisURLText.init)
        let arePlain: Bool = entries.allSatisfy {
            $0.userInformation == nil && ["", "redis", "redis+unix"].contains($0.canonicalScheme)
        }
        return entries.firstIndex { $0.scheme.isEmpty && !($0.isBareAddress && arePlain) }
    }

    /// The list for a command that must not know the passwords: each URL without user and password.
    ///
    /// Nil if any entry is no URL then: a comma inside a password may have split it, and a part of a password cannot be
    /// told from the rest.
    package static func listWithoutSecrets(_ list: String) -> String? {
        guard firstEntryNeedingScheme(urls(in: list)) == nil else { return nil }
        let urls: [String] = urls(in: list).map { RedisURLText($0).withoutUserInformation ?? "" }
        return urls.allSatisfy { (try? RedisEndpoint(url: $0)) != nil } ? urls.joined(separator: ",") : nil
    }
}
