// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL
    public import Logging
    import RedlockSupport

    /// A PostgreSQL database (version 12 or later), accessed through a pool of libpq connections.
    ///
    /// Transactions are `READ COMMITTED`. Settings that the connection string omits come from libpq's environment, such
    /// as `PGUSER`, `PGPASSFILE` and `PGOPTIONS`. Fail over only to a synchronous standby, or acknowledged writes are
    /// lost.
    ///
    /// A process that pauses in a transaction keeps its row locks until ``Configuration/idleTransactionTimeout`` ends
    /// it.
    public final class PostgreSQLDatabase: SQLDatabase {
        /// The connection pool, timeout and table settings of a PostgreSQL database.
        ///
        /// Timeouts above 21 days are treated as 21 days.
        public struct Configuration: Sendable {
            /// The maximum number of connections, each of which serves one transaction at a time.
            ///
            /// Defaults to 4, and must be at least 1. A nested write needs a second
            /// connection. Higher values allow more concurrent transactions, but use more of the server's
            /// `max_connections`.
            public var maximumConnections = 4
            /// The time limit for connecting to each host.
            ///
            /// Defaults to 5 seconds. `connect_timeout` in the connection string or a service file overrides it, as
            /// does `PGCONNECT_TIMEOUT`.
            public var connectTimeout = Duration.seconds(5)
            /// The time after which the server cancels a statement, including its waits for locks.
            ///
            /// Defaults to 10 seconds; the minimum is 1 millisecond. A commit that has no response 2 seconds after this
            /// limit throws `outcomeUnknown`.
            public var statementTimeout = Duration.seconds(10)
            /// The time after which the server ends an idle transaction, such as that of a paused process.
            ///
            /// Defaults to 5 seconds; the minimum is 1 millisecond. A higher value lets a paused holder block its
            /// successor for longer. A lower one limits the time between statements, and for uploading one statement's
            /// parameters.
            ///
            /// It does not cover a process that pauses while sending a statement of 8 kB or more, whose rows stay
            /// locked until it resumes or exits. On PostgreSQL 17 and later, set `transaction_timeout` for the role. On
            /// older servers, terminate the session that `pg_stat_activity` shows as `active` in `ClientRead`.
            public var idleTransactionTimeout = Duration.seconds(5)
            /// The name of the token table, optionally qualified with a schema.
            ///
            /// Defaults to `fencing_tokens`.
            public var table = "fencing_tokens"
            /// The maximum wait for a free connection, or for a server that has too many clients.
            ///
            /// The wait starts again whenever a caller that came earlier gets a connection, so a burst of calls
            /// queues instead of failing. Defaults to 10 seconds. Zero fails without waiting.
            public var waitTimeout = Duration.seconds(10)
            /// Whether direct connections keep prepared statements and other session state.
            ///
            /// Defaults to `true`. Poolers are detected automatically, so set it to `false`, which forces the mode for
            /// poolers, only for a proxy that passes on the server's process ID.
            public var keepsPreparedStatements = true
            /// The schema for new tables, which is put first on the search path.
            ///
            /// Defaults to `nil`, which keeps the server's search path. `schema=` in the connection string overrides
            /// it.
            public var schema: String?

            /// Creates the default configuration.
            public init() {}

            /// Creates settings in which each omitted argument keeps its default.
            public init(
                maximumConnections: Int? = nil,
                connectTimeout: Duration? = nil,
                statementTimeout: Duration? = nil,
                idleTransactionTimeout: Duration? = nil,
                table: String? = nil,
                waitTimeout: Duration? = nil,
                keepsPreparedStatements: Bool? = nil,
                schema: String? = nil
            ) {
                if let maximumConnections { self.maximumConnections = maximumConnections }
                if let connectTimeout { self.connectTimeout = connectTimeout }
                if let statementTimeout { self.statementTimeout = statementTimeout }
                if let idleTransactionTimeout { self.idleTransactionTimeout = idleTransactionTimeout }
                if let table { self.table = table }
                if let waitTimeout { self.waitTimeout = waitTimeout }
                if let keepsPreparedStatements { self.keepsPreparedStatements = keepsPreparedStatements }
                self.schema = schema
            }
        }

        let connections: PostgreSQLConnectionPool
        private let changeHub: ChangeHub
        /// Whether opening a module may migrate its tables.
        let mayMigrate: Bool

        /// The token table, qualified with its schema so that session settings cannot redirect it.
        public let tokenTable: FencedTokenTable

        /// The PostgreSQL dialect.
        public var dialect: SQLDialect { .postgreSQL }

        /// Connects to a database and creates the token table if it is missing.
        ///
        /// A role that cannot create tables needs an existing one:
        /// `CREATE TABLE fencing_tokens (resource text COLLATE "C" PRIMARY KEY, token bigint NOT NULL)`.
        ///
        /// - Parameters:
        ///   - connection: A libpq connection string: a URL, or pairs such as `host=db user=orders`. Request TLS with
        ///     `sslmode`. Prefer a password file or service file for the password.
        ///   - configuration: The pool, timeout and table settings.
        ///   - logger: Receives a warning when the server is unreachable, and a message when it recovers.
        /// - Throws: ``StorageError``.
        public init(_ connection: String, configuration: Configuration = Configuration(), logger: Logger? = nil)
            async throws
        {
            let connections = try PostgreSQLConnectionPool(connection, configuration: configuration, logger: logger)
            self.connections = connections
            changeHub = Self.changeHub(on: connections)
            mayMigrate = true
            tokenTable = try await Self.tokenTable(configuration.table, connections)
        }

        /// Connects to a database that another program has set up, without creating anything.
        package init(existing connection: String) async throws {
            let configuration = Configuration()
            let connections = try PostgreSQLConnectionPool(connection, configuration: configuration)
            self.connections = connections
            changeHub = Self.changeHub(on: connections)
            mayMigrate = false
            let first = try await connections.take()
            defer { connections.giveBack(first) }
            let wanted = FencedTokenTable(configuration.table)
            tokenTable = try await Self.find(wanted, on: first) ?? wanted
        }

        deinit {
            shutdown()
        }

        /// Closes the connections, letting running transactions finish first.
        public func shutdown() {
            connections.close()
            changeHub.close()
        }

        /// Runs the body in one transaction; see ``SQLDatabase``.
        public func transaction<Value: Sendable>(
            _ access: SQLAccess,
            by deadline: TransactionDeadline?,
            _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
        ) async throws -> Value {
            let connection = try await connections.take()
            defer { connections.giveBack(connection) }
            return try await connection.transaction(access, by: deadline, body)
        }

        /// Runs one statement as a transaction of its own; see ``SQLDatabase``.
        @discardableResult
        public func run(_ statement: SQL) async throws -> [SQLRow] {
            let connection = try await connections.take()
            defer { connections.giveBack(connection) }
            return try await connection.run(statement)
        }

        // MARK: Changes

        /// Returns a stream that signals possible changes to a topic; see ``SQLDatabase/changes(of:)``.
        public func changes(of topic: String) -> AsyncStream<Void> { changeHub.listen(to: topic) }

        private static func changeHub(on connections: PostgreSQLConnectionPool) -> ChangeHub {
            let subscription: PostgreSQLSubscription = PostgreSQLSubscription(connections)
            return ChangeHub { listeners in Task { await subscription.run(for: listeners) } }
        }

        // MARK: Token table

        private static func tokenTable(
            _ name: String,
            _ connections: PostgreSQLConnectionPool
        ) async throws -> FencedTokenTable {
            let connection = try await connections.take()
            defer { connections.giveBack(connection) }
            let wanted = FencedTokenTable(name)
            // Check first, because `CREATE TABLE IF NOT EXISTS` needs the CREATE privilege even if the table exists.
            if let found = try await find(wanted, on: connection) { return found }
            try await Retry(.system, for: .seconds(1)).run(if: \.isConcurrentTableCreation) {
                try await connection.transaction(.writing, by: nil) { transaction in
                    try SchemaCatalog(transaction, schema: connections.configuration.schema).createSchema(
                        in: transaction
                    )
                    try wanted.create(in: transaction)
                }
            }
            guard let created = try await find(wanted, on: connection) else {
                throw StorageError(.refused, "the table \(name) was created but is not found: check search_path")
            }
            return created
        }

        /// Returns the table with its schema-qualified name, or nil if no permanent table has that name.
        private static func find(
            _ table: FencedTokenTable,
            on connection: PostgreSQLConnection
        ) async throws -> FencedTokenTable? {
            let name = table.name.rendered(for: .postgreSQL).text
            let found = try await connection.transaction(.reading, by: nil) { transaction in
                try transaction.row(
                    """
                    SELECT format('%I.%I', n.nspname, c.relname) AS name
                    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                    WHERE c.oid = to_regclass(\(name)) AND c.relpersistence = 'p'
                    """
                )?.get("name", as: String.self)
            }
            return found.map { FencedTokenTable(quotedName: $0) }
        }
    }

#endif
