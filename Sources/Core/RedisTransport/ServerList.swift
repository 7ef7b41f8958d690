// SPDX-License-Identifier: Apache-2.0

package import RedlockSupport

/// Parses comma-separated lists of server URLs.
package enum ServerList {
    /// Splits a comma-separated list, ignoring surrounding spaces and empty entries.
    package static func urls(in list: String) -> [String] {
        list.utf8.split(separator: UInt8(ascii: ",")).map { Substring($0).trimmingWhitespace }.filter { !$0.isEmpty }
    }

    /// Returns the URLs from repeated options or a JSON array, where each entry may itself be a list.
    ///
    /// An entry that is one valid URL is not split, because its password may contain commas.
    package static func urls(inEach entries: [String]) -> [String] {
        entries.flatMap { entry in
            let parts: [String] = urls(in: entry)
            let isSingleURL: Bool = parts.count > 1 && (try? RedisEndpoint(url: entry, defaultPassword: "")) != nil
            return isSingleURL || parts.isEmpty ? [entry] : parts
        }
    }

    /// Returns the index of the first entry that lacks a scheme and is not an unambiguous `host:port`.
    ///
    /// Next to a URL with TLS, credentials or a topology, `host:port` is ambiguous: it may be meant to share those
    /// settings, or be part of a password.
    package static func firstEntryNeedingScheme(_ urls: [String]) -> Int? {
        let entries: [RedisURLText] = urls.map(RedisURLText.init)
        let arePlain: Bool = entries.allSatisfy {
            $0.userInformation == nil && ["", "redis", "redis+unix"].contains($0.canonicalScheme)
        }
        return entries.firstIndex { $0.scheme.isEmpty && !($0.isBareAddress && arePlain) }
    }

    /// Checks that a list is not empty and that its entries have the required schemes.
    ///
    /// Errors omit the entries, because one may be part of a password that was split at a comma.
    package static func check(_ urls: [String], origin: String) throws(UsageError) {
        guard !urls.isEmpty else {
            throw UsageError("\(origin) is set and names no server; name some, separated by commas, or unset it")
        }
        guard urls.count > 1, let index = firstEntryNeedingScheme(urls) else { return }
        throw UsageError(
            "\(origin): entry \(index + 1) of \(urls.count) does not begin with redis:// or another Redis scheme;"
                + " a comma inside a password must be written %2C"
        )
    }

    /// Returns whether two lists name the same servers and databases, however they spell and order them.
    package static func areSame(_ first: [String], _ second: [String]) -> Bool {
        func identities(_ urls: [String]) -> Set<[AnyHashable]> {
            Set(
                urls.map { url in
                    guard let server = try? RedisEndpoint(url: url, defaultPassword: "") else { return [url] }
                    return [Set([server.address] + server.additionalAddresses), server.database, server.topology]
                }
            )
        }
        return identities(first) == identities(second)
    }

    /// Returns the list with the user name and password removed from each URL.
    ///
    /// Returns nil if any entry is not a valid URL: a comma inside a password may have split a URL, and the remaining
    /// entry could leak part of that password.
    package static func listWithoutSecrets(_ list: String) -> String? {
        guard firstEntryNeedingScheme(urls(in: list)) == nil else { return nil }
        let urls: [String] = urls(in: list).map { RedisURLText($0).withoutUserInformation ?? "" }
        return urls.allSatisfy { (try? RedisEndpoint(url: $0)) != nil } ? urls.joined(separator: ",") : nil
    }
}
