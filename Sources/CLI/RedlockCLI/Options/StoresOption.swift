// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import FencedStorage
import Redlock

/// Stores that a command looks into, whatever they have.
struct StoresOption: ParsableArguments {
    @Option(
        name: .customLong("store"),
        parsing: .unconditionalSingleValue,
        help: ArgumentHelp(
            "A store: sqlite:PATH, postgresql://… or redis://…; repeatable.",
            discussion:
                "Put a URL with a password in a variable such as REDLOCK_LEDGER, or in the configuration file.",
            valueName: "url"
        )
    )
    var urls: [String] = []

    func validate() throws {
        for url in urls { try StoreURL.requireNoPassword(in: url, of: .ledger, option: "--store") }
    }
}

extension StoreURL {
    /// Refuses a URL with a password as an option, and says where it can stand.
    ///
    /// - Parameter option: the option with the URL, if it is not that of the contents.
    static func requireNoPassword(in url: String?, of contents: StoreContents, option: String? = nil) throws {
        guard let url, StoreAddress.hasPassword(url) else { return }
        let (option, variable, setting) = (
            option ?? contents.naming.option, contents.naming.variable, contents.naming.setting
        )
        throw ValidationError(
            """
            \(option): every user of this machine can see a password on the command line; put the URL into \(variable), or as \
            "\(setting)" into the --config file
            """
        )
    }
}

extension Settings {
    /// The stores that the options, the environment and the file name for any use, each once.
    ///
    /// - Parameter more: the URLs of further stores, which come first.
    func stores(and more: [String]) throws(UsageError) -> [StoreURL] {
        let named = [values.ledger, values.poolStore, values.sagas, values.stock, values.sessions].compactMap(\.self)
        var known: Set<String> = []
        return try (more + named).filter { known.insert($0).inserted }.map { text throws(UsageError) in
            try StoreURL(text)
        }
    }

    /// The lock servers, which a store must not be one of.
    var lockNodes: StoreDiagnosis.LockNodes {
        StoreDiagnosis.LockNodes(keyPrefix: configuration.keyPrefix, endpoints: endpoints)
    }
}
