// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import FencedStorage
import Foundation
import RedisTransport
import Redlock
import Synchronization

/// Builds the command's environment: this process's variables without credentials, plus those that describe the lock.
///
/// Entries are bytes rather than strings, because a variable that is not valid UTF-8 must reach the command unchanged.
package enum ChildEnvironment {
    package static let heldVariable: String = "REDLOCK_HELD"
    package static let unitsVariable: String = "REDLOCK_UNITS"
    package static let unitPrefix: String = "REDLOCK_UNIT_"

    /// Variables that hold a password, or the secret of a lock.
    private static let secretVariables: Set<String> = [
        "REDLOCK_REDIS_PASSWORD", "REDLOCK_TOKEN", "REDLOCK_TLS_KEY_PASSPHRASE",
        "REDLOCK_ACTION_TOKEN",
    ]

    private static let base: Mutex<[[UInt8]]> = Mutex(withoutSecrets(InheritedState.ofThisProcess.environment))

    /// The environment of this process, without its own secrets and with the overrides.
    package static var inherited: [[UInt8]] { base.withLock(\.self) }

    /// Sets a variable for all later children, or unsets it.
    package static func override(_ variable: String, with value: String?) {
        base.withLock { entries in
            entries.removeAll { name(of: $0) == variable }
            if let value { entries.append(Array("\(variable)=\(value)".utf8)) }
        }
    }

    /// Returns the variable that replaces a store's, so that a job's commands do not fall back to another store.
    package static func marker(forWithheld variable: String) -> String {
        variable.replacing("REDLOCK_", with: "REDLOCK_WITHHELD_")
    }

    package static func withoutSecrets(_ environment: [[UInt8]]) -> [[UInt8]] {
        environment.compactMap { entry in
            switch name(of: entry) {
            case let name where secretVariables.contains(name): nil
            case "REDLOCK_REDIS": withoutUserInformation(entry)
            case "REDLOCK_STORE", "REDLOCK_LEDGER", "REDLOCK_SESSIONS", "REDLOCK_STOCK", "REDLOCK_POOL_STORE",
                "REDLOCK_SAGAS":
                StoreAddress.hasPassword(value(of: entry))
                    ? Array("\(marker(forWithheld: name(of: entry)))=1".utf8) : entry
            default: entry
            }
        }
    }

    /// Adds the variables that describe a lock.
    ///
    /// - Parameters:
    ///   - names: the locked names, which are joined with line feeds because no name can contain one.
    ///   - deadlineMilliseconds: the Unix time by which the hold ends, if it is bounded.
    package static func entries(
        inherited: [[UInt8]],
        names: [String],
        _ grant: Grant,
        deadlineMilliseconds: Int64?
    ) -> [[UInt8]] {
        var added = [("REDLOCK_NAME", names.joined(separator: "\n")), ("REDLOCK_OWNER", grant.lease.ownerLabel)]
        added.append((heldVariable, heldNames(inherited, names).joined(separator: "\n")))
        if let fencingToken = grant.lease.token { added.append(("REDLOCK_FENCING_TOKEN", fencingToken.description)) }
        if let slot = grant.lease.slot { added.append(("REDLOCK_SLOT", String(slot))) }
        if let deadlineMilliseconds { added.append(("REDLOCK_DEADLINE_MS", String(deadlineMilliseconds))) }
        added += grant.environment.map { ($0.name, $0.value) }
        // An inherited token or deadline belongs to an outer lock, and would be mistaken for this lock's.
        let replaced: Set<String> = Set([
            "REDLOCK_NAME", "REDLOCK_OWNER", "REDLOCK_FENCING_TOKEN", "REDLOCK_SLOT", "REDLOCK_DEADLINE_MS",
            heldVariable,
        ]).union(added.map(\.0))
        // The units of an outer claim would be mistaken for this claim's.
        let hasUnits = grant.environment.contains { $0.name == unitsVariable }
        let kept: [[UInt8]] = inherited.filter { entry in
            let name: String = name(of: entry)
            return !replaced.contains(name) && !(hasUnits && name.hasPrefix(unitPrefix))
        }
        return kept + added.map { Array("\($0.0)=\($0.1)".utf8) }
    }

    /// Returns the names of all locks that are held while the command runs: the outer locks, then `names`.
    private static func heldNames(_ inherited: [[UInt8]], _ names: [String]) -> [String] {
        let outerNames = (value(of: heldVariable, in: inherited) ?? "").split(separator: "\n").map(String.init)
        return outerNames.filter { !names.contains($0) } + names
    }

    private static func withoutUserInformation(_ entry: [UInt8]) -> [UInt8]? {
        ServerList.listWithoutSecrets(value(of: entry)).map { Array("REDLOCK_REDIS=\($0)".utf8) }
    }

    private static func value(of entry: [UInt8]) -> String {
        String(String(decoding: entry, as: UTF8.self).drop { $0 != "=" }.dropFirst())
    }

    /// Returns the name of the variable that an entry sets.
    package static func name(of entry: [UInt8]) -> String {
        String(decoding: entry.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self)
    }

    /// Returns the value of a variable, or nil if it is not set.
    package static func value(of name: String, in environment: [[UInt8]]) -> String? {
        let entryPrefix = Array("\(name)=".utf8)
        let entry = environment.first { $0.starts(with: entryPrefix) }
        return entry.map { String(decoding: $0.dropFirst(entryPrefix.count), as: UTF8.self) }
    }
}
