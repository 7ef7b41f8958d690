// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import CSQLite
    import Redlock
    import Synchronization

    extension SQLiteDatabase {
        /// A new database in memory for a simulated world: its transactions run where they are asked for, without another thread, and
        /// the time in them is that of the world.
        ///
        /// - Parameter clock: answers the milliseconds since 1970.
        package static func inMemory(clock: @escaping @Sendable () -> Int64) async throws -> SQLiteDatabase {
            let session = try SQLiteSession(path: nil, busyTimeout: .zero)
            session.setClock(clock)
            return try await SQLiteDatabase(SQLiteInPlace(session: session), path: nil, tokenTable: FencedTokenTable())
        }
    }

    /// A connection without a thread of its own.
    private final class SQLiteInPlace: SQLiteConnections {
        private let session: Mutex<SQLiteSession>

        init(session: SQLiteSession) { self.session = Mutex(session) }

        func transaction<Value: Sendable>(
            _ access: SQLAccess,
            _ body: @escaping @Sendable (any SQLRunner) throws -> Value
        ) async throws -> Value {
            try session.withLock { try $0.transaction(access, unless: AtomicFlag(), body) }
        }
    }

    /// What a function of SQL answers the time by.
    private final class SQLiteClock {
        let milliseconds: @Sendable () -> Int64

        init(_ milliseconds: @escaping @Sendable () -> Int64) {
            self.milliseconds = milliseconds
        }
    }

    extension SQLiteSession {
        /// Puts another clock in the place of that which ``SQLDialect/clock`` asks.
        fileprivate func setClock(_ clock: @escaping @Sendable () -> Int64) {
            let context = Unmanaged.passRetained(SQLiteClock(clock)).toOpaque()
            replaceFunction(
                "julianday",
                context,
                { context, _, _ in
                    let clock = Unmanaged<SQLiteClock>.fromOpaque(sqlite3_user_data(context).unsafelyUnwrapped)
                    let milliseconds = clock.takeUnretainedValue().milliseconds()
                    sqlite3_result_double(context, Double(milliseconds) / 86_400_000 + 2_440_587.5)
                },
                release: { Unmanaged<SQLiteClock>.fromOpaque($0.unsafelyUnwrapped).release() }
            )
        }
    }

#endif
