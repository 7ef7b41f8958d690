// swift-tools-version: 6.3
import PackageDescription

/// Whether this is the build of the tests: warnings are errors in it, and what simulated worlds consist of is optimised,
/// though it is a debug build, so that thousands of them run in a minute.
let isTestBuild = Context.environment["REDLOCK_TEST_BUILD"] == "1"

/// Our own targets are built strictly everywhere.
let strictSettings: [SwiftSetting] =
    [
        .swiftLanguageMode(.v6),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        // Mistakes that the tests plant.
        .define("REDLOCK_PLANTED_BUGS", .when(configuration: .debug)),
    ] + (isTestBuild ? [.treatAllWarnings(as: .error)] : [])

/// The settings of what simulated worlds consist of, and of what else the tests need to see compile when it is optimised.
let optimisedSettings: [SwiftSetting] = strictSettings + (isTestBuild ? [.unsafeFlags(["-O"])] : [])

/// The commit that is built, where make says so.
let commit = Context.environment["REDLOCK_COMMIT"]

let package = Package(
    name: "redlock",
    platforms: [.macOS(.v15)],
    products: [
        // Endpoints and TLS settings, which a client is made with, are RedisTransport's.
        .library(name: "Redlock", targets: ["Redlock", "RedisTransport"]),
        .library(name: "FencedStorage", targets: ["FencedStorage", "RedisTransport", "Hiredis"]),
        .library(name: "LeaderElection", targets: ["LeaderElection"]),
        .library(name: "TaskScheduling", targets: ["TaskScheduling"]),
        .library(name: "SessionManagement", targets: ["SessionManagement"]),
        .library(name: "InventoryManagement", targets: ["InventoryManagement"]),
        .library(name: "ResourceAllocation", targets: ["ResourceAllocation"]),
        .library(name: "MicroservicesCoordination", targets: ["MicroservicesCoordination"]),
        .library(name: "SagaHTTP", targets: ["SagaHTTP"]),
        .library(name: "SagaTesting", targets: ["SagaTesting"]),
        .library(name: "HummingbirdSessionManagement", targets: ["HummingbirdSessionManagement"]),
        .library(name: "RedlockTesting", targets: ["RedlockTesting"]),
        .library(name: "LocalRedis", targets: ["LocalRedis"]),
        .executable(name: "redlock", targets: ["RedlockCLI"]),
    ],
    // Users fetch the dependencies of a trait only if they enable it; our own builds enable all traits.
    traits: [
        .default(enabledTraits: ["TLS"]),
        .trait(
            name: "TLS",
            description: "Connects to servers over TLS, with swift-nio-ssl, which takes minutes to build"
        ),
        .trait(name: "SQLite", description: "Guards the data in SQLite databases"),
        .trait(
            name: "GRDB",
            description: "Guards the data in SQLite databases that a program opens with GRDB",
            enabledTraits: ["SQLite"]
        ),
        .trait(
            name: "Hummingbird",
            description: "Sessions, sagas and guards in services made with Hummingbird; the page of redlock serve"
        ),
        .trait(name: "AsyncHTTPClient", description: "Calls the participants of sagas over HTTP"),
        .trait(name: "PostgreSQL", description: "Guards the data in PostgreSQL databases, through libpq"),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.5.0"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.1.0"),
        // Without its reader of JSON, for which the command would carry all of Foundation.
        .package(url: "https://github.com/apple/swift-configuration", from: "1.0.0", traits: []),
        .package(url: "https://github.com/apple/swift-crypto", "3.12.0"..<"5.0.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.2.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.5.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.86.0"),
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.29.0"),
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.0.0"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", .upToNextMinor(from: "0.2.0")),
        .package(url: "https://github.com/apple/swift-http-types", from: "1.3.0"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.20.0", traits: []),
        .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.6.0"),
    ],
    targets: [
        // The hiredis C module, and the Swift that speaks the Redis protocol with it.
        .systemLibrary(
            name: "CHiredis",
            pkgConfig: "hiredis",
            providers: [.apt(["libhiredis-dev"]), .brew(["hiredis"])]
        ),
        .target(name: "Hiredis", dependencies: ["CHiredis"], swiftSettings: optimisedSettings),
        .target(
            name: "RedisTransport",
            dependencies: [
                "Hiredis",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl", condition: .when(traits: ["TLS"])),
            ],
            swiftSettings: optimisedSettings
        ),

        // The protocol as pure values, and the client that drives it.
        .target(name: "LockCore", swiftSettings: optimisedSettings),
        .target(
            name: "Redlock",
            dependencies: [
                "LockCore",
                "RedisTransport",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "Tracing", package: "swift-distributed-tracing"),
            ],
            swiftSettings: optimisedSettings
        ),

        // Guards that compare a fencing token where the data is. SQLite is not that of Homebrew: GRDB uses that of
        // Apple's systems, and two in one process would damage files. CLibpq loads libpq when it is needed.
        .systemLibrary(name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
        .target(name: "CLibpq"),
        .target(
            name: "FencedStorage",
            dependencies: [
                "Hiredis",
                "RedisTransport",
                "Redlock",
                .target(name: "CLibpq", condition: .when(traits: ["PostgreSQL"])),
                .target(name: "CSQLite", condition: .when(traits: ["SQLite"])),
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: optimisedSettings
        ),

        // One leader at a time.
        .target(
            name: "LeaderElection",
            dependencies: [
                "RedisTransport",
                "Redlock",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: optimisedSettings
        ),

        // Each occurrence of a scheduled task on one worker.
        .target(
            name: "TaskScheduling",
            dependencies: [
                "FencedStorage",
                "Hiredis",
                "LockCore",
                "RedisTransport",
                "Redlock",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "Tracing", package: "swift-distributed-tracing"),
            ],
            swiftSettings: optimisedSettings
        ),

        // Sessions of users, on the clients; and the middleware that gives them to routes.
        .target(
            name: "SessionManagement",
            dependencies: [
                "FencedStorage",
                "Hiredis",
                "LockCore",
                "RedisTransport",
                "Redlock",
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "Tracing", package: "swift-distributed-tracing"),
            ],
            swiftSettings: optimisedSettings
        ),
        .target(
            name: "HummingbirdSessionManagement",
            dependencies: [
                "SessionManagement",
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: strictSettings
        ),

        // The stock of a shop, decided by its database.
        .target(
            name: "InventoryManagement",
            dependencies: [
                "FencedStorage",
                "LockCore",
                "RedisTransport",
                "Redlock",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: optimisedSettings
        ),

        // Units that one process uses at a time, and the gates before them.
        .target(
            name: "ResourceAllocation",
            dependencies: [
                "FencedStorage",
                "LockCore",
                "RedisTransport",
                "Redlock",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: optimisedSettings
        ),

        // Sagas over the databases of several services; their calls over HTTP; and what tries them at every crash point.
        .target(
            name: "MicroservicesCoordination",
            dependencies: [
                "FencedStorage",
                "Hiredis",
                "LockCore",
                "RedisTransport",
                "Redlock",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "Tracing", package: "swift-distributed-tracing"),
            ],
            swiftSettings: optimisedSettings
        ),
        .target(
            name: "SagaHTTP",
            dependencies: [
                "MicroservicesCoordination",
                "Redlock",
                .product(
                    name: "AsyncHTTPClient",
                    package: "async-http-client",
                    condition: .when(traits: ["AsyncHTTPClient"])
                ),
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Tracing", package: "swift-distributed-tracing"),
            ],
            swiftSettings: strictSettings
        ),
        .target(
            name: "SagaTesting",
            dependencies: [
                "FencedStorage",
                "MicroservicesCoordination",
                "Redlock",
                "RedlockTesting",
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: strictSettings
        ),

        // Processes: what posix_spawn cannot do, and private redis-server processes on top of it.
        .target(name: "CSpawn"),
        .target(name: "LocalRedis", dependencies: ["CSpawn"], swiftSettings: strictSettings),

        .target(
            name: "RedlockTesting",
            dependencies: [
                "FencedStorage",
                "Hiredis",
                "RedisTransport",
                "Redlock",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: optimisedSettings
        ),

        // Simulated worlds, whose servers run the scripts in the Lua that Redis has; for the simulator and the tests alone.
        .systemLibrary(
            name: "CLua",
            pkgConfig: "lua5.1",
            providers: [.apt(["liblua5.1-0-dev"]), .brew(["lua@5.1"])]
        ),
        .target(
            name: "RedlockSimulation",
            dependencies: [
                "CLua",
                "Hiredis",
                "LockCore",
                "RedisTransport",
                "Redlock",
                "RedlockTesting",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
            ],
            swiftSettings: optimisedSettings
        ),

        // Pages, in which no text can become markup.
        .target(name: "HTMLMarkup", swiftSettings: strictSettings),

        // The commit that the command was built from.
        .target(name: "CBuild", cSettings: commit.map { [.define("REDLOCK_COMMIT", to: "\"\($0)\"")] }),
        .executableTarget(
            name: "RedlockCLI",
            dependencies: [
                "CBuild",
                "CSpawn",
                "FencedStorage",
                "HTMLMarkup",
                "Hiredis",
                "InventoryManagement",
                "LeaderElection",
                "LocalRedis",
                "MicroservicesCoordination",
                "RedisTransport",
                "Redlock",
                "ResourceAllocation",
                "SessionManagement",
                "TaskScheduling",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Configuration", package: "swift-configuration"),
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "HummingbirdTLS", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: strictSettings
        ),

        // A small shop that uses every module, to copy from.
        .executableTarget(
            name: "ExampleShop",
            dependencies: [
                "FencedStorage",
                "HummingbirdSessionManagement",
                "InventoryManagement",
                "LeaderElection",
                "MicroservicesCoordination",
                "Redlock",
                "ResourceAllocation",
                "SessionManagement",
                "TaskScheduling",
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strictSettings
        ),

        // The services and coordinators that make demo kills.
        .executableTarget(
            name: "SagaDemo",
            dependencies: [
                "FencedStorage",
                "MicroservicesCoordination",
                "Redlock",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: strictSettings
        ),

        // Tries the protocol where everything that can happen to it happens, and judges it in true time.
        .executableTarget(
            name: "RedlockSimulator",
            dependencies: [
                "FencedStorage",
                "Hiredis",
                "InventoryManagement",
                "LeaderElection",
                "LockCore",
                "MicroservicesCoordination",
                "Redlock",
                "RedlockSimulation",
                "RedlockTesting",
                "ResourceAllocation",
                "SagaTesting",
                "SessionManagement",
                "TaskScheduling",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            // The small model is made of small generic values. Optimised file by file, it takes ten times as long.
            swiftSettings: optimisedSettings
                + (isTestBuild
                    ? [.unsafeFlags(["-disable-batch-mode", "-whole-module-optimization", "-num-threads", "2"])] : [])
        ),

        // Measures the client against the limit of the servers, each measurement in a process of its own.
        .executableTarget(
            name: "RedlockBenchmarks",
            dependencies: [
                "HTMLMarkup",
                "Hiredis",
                "LocalRedis",
                "LockCore",
                "Redlock",
                // For scheduled tasks and sessions alone: what measures locks is built without them, in two thirds of the time.
                .target(name: "FencedStorage", condition: .when(traits: ["Hummingbird", "PostgreSQL"])),
                .target(name: "HummingbirdSessionManagement", condition: .when(traits: ["Hummingbird"])),
                .target(name: "InventoryManagement", condition: .when(traits: ["PostgreSQL"])),
                .target(name: "MicroservicesCoordination", condition: .when(traits: ["PostgreSQL"])),
                .target(name: "ResourceAllocation", condition: .when(traits: ["PostgreSQL"])),
                .target(name: "SessionManagement", condition: .when(traits: ["Hummingbird"])),
                .target(name: "TaskScheduling", condition: .when(traits: ["PostgreSQL"])),
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Histogram", package: "hdrhistogram-swift"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
            ],
            swiftSettings: strictSettings
        ),

        // Measures how fast servers can grant locks to a client that does next to nothing; ours is compared with it.
        .executableTarget(name: "ServerLimit", dependencies: ["CHiredis"]),

        // What more than one test target needs and no user does.
        .target(
            name: "TestSupport",
            dependencies: ["Hiredis", "LocalRedis", "Redlock"],
            path: "Tests/TestSupport",
            swiftSettings: strictSettings
        ),

        // Services whose routes answer without a network.
        .target(
            name: "ServiceSupport",
            dependencies: [
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOEmbedded", package: "swift-nio", condition: .when(traits: ["Hummingbird"])),
            ],
            path: "Tests/ServiceSupport",
            swiftSettings: strictSettings
        ),

        // Trials: many processes that are killed and stopped, on nodes and databases that fail, before a judge.
        .target(
            name: "TrialSupport",
            dependencies: [
                "LocalRedis",
                "Redlock",
                "RedlockTesting",
                "TestSupport",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            path: "Tests/TrialSupport",
            swiftSettings: strictSettings
        ),

        .testTarget(
            name: "HiredisTests",
            dependencies: ["CHiredis", "Hiredis", "RedlockTesting"],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "LockCoreTests",
            dependencies: ["LockCore", "RedlockTesting", "TestSupport"],
            swiftSettings: strictSettings
        ),
        .testTarget(name: "LocalRedisTests", dependencies: ["CSpawn", "LocalRedis"], swiftSettings: strictSettings),
        .testTarget(
            name: "RedisTransportTests",
            dependencies: [
                "Hiredis",
                "LocalRedis",
                "RedisTransport",
                "RedlockTesting",
                "TestSupport",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "RedlockTests",
            dependencies: [
                "LockCore",
                "RedisTransport",
                "Redlock",
                "RedlockTesting",
                "TestSupport",
                .product(name: "HeapModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "RedlockTestingTests",
            dependencies: ["RedlockTesting", .product(name: "NIOCore", package: "swift-nio")],
            swiftSettings: strictSettings
        ),
        // Candidates of an election, workers with scheduled tasks, servers with sessions, and a writer through a guard, which trials
        // and tests kill.
        .executableTarget(
            name: "ElectionCandidate",
            dependencies: [
                "FencedStorage",
                "LeaderElection",
                "Redlock",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
            ],
            path: "Tests/ElectionCandidate",
            swiftSettings: strictSettings
        ),
        .executableTarget(
            name: "ScheduleWorker",
            dependencies: [
                "FencedStorage",
                "Redlock",
                "TaskScheduling",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ],
            path: "Tests/ScheduleWorker",
            swiftSettings: strictSettings
        ),
        .executableTarget(
            name: "SessionServer",
            dependencies: [
                "FencedStorage",
                "HummingbirdSessionManagement",
                "LockCore",
                "Redlock",
                "SessionManagement",
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
            ],
            path: "Tests/SessionServer",
            swiftSettings: strictSettings
        ),
        .executableTarget(
            name: "StockSeller",
            dependencies: [
                "FencedStorage",
                "InventoryManagement",
                "Redlock",
                "RedlockTesting",
            ],
            path: "Tests/StockSeller",
            swiftSettings: strictSettings
        ),
        .executableTarget(
            name: "UnitClaimant",
            dependencies: [
                "FencedStorage",
                "Hiredis",
                "LockCore",
                "Redlock",
                "ResourceAllocation",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            path: "Tests/UnitClaimant",
            swiftSettings: strictSettings
        ),
        .executableTarget(
            name: "SagaNode",
            dependencies: [
                "FencedStorage", "LockCore", "MicroservicesCoordination", "Redlock", "SagaHTTP", "SagaTesting",
                .product(
                    name: "AsyncHTTPClient",
                    package: "async-http-client",
                    condition: .when(traits: ["AsyncHTTPClient"])
                ),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ],
            path: "Tests/SagaNode",
            swiftSettings: strictSettings
        ),
        .executableTarget(
            name: "FencedWriter",
            dependencies: [
                "FencedStorage",
                "Redlock",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
            ],
            path: "Tests/FencedWriter",
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "FencedStorageTests",
            dependencies: [
                "FencedStorage",
                "FencedWriter",
                "Hiredis",
                "LocalRedis",
                "Redlock",
                "RedlockTesting",
                "ServiceSupport",
                "TestSupport",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "LeaderElectionTests",
            dependencies: [
                "ElectionCandidate", "FencedStorage", "LeaderElection", "LocalRedis", "Redlock", "RedlockTesting",
                "ServiceSupport", "TestSupport", "TrialSupport",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "SessionManagementTests",
            dependencies: [
                "FencedStorage", "HummingbirdSessionManagement", "LocalRedis", "Redlock", "RedlockTesting",
                "ServiceSupport", "SessionManagement", "SessionServer", "TestSupport", "TrialSupport",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "InventoryManagementTests",
            dependencies: [
                "FencedStorage", "InventoryManagement", "LocalRedis", "Redlock", "RedlockTesting", "StockSeller",
                "TestSupport", "TrialSupport",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "ResourceAllocationTests",
            dependencies: [
                "FencedStorage", "LocalRedis", "Redlock", "RedlockTesting", "ResourceAllocation", "TestSupport",
                "TrialSupport", "UnitClaimant",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "MicroservicesCoordinationTests",
            dependencies: [
                "FencedStorage", "LocalRedis", "LockCore", "MicroservicesCoordination", "Redlock", "RedlockTesting",
                "SagaHTTP", "SagaNode", "SagaTesting", "ServiceSupport", "TestSupport", "TrialSupport",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "TaskSchedulingTests",
            dependencies: [
                "FencedStorage", "LocalRedis", "Redlock", "RedlockTesting", "ScheduleWorker", "TaskScheduling",
                "TestSupport", "TrialSupport",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "RedlockCLITests",
            dependencies: [
                "FencedStorage", "HTMLMarkup", "Hiredis", "InventoryManagement", "LocalRedis",
                "MicroservicesCoordination",
                "RedisTransport",
                "Redlock", "RedlockCLI",
                "RedlockTesting", "ResourceAllocation", "SessionManagement", "TaskScheduling", "TestSupport",
                "TrialSupport",
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "ExampleShopTests",
            dependencies: [
                "ExampleShop", "FencedStorage", "InventoryManagement", "LocalRedis", "Redlock", "TaskScheduling",
                "TestSupport",
                "TrialSupport",
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "RedlockBenchmarksTests",
            dependencies: [
                "HTMLMarkup", "Hiredis", "LocalRedis", "LockCore", "Redlock", "RedlockBenchmarks", "TestSupport",
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "SimulationTests",
            dependencies: [
                "Hiredis", "LockCore", "LocalRedis", "Redlock", "RedlockSimulation", "RedlockSimulator",
                "RedlockTesting", "TestSupport",
            ],
            swiftSettings: strictSettings
        ),
        // What README.md and the articles show.
        .testTarget(
            name: "ExampleTests",
            dependencies: [
                "FencedStorage", "HummingbirdSessionManagement", "InventoryManagement", "LeaderElection", "LocalRedis",
                "MicroservicesCoordination", "RedisTransport", "Redlock", "RedlockTesting", "ResourceAllocation",
                "SagaHTTP", "SagaTesting", "ServiceSupport", "SessionManagement", "TaskScheduling",
                "TestSupport",
                .product(name: "GRDB", package: "GRDB.swift", condition: .when(traits: ["GRDB"])),
                .product(name: "HTTPTypes", package: "swift-http-types", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strictSettings
        ),
        .testTarget(
            name: "IntegrationTests",
            dependencies: [
                "FencedStorage",
                "InventoryManagement",
                "LocalRedis",
                "MicroservicesCoordination",
                "Redlock",
                "RedlockCLI",
                "RedlockTesting",
                "ResourceAllocation",
                "SagaHTTP",
                "ServiceSupport",
                "SessionManagement",
                "TaskScheduling",
                "TestSupport",
                .product(name: "Hummingbird", package: "hummingbird", condition: .when(traits: ["Hummingbird"])),
                .product(
                    name: "AsyncHTTPClient",
                    package: "async-http-client",
                    condition: .when(traits: ["AsyncHTTPClient"])
                ),
                .product(name: "InMemoryTracing", package: "swift-distributed-tracing"),
                .product(name: "MetricsTestKit", package: "swift-metrics"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "Tracing", package: "swift-distributed-tracing"),
            ],
            swiftSettings: strictSettings
        ),
    ]
)
