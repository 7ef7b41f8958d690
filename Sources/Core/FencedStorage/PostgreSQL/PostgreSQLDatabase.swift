// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL
    public import Logging
    import RedlockSupport

    /// A PostgreSQL database, through a few connections of libpq.
    ///
    /// Transactions are `READ COMMITTED`. What the connection string leaves open comes from the environment of libpq: `PGUSER`,
    /// `PGPASSFILE`, `PGOPTIONS`.
    ///
    /// A process that is stopped inside a transaction holds the rows that it has locked. The server ends such a transaction after
    /// ``Configuration/idleTransactionTimeout``, so that the next holder of the lock can write.
    public final class PostgreSQLDatabase: SQLDatabase {
        /// What a database is used with.
        public struct Configuration: Sendable {
            /// How many connections there are at most; each serves one transaction at a time.
            public var maximumConnections = 4
            /// How long an attempt to connect may take, unless the connection string has `connect_timeout`.
            public var connectTimeout = Duration.seconds(5)
            /// How long a statement may take, waiting for locks included; then the server ends it.
            public var statementTimeout = Duration.seconds(10)
            /// How long a transaction may do nothing before the server ends it.
            public var idleTransactionTimeout = Duration.seconds(5)
            /// What the table of tokens is called; a schema may stand before it.
            public var table = "fencing_tokens"
            /// How long to wait for one of the connections while others use them, or while the server has too many clients.
            public var waitTimeout = Duration.seconds(10)
            /// Whether direct connections keep prepared statements and other session state.
            ///
            /// Poolers are detected; disable it only for a proxy that passes on the server's process ID.
            public var keepsPreparedStatements = true
            /// The schema for new tables, which is put first on the search path; `schema=` in the connection string overrides it.
            public var schema: String?

            /// The defaults.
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

        let connections: PostgreSQLConnections
        private let changeHub: ChangeHub
        /// Whether opening a module may migrate its tables.
        let mayMigrate: Bool

        /// Where the fencing tokens are kept: the table with its schema, so that no setting of a session leads to another.
        public let tokenTable: FencedTokenTable

        /// That of PostgreSQL.
        public var dialect: SQLDialect { .postgreSQL }

        /// Connects, and makes the table of tokens if it is not there.
        ///
        /// A user without the right to create tables needs an existing one:
        /// `CREATE TABLE fencing_tokens (resource text COLLATE "C" PRIMARY KEY, token bigint NOT NULL)`.
        ///
        /// - Parameters:
        ///   - connection: where the database is, as libpq knows it: a URL or words such as `host=db user=orders`. TLS is asked
        ///     for here, with `sslmode`. A password is better kept in a password file or a service file than here.
        ///   - configuration: timeouts and more.
        ///   - logger: receives a warning when the server cannot be reached, and a message when it is back.
        /// - Throws: ``StorageError``.
        public init(_ connection: String, configuration: Configuration = Configuration(), logger: Logger? = nil)
            async throws
        {
            let connections = try PostgreSQLConnections(connection, configuration: configuration, logger: logger)
            self.connections = connections
            changeHub = Self.changeHub(on: connections)
            mayMigrate = true
            tokenTable = try await Self.tokenTable(configuration.table, connections)
        }

        /// Connects to a database that another program has prepared; nothing is made.
        package init(existing connection: String) async throws {
            let configuration = Configuration()
            let connections = try PostgreSQLConnections(connection, configuration: configuration)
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

        /// Ends the connections; what is under way ends first.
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

        /// Tells when to look again; see ``SQLDatabase``.
        public func changes(of topic: String) -> AsyncStream<Void> { changeHub.listen(to: topic) }

        private static func changeHub(on connections: PostgreSQLConnections) -> ChangeHub {
            let subscription: PostgreSQLSubscription = PostgreSQLSubscription(connections)
            return ChangeHub { listeners in Task { await subscription.run(for: listeners) } }
        }

        // MARK: The table of tokens

        private static func tokenTable(
            _ name: String,
            _ connections: PostgreSQLConnections
        ) async throws -> FencedTokenTable {
            let connection = try await connections.take()
            defer { connections.giveBack(connection) }
            let wanted = FencedTokenTable(name)
            // Making it takes a right, even where it is there.
            if let found = try await find(wanted, on: connection) { return found }
            try await Retry(.system, for: .seconds(1)).run(if: \.isOfTableMadeMeanwhile) {
                try await connection.transaction(.writing, by: nil) { transaction in
                    try SchemaCatalog(transaction, schema: connections.configuration.schema).createSchema(
                        in: transaction
                    )
                    try wanted.create(in: transaction)
                }
            }
            guard let made = try await find(wanted, on: connection) else {
                throw StorageError(.refused, "the table \(name) was created but is not found: check search_path")
            }
            return made
        }

        /// The table by its name with its schema; nil if there is none, or only one of the session itself.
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
