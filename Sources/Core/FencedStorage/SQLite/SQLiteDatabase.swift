// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import PlatformLibc

    /// An SQLite database in memory, or in a file on a local disk that several processes can share.
    ///
    /// A write that is lost in a power failure is lost together with its token.
    public struct SQLiteDatabase: SQLDatabase {
        /// The table that holds the fencing tokens.
        public let tokenTable: FencedTokenTable
        private let connections: any SQLiteConnections
        private let changeHub: ChangeHub
        /// Whether opening a module may migrate its tables.
        private(set) var mayMigrate: Bool = true

        /// The SQLite dialect.
        public var dialect: SQLDialect { .sqlite }

        /// Opens a database file, creating it if it is missing.
        ///
        /// Each commit is synced to disk and survives a power failure. Reads do not wait for writes.
        ///
        /// - Parameters:
        ///   - path: The path of the file. SQLite may keep `-wal` and `-shm` files beside it, which are part of the
        ///     database.
        ///   - busyTimeout: The maximum wait for another writer. Defaults to 10 seconds.
        /// - Throws: ``StorageError``.
        public init(path: String, busyTimeout: Duration = .seconds(10)) async throws {
            let connections = SQLiteConnectionPair(
                writer: try await SQLiteConnection(path: path, busyTimeout: busyTimeout),
                reader: try await SQLiteConnection(path: path, busyTimeout: busyTimeout)
            )
            try await self.init(connections, path: path, tokenTable: FencedTokenTable())
        }

        /// A database that another program has made; opening it changes nothing.
        package init(existing path: String) async throws {
            func connect() async throws -> SQLiteConnection {
                try await SQLiteConnection(path: path, busyTimeout: .seconds(10), keepsJournalMode: true)
            }
            connections = SQLiteConnectionPair(writer: try await connect(), reader: try await connect())
            tokenTable = FencedTokenTable()
            changeHub = Self.changeHub(ofFile: path)
            mayMigrate = false
        }

        /// Creates an in-memory database that lasts until its last reference is released.
        ///
        /// - Throws: ``StorageError``.
        public static func inMemory() async throws -> SQLiteDatabase {
            let connection = try await SQLiteConnection(path: nil, busyTimeout: .zero)
            let connections = SQLiteConnectionPair(writer: connection, reader: connection)
            return try await SQLiteDatabase(connections, path: nil, tokenTable: FencedTokenTable())
        }

        /// Makes the table of tokens if it is not there.
        ///
        /// - Parameter path: where the file is; nil for a database in memory, which this process alone writes.
        init(_ connections: any SQLiteConnections, path: String?, tokenTable: FencedTokenTable) async throws {
            self.connections = connections
            self.tokenTable = tokenTable
            changeHub = path.map(Self.changeHub(ofFile:)) ?? ChangeHub()
            try await write { try tokenTable.create(in: $0) }
        }

        private static func changeHub(ofFile path: String) -> ChangeHub {
            // SQLite writes beside the file itself, and not beside a link to it.
            let file = (try? resolvingLinks(path)) ?? path
            return ChangeHub { watch(file, for: $0) }
        }

        /// Runs the body in one transaction; see ``SQLDatabase``.
        public func transaction<Value: Sendable>(
            _ access: SQLAccess,
            by deadline: TransactionDeadline?,
            _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
        ) async throws -> Value {
            do {
                let value = try await connections.transaction(access) { session in
                    let transaction = OpenTransaction(.sqlite, session)
                    defer { transaction.end() }
                    let value = try body(transaction)
                    // An error that the body has caught has undone what it was about.
                    if let failure = transaction.failure { throw failure }
                    try requireTime(before: deadline)
                    return value
                }
                if access == .writing { changeHub.tellAll() }
                return value
            } catch let error as StorageError where error.code != .outcomeUnknown && Task.isCancelled {
                // Not what the database says of it, but what happened.
                throw CancellationError()
            }
        }

        // MARK: Changes

        /// Returns a stream that signals possible changes to a topic; see ``SQLDatabase/changes(of:)``.
        public func changes(of topic: String) -> AsyncStream<Void> { changeHub.listen(to: topic) }

        /// Looks for commits of other processes by the times of the files: a connection that reads would be in their way.
        ///
        /// The files change before the disk has confirmed the commit, and only then readers see it. So all are told again, each
        /// time after twice as long. That also finds a second commit that has the time of the first one.
        private static func watch(_ path: String, for listeners: ChangeListeners) {
            var former: [FileTime] = []
            var lastChange = ContinuousClock.now
            var delay = Duration.zero
            while listeners.continueWatch() {
                let times = [path, path + "-wal"].map { FileTime(of: $0) }
                if times != former { (former, lastChange, delay) = (times, .now, .zero) }
                if lastChange.duration(to: .now) >= delay {
                    listeners.tellAll()
                    delay += min(max(.milliseconds(10), delay), longestPause)
                }
                listeners.pause(.milliseconds(20))
            }
        }

        /// After this time, all are told again in any case.
        private static let longestPause = Duration.seconds(30)
    }

    /// When a file was changed last, and its size; all zero for a missing file.
    private struct FileTime: Equatable {
        private let seconds: Int
        private let nanoseconds: Int
        private let byteCount: Int

        init(of path: String) {
            var status = stat()
            _ = stat(path, &status)
            #if canImport(Darwin)
                let time = status.st_mtimespec
            #else
                let time = status.st_mtim
            #endif
            (seconds, nanoseconds, byteCount) = (Int(time.tv_sec), Int(time.tv_nsec), Int(status.st_size))
        }
    }

#endif
