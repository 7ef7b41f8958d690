// swift-tools-version: 6.3
import PackageDescription

// MARK: Build modes

/// The build of `make test`: warnings are errors, and all tests and tools are included.
let isTestBuild: Bool = Context.environment["REDLOCK_TEST_BUILD"] == "1"
/// Includes all tests and tools, and makes a test build optimise the code that the simulator runs.
let hasTools: Bool = Context.environment["REDLOCK_TOOLS"] == "1"
/// The commit that `redlock --version` prints.
let commit: String? = Context.environment["REDLOCK_COMMIT"]

let base: [SwiftSetting] =
    [.swiftLanguageMode(.v6), .enableUpcomingFeature("ExistentialAny")]
    + (isTestBuild ? [.treatAllWarnings(as: .error), .unsafeFlags(["-enable-testing"])] : [])
/// Keeps dependencies out of the API of a module; the parts of the command have no API, and do without it.
let strict: [SwiftSetting] =
    base + [.enableUpcomingFeature("InternalImportsByDefault"), .enableUpcomingFeature("MemberImportVisibility")]
let optimised: [SwiftSetting] = strict + (isTestBuild && hasTools ? [.unsafeFlags(["-O"])] : [])
/// Run-time exclusivity checks take an eighth of a client's instructions; tests and simulations keep them.
let hotPath: [SwiftSetting] =
    optimised + (isTestBuild ? [] : [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))])

// MARK: Dependencies

let argumentParser: Target.Dependency = product("ArgumentParser", of: "swift-argument-parser", trait: "Command")
let asyncHTTPClient: Target.Dependency = product("AsyncHTTPClient", of: "async-http-client", trait: "AsyncHTTPClient")
let configuration: Target.Dependency = product(
    "Configuration",
    of: "swift-configuration",
    trait: "ConfigurationSupport"
)
let dequeModule: Target.Dependency = product("DequeModule", of: "swift-collections")
let grdb: Target.Dependency = product("GRDB", of: "GRDB.swift", trait: "GRDB")
let heapModule: Target.Dependency = product("HeapModule", of: "swift-collections")
let histogram: Target.Dependency = product("Histogram", of: "hdrhistogram-swift")
let httpTypes: Target.Dependency = product("HTTPTypes", of: "swift-http-types", trait: "Hummingbird")
let hummingbird: Target.Dependency = product("Hummingbird", of: "hummingbird", trait: "Hummingbird")
let hummingbirdTLS: Target.Dependency = product("HummingbirdTLS", of: "hummingbird", trait: "Hummingbird")
let inMemoryTracing: Target.Dependency = product("InMemoryTracing", of: "swift-distributed-tracing")
let logging: Target.Dependency = product("Logging", of: "swift-log")
let metrics: Target.Dependency = product("Metrics", of: "swift-metrics")
let metricsTestKit: Target.Dependency = product("MetricsTestKit", of: "swift-metrics")
let nioCore: Target.Dependency = product("NIOCore", of: "swift-nio")
let nioEmbedded: Target.Dependency = product("NIOEmbedded", of: "swift-nio", trait: "Hummingbird")
let nioHTTP1: Target.Dependency = product("NIOHTTP1", of: "swift-nio")
let nioPosix: Target.Dependency = product("NIOPosix", of: "swift-nio")
let nioSSL: Target.Dependency = product("NIOSSL", of: "swift-nio-ssl", trait: "TLS")
let serviceLifecycle: Target.Dependency = product("ServiceLifecycle", of: "swift-service-lifecycle")
let tracing: Target.Dependency = product("Tracing", of: "swift-distributed-tracing")
let unixSignals: Target.Dependency = product("UnixSignals", of: "swift-service-lifecycle")

// MARK: The product

// These lists are the import rules: a module imports only its direct dependencies, and RedlockSupport, FoundationSubset and
// PlatformLibc; `make check` verifies that. Imports run from later groups to earlier ones, and no use case imports another.

let system: [Target] = [
    .systemLibrary(
        name: "CHiredis",
        path: "Sources/System/CHiredis",
        pkgConfig: "hiredis",
        providers: [.apt(["libhiredis-dev"]), .brew(["hiredis"])]
    ),
    // Not from Homebrew: GRDB uses the SQLite of macOS, and two copies in one process corrupt files.
    .systemLibrary(
        name: "CSQLite",
        path: "Sources/System/CSQLite",
        pkgConfig: "sqlite3",
        providers: [.apt(["libsqlite3-dev"])]
    ),
    // Loads libpq on first use.
    .target(name: "CLibpq", path: "Sources/System/CLibpq"),
    // What posix_spawn cannot do.
    .target(name: "CSpawn", path: "Sources/System/CSpawn"),
    library("Sources/System/FoundationSubset", []),
    library("Sources/System/PlatformLibc", []),
    .target(
        name: "CBuild",
        path: "Sources/System/CBuild",
        cSettings: commit.map { [.define("REDLOCK_COMMIT", to: "\"\($0)\"")] }
    ),
]

let core: [Target] = [
    library("Sources/Core/LockCore", [], optimised),
    library("Sources/Core/RedlockSupport", ["FoundationSubset", "PlatformLibc", logging, nioCore], optimised),
    library("Sources/Core/Hiredis", ["CHiredis"], hotPath),
    library(
        "Sources/Core/RedisTransport",
        ["Hiredis", "RedlockSupport", dequeModule, logging, nioCore, nioPosix, nioSSL],
        hotPath
    ),
    library(
        "Sources/Core/Redlock",
        [
            "Hiredis", "LockCore", "RedisTransport", "RedlockSupport", configuration, dequeModule, heapModule, logging,
            metrics, nioCore,
            nioPosix, serviceLifecycle, tracing,
        ],
        hotPath
    ),
    library(
        "Sources/Core/FencedStorage",
        [
            "Hiredis", "LockCore", "RedisTransport", "RedlockSupport",
            .target(name: "CLibpq", condition: .when(traits: ["PostgreSQL"])),
            .target(name: "CSQLite", condition: .when(traits: ["SQLite"])), configuration, dequeModule, grdb,
            heapModule, httpTypes,
            hummingbird, logging, nioCore, nioPosix,
        ],
        optimised
    ),
]

let useCases: [Target] = [
    library(
        "Sources/UseCases/LeaderElection",
        ["RedisTransport", "Redlock", logging, metrics, serviceLifecycle],
        optimised
    ),
    library(
        "Sources/UseCases/TaskScheduling",
        [
            "FencedStorage", "Hiredis", "RedisTransport", "Redlock", dequeModule, logging, metrics, nioCore, nioPosix,
            serviceLifecycle, tracing,
        ],
        optimised
    ),
    library(
        "Sources/UseCases/SessionManagement",
        ["FencedStorage", "Hiredis", "RedisTransport", "Redlock", logging, metrics, tracing],
        optimised
    ),
    library("Sources/UseCases/HummingbirdRedlock", ["Redlock", httpTypes, hummingbird, logging]),
    library("Sources/UseCases/HummingbirdSessionManagement", ["SessionManagement", httpTypes, hummingbird, logging]),
    library(
        "Sources/UseCases/InventoryManagement",
        ["FencedStorage", "RedisTransport", "Redlock", logging, metrics, serviceLifecycle],
        optimised
    ),
    library(
        "Sources/UseCases/ResourceAllocation",
        [
            "FencedStorage", "LockCore", "RedisTransport", "Redlock", logging, metrics, nioCore, nioPosix,
            serviceLifecycle,
        ],
        optimised
    ),
    library(
        "Sources/UseCases/MicroservicesCoordination",
        [
            "FencedStorage", "Hiredis", "RedisTransport", "Redlock", logging, metrics, serviceLifecycle,
            tracing,
        ],
        optimised
    ),
    library(
        "Sources/UseCases/SagaHTTP",
        [
            "MicroservicesCoordination", "Redlock", asyncHTTPClient, httpTypes, hummingbird, logging, nioCore, nioHTTP1,
            tracing,
        ]
    ),
]

let testing: [Target] = [
    library("Sources/Testing/LocalRedis", ["CHiredis", "CSpawn", "FoundationSubset", "PlatformLibc"]),
    library(
        "Sources/Testing/RedlockTesting",
        ["FencedStorage", "Hiredis", "LockCore", "RedisTransport", "Redlock", logging, nioCore, nioPosix],
        optimised
    ),
    library(
        "Sources/Testing/SagaTesting",
        ["FencedStorage", "MicroservicesCoordination", "Redlock", "RedlockTesting", logging]
    ),
]

let command: [Target] = [
    library("Sources/CLI/HTMLMarkup", []),
    library(
        "Sources/CLI/CommandSupport",
        [
            "FencedStorage", "InventoryManagement", "LeaderElection", "LockCore", "MicroservicesCoordination",
            "RedisTransport", "Redlock", "ResourceAllocation", "SessionManagement", "TaskScheduling",
        ],
        base
    ),
    library(
        "Sources/CLI/ProcessSupervision",
        [
            "CSpawn", "CommandSupport", "FencedStorage", "RedisTransport", "Redlock", dequeModule, heapModule,
        ],
        base
    ),
    library(
        "Sources/CLI/Dashboard",
        [
            "CommandSupport", "FencedStorage", "HTMLMarkup", "InventoryManagement", "LeaderElection",
            "MicroservicesCoordination", "Redlock", "ResourceAllocation", "SessionManagement", "TaskScheduling",
            httpTypes, hummingbird, hummingbirdTLS, logging,
        ],
        base
    ),
    library(
        "Sources/CLI/CrontabDaemon",
        [
            "CommandSupport", "Dashboard", "FencedStorage", "ProcessSupervision", "Redlock", "TaskScheduling",
            argumentParser,
        ],
        base
    ),
    executable(
        "Sources/CLI/RedlockCLI",
        [
            "CBuild", "CSpawn", "CommandSupport", "CrontabDaemon", "Dashboard", "FencedStorage", "InventoryManagement",
            "LeaderElection",
            "LocalRedis", "MicroservicesCoordination", "ProcessSupervision", "RedisTransport", "Redlock",
            "ResourceAllocation", "SessionManagement", "TaskScheduling", argumentParser, logging, nioCore,
        ]
    ),
]

let examples: [Target] = [
    executable(
        "Examples/ExampleShop",
        [
            "FencedStorage", "HummingbirdSessionManagement", "InventoryManagement", "LeaderElection",
            "MicroservicesCoordination", "Redlock", "ResourceAllocation", "SessionManagement", "TaskScheduling",
            httpTypes, hummingbird, logging, nioCore, serviceLifecycle,
        ]
    ),
    executable("Examples/SagaDemo", ["FencedStorage", "MicroservicesCoordination", "Redlock", nioCore, nioPosix]),
]

// MARK: Tests and tools

let unitTests: [Target] = [
    library("Tests/Support/PostgreSQLLauncher", ["LocalRedis"]),
    library("Tests/Support/TestSupport", ["Hiredis", "LocalRedis", "PostgreSQLLauncher", "Redlock"]),
    library("Tests/Support/ScriptedRedis", ["Hiredis", "Redlock", "RedlockTesting", nioCore, nioPosix]),
    tests("HiredisTests", ["CHiredis", "Hiredis", "RedlockTesting"]),
    tests("LockCoreTests", ["LockCore", "RedlockTesting", "TestSupport"]),
    tests("LocalRedisTests", ["CSpawn", "LocalRedis"]),
    tests(
        "RedisTransportTests",
        [
            "Hiredis", "LocalRedis", "RedisTransport", "RedlockTesting", "ScriptedRedis", "TestSupport", logging,
            nioCore, nioPosix,
        ]
    ),
    tests(
        "RedlockTests",
        ["LockCore", "RedisTransport", "Redlock", "RedlockTesting", "TestSupport", heapModule, logging]
    ),
    tests("RedlockTestingTests", ["RedlockTesting", "ScriptedRedis", nioCore]),
]

let simulator: [Target] = [
    .systemLibrary(
        name: "CLua",
        path: "Tests/Simulator/CLua",
        pkgConfig: "lua5.1",
        providers: [.apt(["liblua5.1-0-dev"]), .brew(["lua@5.1"])]
    ),
    library(
        "Tests/Simulator/RedlockSimulation",
        [
            "CLua", "Hiredis", "LockCore", "MutationSwitch", "RedisTransport", "Redlock", "RedlockTesting", dequeModule,
            heapModule, logging, nioCore,
        ],
        optimised
    ),
    executable(
        "Tests/Simulator/RedlockSimulator",
        [
            "FencedStorage", "Hiredis", "InventoryManagement", "LeaderElection", "LockCore",
            "MicroservicesCoordination", "MutationSwitch", "Redlock", "RedlockSimulation", "RedlockTesting",
            "ResourceAllocation", "SagaTesting", "SessionManagement", "TaskScheduling", argumentParser,
        ],
        optimised
    ),
]

let benchmarks: [Target] = [
    // The use cases are conditional, so that the lock benchmarks build without them.
    executable(
        "Tests/Benchmarks/RedlockBenchmarks",
        [
            "HTMLMarkup", "Hiredis", "LocalRedis", "LockCore", "Redlock",
            .target(name: "FencedStorage", condition: .when(traits: ["Hummingbird", "PostgreSQL"])),
            .target(name: "HummingbirdSessionManagement", condition: .when(traits: ["Hummingbird"])),
            .target(name: "InventoryManagement", condition: .when(traits: ["PostgreSQL"])),
            .target(name: "MicroservicesCoordination", condition: .when(traits: ["PostgreSQL"])),
            .target(name: "PostgreSQLLauncher", condition: .when(traits: ["PostgreSQL"])),
            .target(name: "ResourceAllocation", condition: .when(traits: ["PostgreSQL"])),
            .target(name: "SessionManagement", condition: .when(traits: ["Hummingbird"])),
            .target(name: "TaskScheduling", condition: .when(traits: ["PostgreSQL"])), argumentParser, histogram,
            hummingbird, nioCore, nioPosix,
        ]
    ),
    .executableTarget(name: "ServerLimit", dependencies: ["CHiredis"], path: "Tests/Benchmarks/ServerLimit"),
    .executableTarget(name: "DelayProxy", path: "Tests/Benchmarks/DelayProxy"),
    tests(
        "RedlockBenchmarksTests",
        ["HTMLMarkup", "Hiredis", "LocalRedis", "LockCore", "Redlock", "RedlockBenchmarks", "TestSupport"]
    ),
]

let testPrograms: [Target] = [
    library("Tests/Simulator/MutationSwitch", [], optimised),
    library("Tests/Support/ServiceSupport", [httpTypes, hummingbird, logging, nioEmbedded]),
    library(
        "Tests/Support/TrialSupport",
        ["LocalRedis", "Redlock", "RedlockTesting", "TestSupport", grdb, nioCore, nioHTTP1, nioPosix]
    ),
    executable("Tests/Support/ElectionCandidate", ["FencedStorage", "LeaderElection", "Redlock", grdb]),
    executable(
        "Tests/Support/ScheduleWorker",
        ["FencedStorage", "Redlock", "TaskScheduling", logging, serviceLifecycle, unixSignals]
    ),
    executable(
        "Tests/Support/SessionServer",
        [
            "FencedStorage", "HummingbirdSessionManagement", "MutationSwitch", "Redlock",
            "SessionManagement", hummingbird, logging,
        ]
    ),
    executable("Tests/Support/StockSeller", ["FencedStorage", "InventoryManagement", "Redlock", "RedlockTesting"]),
    executable(
        "Tests/Support/UnitClaimant",
        ["FencedStorage", "Hiredis", "MutationSwitch", "Redlock", "ResourceAllocation", nioCore, nioPosix]
    ),
    executable(
        "Tests/Support/SagaNode",
        [
            "FencedStorage", "MicroservicesCoordination", "MutationSwitch", "Redlock", "SagaHTTP",
            "SagaTesting", asyncHTTPClient, hummingbird, logging, nioCore, serviceLifecycle, unixSignals,
        ]
    ),
    executable(
        "Tests/Support/FrozenService",
        [
            "FencedStorage", "LeaderElection", "MicroservicesCoordination", "Redlock", "ResourceAllocation",
            "TaskScheduling", logging,
        ]
    ),
    executable(
        "Tests/Benchmarks/ModuleCalls",
        [
            "FencedStorage", "InventoryManagement", "LeaderElection", "MicroservicesCoordination", "Redlock",
            "ResourceAllocation", "SessionManagement", "TaskScheduling",
        ]
    ),
    executable("Tests/Benchmarks/JobCalls", ["FencedStorage", "MicroservicesCoordination", "Redlock"]),
    executable(
        "Tests/Support/AllModulesService",
        [
            "FencedStorage", "InventoryManagement", "LeaderElection", "MicroservicesCoordination", "Redlock",
            "ResourceAllocation", "SessionManagement", "TaskScheduling", logging, serviceLifecycle, unixSignals,
        ]
    ),
    executable(
        "Tests/Support/StoreGrowth",
        [
            "FencedStorage", "InventoryManagement", "MicroservicesCoordination", "Redlock", "RedlockTesting",
            "ResourceAllocation", "SessionManagement", "TaskScheduling",
        ]
    ),
    executable("Tests/Support/FencedWriter", ["FencedStorage", "Redlock", grdb]),
]

let integrationTests: [Target] = [
    tests(
        "FencedStorageTests",
        [
            "FencedStorage", "FencedWriter", "Hiredis", "LocalRedis", "Redlock", "RedlockTesting", "ServiceSupport",
            "TestSupport", grdb, httpTypes, hummingbird,
        ]
    ),
    tests(
        "LeaderElectionTests",
        [
            "ElectionCandidate", "FencedStorage", "LeaderElection", "LocalRedis", "Redlock", "RedlockTesting",
            "ServiceSupport", "TestSupport", "TrialSupport", grdb, hummingbird, logging, serviceLifecycle,
        ]
    ),
    tests(
        "SessionManagementTests",
        [
            "FencedStorage", "HummingbirdSessionManagement", "LocalRedis", "MutationSwitch", "Redlock",
            "RedlockTesting", "ServiceSupport", "SessionManagement", "SessionServer", "TestSupport", "TrialSupport",
            grdb, httpTypes, hummingbird,
        ]
    ),
    tests(
        "InventoryManagementTests",
        [
            "FencedStorage", "InventoryManagement", "LocalRedis", "Redlock", "RedlockTesting", "StockSeller",
            "TestSupport", "TrialSupport", grdb, serviceLifecycle,
        ]
    ),
    tests(
        "ResourceAllocationTests",
        [
            "FencedStorage", "LocalRedis", "MutationSwitch", "RedisTransport", "Redlock", "RedlockTesting",
            "ResourceAllocation",
            "TestSupport", "TrialSupport", "UnitClaimant", grdb, nioCore, nioPosix, serviceLifecycle,
        ]
    ),
    tests(
        "MicroservicesCoordinationTests",
        [
            "FencedStorage", "FrozenService", "LocalRedis", "LockCore", "MicroservicesCoordination", "MutationSwitch",
            "Redlock",
            "RedlockTesting", "SagaHTTP", "SagaNode", "SagaTesting", "ServiceSupport", "TestSupport", "TrialSupport",
            grdb, httpTypes, hummingbird, logging,
        ]
    ),
    tests(
        "TaskSchedulingTests",
        [
            "FencedStorage", "LocalRedis", "Redlock", "RedlockTesting", "ScheduleWorker", "TaskScheduling",
            "TestSupport", "TrialSupport", grdb, product("InMemoryLogging", of: "swift-log"), logging, serviceLifecycle,
        ]
    ),
    tests(
        "ExampleShopTests",
        [
            "ExampleShop", "FencedStorage", "InventoryManagement", "LocalRedis", "Redlock", "TaskScheduling",
            "TestSupport", "TrialSupport",
        ]
    ),
    // Sees the package as a user's program does.
    .testTarget(
        name: "ExampleTests",
        dependencies: [
            "FencedStorage", "HummingbirdRedlock", "HummingbirdSessionManagement", "InventoryManagement",
            "LeaderElection", "LocalRedis",
            "MicroservicesCoordination", "RedisTransport", "Redlock", "RedlockTesting", "ResourceAllocation",
            "SagaHTTP", "SagaTesting", "ServiceSupport", "SessionManagement", "TaskScheduling", "TestSupport",
            configuration, grdb,
            httpTypes, hummingbird, logging, nioCore, nioPosix, serviceLifecycle, unixSignals,
        ],
        packageAccess: false,
        swiftSettings: strict
    ),
    tests(
        "IntegrationTests",
        [
            "FencedStorage", "HummingbirdRedlock", "InventoryManagement", "LeaderElection", "LocalRedis",
            "MicroservicesCoordination",
            "Redlock", "RedlockCLI", "RedlockTesting", "ResourceAllocation", "SagaHTTP", "ScriptedRedis",
            "ServiceSupport", "SessionManagement", "TaskScheduling",
            "TestSupport", asyncHTTPClient, configuration, httpTypes, hummingbird, inMemoryTracing, metricsTestKit,
            serviceLifecycle, tracing,
        ]
    ),
]

/// These need Lua, or the command with all of its traits.
let toolTests: [Target] = [
    // No test depends on it: SwiftPM would link its conformances into the test bundle.
    .executableTarget(
        name: "StoreClient",
        dependencies: ["FencedStorage", "MicroservicesCoordination", "Redlock", "SessionManagement"],
        path: "Tests/Compatibility/StoreClient",
        packageAccess: false,
        swiftSettings: base
    ),
    tests(
        "RedlockCLITests",
        [
            "CommandSupport", "CrontabDaemon", "Dashboard", "FencedStorage", "HTMLMarkup", "Hiredis",
            "InventoryManagement", "LocalRedis", "LockCore", "MicroservicesCoordination", "ProcessSupervision",
            "RedisTransport",
            "Redlock", "RedlockCLI", "RedlockTesting", "ResourceAllocation", "ScriptedRedis", "SessionManagement",
            "TaskScheduling",
            "TestSupport", "TrialSupport",
        ]
    ),
    tests(
        "SimulationTests",
        [
            "Hiredis", "LocalRedis", "LockCore", "MutationSwitch", "RedisTransport", "Redlock", "RedlockSimulation",
            "RedlockSimulator", "RedlockTesting", "TaskScheduling", "TestSupport",
        ]
    ),
]

/// The programs that the manual prints, each with the modules that it imports; they need the traits of a test build.
let manualImports: [(page: String, modules: [Target.Dependency])] = [
    ("GettingStarted", []), ("Locks", []), ("Fencing", ["FencedStorage"]), ("LeaderElection", ["LeaderElection"]),
    ("Scheduling", ["FencedStorage", "TaskScheduling"]), ("Jobs", ["FencedStorage", "MicroservicesCoordination"]),
    ("Sagas", ["FencedStorage", "MicroservicesCoordination"]), ("Pools", ["FencedStorage", "ResourceAllocation"]),
    ("Inventory", ["FencedStorage", "InventoryManagement"]), ("Sessions", ["SessionManagement"]),
    ("Testing", ["RedlockTesting"]), ("Services", ["HummingbirdRedlock", configuration, hummingbird]),
]

let manualPrograms: [Target] =
    manualImports.map { userProgram("\($0)Program", at: "Tests/Manual/\($0)Program", ["Redlock"] + $1) } + [
        userProgram(
            "Starter",
            at: "Examples/Starter/Sources",
            [
                "FencedStorage", "HummingbirdRedlock", "LeaderElection", "MicroservicesCoordination", "Redlock",
                configuration, hummingbird, logging,
            ]
        )
    ]

// MARK: The package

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
        .library(name: "HummingbirdRedlock", targets: ["HummingbirdRedlock"]),
        .library(name: "HummingbirdSessionManagement", targets: ["HummingbirdSessionManagement"]),
        .library(name: "RedlockTesting", targets: ["RedlockTesting"]),
        .library(name: "LocalRedis", targets: ["LocalRedis"]),
        .executable(name: "redlock", targets: ["RedlockCLI"]),
    ],
    // Users fetch the dependencies of a trait only if they enable it; our own builds enable all traits.
    traits: [
        .default(enabledTraits: ["TLS", "Command"]),
        .trait(name: "Command", description: "Builds the command redlock, with swift-argument-parser"),
        .trait(
            name: "ConfigurationSupport",
            description: "Reads the settings of clients and stores from swift-configuration"
        ),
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
            description:
                "Locks, sessions, sagas and guards in services made with Hummingbird; the page of redlock serve"
        ),
        .trait(name: "AsyncHTTPClient", description: "Calls the participants of sagas over HTTP"),
        .trait(name: "PostgreSQL", description: "Guards the data in PostgreSQL databases, through libpq"),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.5.0"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.1.0"),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.0.2", traits: []),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.2.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.5.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.29.0"),
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.0.0"),
        .package(url: "https://github.com/apple/swift-http-types", from: "1.3.0"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.20.0", traits: []),
        .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.6.0"),
    ],
    targets: Array(
        [system, core, useCases, testing, command, examples, unitTests, testPrograms, integrationTests].joined()
    )
)

// Swift 6.3 deletes the switch to an actor before a direct call of a `nonisolated(nonsending)` closure, so a body would
// run off its caller's actor. The extra switches would slow the client, which calls `stay(on:)` there instead.
for target in useCases + testing + core.filter({ $0.name == "FencedStorage" }) {
    target.swiftSettings?.append(.unsafeFlags(["-Xllvm", "-sil-disable-pass=optimize-hop-to-executor"]))
}

if isTestBuild || hasTools {
    package.targets += simulator + toolTests + manualPrograms + benchmarks
    package.dependencies.append(
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", .upToNextMinor(from: "0.2.0"))
    )
}

// MARK: Helpers

func product(_ name: String, of package: String, trait: String? = nil) -> Target.Dependency {
    .product(name: name, package: package, condition: trait.flatMap { .when(traits: [$0]) })
}

/// A module has the name of its folder.
func name(of path: String) -> String { String(path.split(separator: "/").last ?? "") }

func library(_ path: String, _ dependencies: [Target.Dependency], _ settings: [SwiftSetting] = strict) -> Target {
    .target(name: name(of: path), dependencies: dependencies, path: path, swiftSettings: settings)
}

func executable(_ path: String, _ dependencies: [Target.Dependency], _ settings: [SwiftSetting] = strict) -> Target {
    .executableTarget(name: name(of: path), dependencies: dependencies, path: path, swiftSettings: settings)
}

/// A program that sees the package as a user's does.
func userProgram(_ name: String, at path: String, _ dependencies: [Target.Dependency]) -> Target {
    .executableTarget(name: name, dependencies: dependencies, path: path, packageAccess: false, swiftSettings: base)
}

func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(name: name, dependencies: dependencies, swiftSettings: strict)
}
