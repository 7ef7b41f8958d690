// swift-tools-version: 6.3
import PackageDescription

let package = Package(
    name: "Starter",
    platforms: [.macOS(.v15)],
    dependencies: [
        // In your copy, replace `name:` and `path:` with the `url:` of this repository, and a version.
        // Add the trait TLS for rediss:// servers.
        .package(
            name: "redlock",
            path: "../..",
            traits: ["ConfigurationSupport", "Hummingbird", "PostgreSQL", "SQLite"]
        ),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.0.2"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.20.0"),
    ],
    targets: [
        .executableTarget(
            name: "Starter",
            dependencies: [
                .product(name: "Configuration", package: "swift-configuration"),
                .product(name: "FencedStorage", package: "redlock"),
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "HummingbirdRedlock", package: "redlock"),
                .product(name: "LeaderElection", package: "redlock"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "MicroservicesCoordination", package: "redlock"),
            ],
            path: "Sources"
        )
    ]
)
