// SPDX-License-Identifier: Apache-2.0

#if ConfigurationSupport
    public import Configuration

    extension StoreAddress {
        /// Reads the URL of a store from a setting that has the command's name.
        ///
        /// ```swift
        /// let config = ConfigReader(provider: EnvironmentVariablesProvider()).scoped(to: "redlock")
        /// let database = try await StoreAddress(config: config, key: "sagas").openDatabase()
        /// ```
        ///
        /// - Parameters:
        ///   - config: The settings.
        ///   - key: A module's own setting: `ledger`, `sagas`, `stock`, `sessions` or `pool-store`. If it is unset,
        ///     `store` applies.
        /// - Throws: ``StorageError`` with `invalidConnectionString` if there is no URL, or it is not that of a store.
        public init(config: ConfigReader, key: String = "store") throws(StorageError) {
            let keys: [String] = key == "store" ? [key] : [key, "store"]
            for key in keys {
                guard let text = config.string(forKey: ConfigKey(key), isSecret: true), !text.isEmpty else { continue }
                guard let address = StoreAddress(text) else {
                    throw StorageError(
                        .invalidConnectionString,
                        "the setting \(key) must be sqlite:PATH, postgresql://HOST/DATABASE or redis://HOST"
                    )
                }
                self = address
                return
            }
            throw StorageError(
                .invalidConnectionString,
                "no store is configured: set \(keys.joined(separator: " or ")), as REDLOCK_STORE does in the scope redlock"
            )
        }
    }
#endif
