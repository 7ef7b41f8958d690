// SPDX-License-Identifier: Apache-2.0

/// Rows that are one parameter of a statement, or one value of a row, so that the text of a statement does not grow with them.
package struct JSONTable {
    /// What stands behind FROM.
    package let source: SQL
    private let name: String
    private let columns: [String]
    private let dialect: SQLDialect

    /// The value of a column.
    package subscript(_ column: String) -> SQL { SQL(stringLiteral: expression(for: column)) }

    /// The values of all columns, in their order.
    package var allColumns: SQL { columns(through: columns[columns.count - 1]) }

    /// The list of the columns up to and including one.
    package func columns(through last: String) -> SQL {
        SQL(stringLiteral: (columns.prefix { $0 != last } + [last]).map(expression).joined(separator: ", "))
    }

    private func expression(for column: String) -> String {
        dialect == .sqlite ? "json_extract(\(name).value, '$.\(column)')" : "\(name).\"\(column)\""
    }

    /// - Parameters:
    ///   - json: an array of objects.
    ///   - name: what the rows are called in the statement; like the columns, it becomes part of the SQL text.
    ///   - columns: the names of the members of each object, with their types.
    package init(_ json: SQL, as name: String, _ columns: KeyValuePairs<String, String>, for dialect: SQLDialect) {
        (self.name, self.columns, self.dialect) = (name, columns.map { $0.key }, dialect)
        if dialect == .sqlite {
            source = "json_each(\(sql: json)) AS \(sql: SQL(stringLiteral: name))"
        } else {
            let list: String = columns.map { "\"\($0.key)\" \($0.value)" }.joined(separator: ", ")
            source = "json_to_recordset(CAST(\(sql: json) AS json)) AS \(sql: SQL(stringLiteral: "\(name)(\(list))"))"
        }
    }

    /// Binds rows of the client, with the conversions of `StoredJSON.text(ofRows:named:)`.
    package init(rows: [[SQLValue]], as name: String, _ columns: KeyValuePairs<String, String>, for dialect: SQLDialect)
    {
        let names: [String] = columns.map { $0.key }
        guard dialect == .postgreSQL, rows.count == 1, !rows[0].contains(where: Self.needsConversion) else {
            self.init("\(StoredJSON.text(ofRows: rows, named: names))", as: name, columns, for: dialect)
            return
        }
        // PostgreSQL inlines a single row of parameters, which saves the parsing and the join.
        var row: SQL.StringInterpolation = SQL.StringInterpolation(
            literalCapacity: 0,
            interpolationCount: columns.count
        )
        for (index, (column, value)) in zip(columns, rows[0]).enumerated() {
            row.appendLiteral(index == 0 ? "(SELECT CAST(" : ", CAST(")
            row.appendInterpolation(value)
            row.appendLiteral(" AS \(column.value)) AS \"\(column.key)\"")
        }
        row.appendLiteral(") AS \(name)")
        self.init(source: SQL(stringInterpolation: row), name: name, columns: names, dialect: dialect)
    }

    private init(source: SQL, name: String, columns: [String], dialect: SQLDialect) {
        (self.source, self.name, self.columns, self.dialect) = (source, name, columns, dialect)
    }

    private static func needsConversion(_ value: SQLValue) -> Bool {
        switch value {
        case .text(let text): text.containsNUL
        case .blob: true
        case .null, .integer, .real: false
        }
    }
}

extension SQLDialect {
    /// Whether the value of a column is one of some texts: one parameter, however many they are.
    package func isOne(_ column: SQL, of texts: some Sequence<String>) throws -> SQL {
        let sorted: [String] = Array(texts).sorted()
        // Nearly all lists need no escapes, and the encoder is slow.
        let isPlain: Bool = !sorted.isEmpty && sorted.allSatisfy(StoredJSON.isPlain)
        if isPlain, sorted.count == 1 { return "\(sql: column) = \(sorted[0])" }
        let list: String = isPlain ? "[\"\(sorted.joined(separator: "\",\""))\"]" : try StoredJSON.text(of: sorted)
        // PostgreSQL looks up the members of an array in an index, also beside other conditions.
        return self == .sqlite
            ? "\(sql: column) IN (SELECT value FROM json_each(\(list)))"
            : "\(sql: column) = ANY (ARRAY(SELECT json_array_elements_text(CAST(\(list) AS json))))"
    }
}
