// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import FencedStorage
import Redlock

/// The option that names the stores on which a command operates, whichever modules they contain.
struct StoresOption: ParsableArguments {
    @Option(
        name: .customLong("store"),
        parsing: .unconditionalSingleValue,
        help: ArgumentHelp(
            "A store: sqlite:PATH, postgresql://… or redis://…; repeatable.",
            discussion:
                "Put a URL with a password in a variable such as REDLOCK_STORE, or in the configuration file.",
            valueName: "url"
        )
    )
    var urls: [String] = []

    func validate() throws {
        for url in urls { try StoreURL.requireNoPassword(in: url, of: .ledger, option: "--store") }
    }
}

extension StoreURL {
    /// Rejects a URL with a password on the command line, and suggests where to put it instead.
    ///
    /// - Parameter option: the option to name in the error, if it is not the usual one for `contents`.
    static func requireNoPassword(in url: String?, of contents: StoreContents, option: String? = nil) throws {
        guard let url, StoreAddress.hasPassword(url) else { return }
        let option = option ?? contents.settingNames.option
        let variable = contents.settingNames.variable
        let setting = contents.settingNames.setting
        throw ValidationError(
            """
            \(option): every user of this machine can see a password on the command line; put the URL into \(variable), or as \
            "\(setting)" into the --config file
            """
        )
    }
}

extension UsageError {
    static let noStore: UsageError = UsageError(
        "no store is configured in the environment or the configuration file: pass --store"
    )
}

extension Settings {
    /// Returns the distinct stores that are configured for any module.
    ///
    /// - Parameter more: the URLs of additional stores, which come first.
    func stores(and more: [String]) throws(UsageError) -> [StoreURL] {
        let named: [String] = StoreContents.allCases.compactMap(values.store(of:))
        var known: Set<String> = []
        return try (more + named).filter { known.insert($0).inserted }.map { text throws(UsageError) in
            try StoreURL(text)
        }
    }

    /// The lock servers, which must not also be used as stores.
    var lockNodes: StoreDiagnosis.LockNodes {
        StoreDiagnosis.LockNodes(keyPrefix: configuration.keyPrefix, endpoints: endpoints)
    }
}
