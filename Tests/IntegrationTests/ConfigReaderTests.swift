// SPDX-License-Identifier: Apache-2.0

#if ConfigurationSupport
    import Configuration
    import FencedStorage
    import LocalRedis
    import Redlock
    import Testing

    struct ConfigReaderTests {
        private func config(_ variables: [String: String]) -> ConfigReader {
            ConfigReader(provider: EnvironmentVariablesProvider(environmentVariables: variables)).scoped(to: "redlock")
        }

        @Test
        func aClientReadsTheVariablesOfTheCommand() async throws {
            var options = LocalRedisOptions()
            options.extraConfiguration = ["requirepass open-sesame"]
            try await withLocalRedis(nodes: 1, options: options) { redis in
                let client = try await RedlockClient.setUp(
                    config: config([
                        "REDLOCK_REDIS": "redis://127.0.0.1:\(redis[0].port)", "REDLOCK_REDIS_PASSWORD": "open-sesame",
                        "REDLOCK_MAX_TTL": "2s", "REDLOCK_NODE_TIMEOUT": "100ms", "REDLOCK_LABEL": "billing",
                    ])
                )
                let status = try await client.withLock("a", ttl: .seconds(2)) { _ in try await client.inspect("a") }
                #expect(status.holder?.label == "billing")
                await #expect(throws: RedlockError.self) { try await client.acquire("a", ttl: .seconds(3)) }
                await client.shutdown()
            }
        }

        @Test(arguments: [
            ("REDLOCK_MAX_TTL", "max-ttl"), ("REDLOCK_BEST_EFFORT", "best-effort"), ("REDLOCK_QUORUM", "quorum"),
        ])
        func aWrongValueIsNamed(variable: String, key: String) {
            let error = #expect(throws: RedlockError.self) {
                try RedlockClient(config: config(["REDLOCK_REDIS": "redis://127.0.0.1:1", variable: "some"]))
            }
            #expect(error?.message.contains(key) == true)
        }

        @Test
        func aTypedValueIsNotIgnored() {
            let provider = InMemoryProvider(values: [
                "redis": ConfigValue(.stringArray(["redis://127.0.0.1:1"]), isSecret: false), "quorum": 7,
            ])
            let error = #expect(throws: RedlockError.self) {
                try RedlockClient(config: ConfigReader(provider: provider))
            }
            #expect(error?.message.contains("quorum") == true)
        }

        @Test
        func aModulesStoreComesBeforeTheCommonOne() throws {
            let both = config(["REDLOCK_STORE": "sqlite:all.db", "REDLOCK_POOL_STORE": "sqlite:pools.db"])
            #expect(
                try ["pool-store", "sagas"].map { try StoreAddress(config: both, key: $0).file } == [
                    "pools.db", "all.db",
                ]
            )
            #expect(throws: StorageError.self) { try StoreAddress(config: config([:])) }
        }
    }
#endif
