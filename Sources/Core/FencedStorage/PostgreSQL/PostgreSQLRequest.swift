// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL
    import CLibpq

    /// A statement with its parameters, validated and encoded for libpq.
    struct PostgreSQLRequest {
        let types: [Oid]
        var preparedName: String?
        private let statement: String
        private let texts: [String?]

        init(_ statement: String, _ parameters: [SQLValue]) throws(StorageError) {
            (self.statement, texts, types) = (
                statement, parameters.map(\.postgreSQLText), parameters.map(\.postgreSQLType)
            )
            guard !texts.contains(where: { $0?.containsNUL == true }), !statement.containsNUL else {
                throw StorageError(.refused, cause: .encoding, "PostgreSQL text cannot contain a NUL byte")
            }
            guard parameters.count <= 65_535 else {
                throw StorageError(.refused, "a statement has at most 65,535 parameters, not \(parameters.count)")
            }
        }

        func send(on connection: OpaquePointer) -> Int32 {
            withCStrings(texts) { values in
                guard let preparedName else {
                    return PQsendQueryParams(connection, statement, Int32(texts.count), types, values, nil, nil, 0)
                }
                return PQsendQueryPrepared(connection, preparedName, Int32(texts.count), values, nil, nil, 0)
            }
        }

        /// Whether libpq sends the unprepared statement and its parameters in one write.
        var fitsOneWrite: Bool {
            Self.byteCount(of: texts) + statement.utf8.count + 4 * types.count < Self.flushThreshold
        }

        /// Splits prepared statements, in order, into pipelines that each fit one write or have a single statement.
        static func pipelines(
            of statements: [(text: String, values: [SQLValue])]
        ) -> [[(text: String, values: [SQLValue])]] {
            guard statements.count > 1 else { return [statements] }
            let limit: Int = PQlibVersion() >= 140_000 ? flushThreshold : 0
            var pipelines: [[(text: String, values: [SQLValue])]] = []
            var room: Int = 0
            for statement in statements {
                let size: Int = byteCount(of: statement.values.map(\.postgreSQLText))
                if size >= room {
                    pipelines.append([])
                    room = limit
                }
                pipelines[pipelines.count - 1].append(statement)
                room -= size
            }
            return pipelines
        }

        /// The buffer size at which libpq writes without waiting for the end of a request.
        ///
        /// The server's idle timeout covers only the first message of a request, and its statement timeout does not interrupt a
        /// read. A process that pauses between two writes of one request therefore keeps its row locks.
        private static let flushThreshold: Int = 8_192

        /// An upper bound for the messages that execute a prepared statement.
        private static func byteCount(of parameters: [String?]) -> Int {
            parameters.reduce(64) { $0 + 4 + ($1?.utf8.count ?? 0) }
        }
    }
#endif
