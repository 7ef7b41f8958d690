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

        /// Whether statements may be sent as a pipeline.
        ///
        /// No timeout of the server applies between them, so they must leave in one write, which a paused process cannot interrupt.
        static func fitPipeline(_ statements: [(text: String, values: [SQLValue])]) -> Bool {
            let byteCount: Int = statements.flatMap(\.values).reduce(64 * statements.count) {
                $0 + 4 + ($1.postgreSQLText?.utf8.count ?? 0)
            }
            return PQlibVersion() >= 140_000 && byteCount < 32_000
        }
    }
#endif
