// SPDX-License-Identifier: Apache-2.0

/// Rows that are one parameter of a statement, or one value of a row, so that a statement has the same text however many they are.
package struct JSONTable {
    /// What stands behind FROM.
    package let source: SQL
    private let name: SQL
    private let columns: [String]
    private let dialect: SQLDialect

    /// The value of a column.
    package subscript(_ column: String) -> SQL {
        dialect == .sqlite
            ? "json_extract(\(sql: name).value, \(sql: path(column)))" : "\(sql: name).\(identifier: column)"
    }

    /// The values of all columns, in their order.
    package var allColumns: SQL { columns(through: columns[columns.count - 1]) }

    /// The list of the columns up to and including one.
    package func columns(through last: String) -> SQL {
        columns.prefix { $0 != last }.reduce("") { $0 + self[$1] + ", " } + self[last]
    }

    private func path(_ column: String) -> SQL { SQL(stringLiteral: "'$.\(column)'") }

    /// - Parameters:
    ///   - json: an array of objects.
    ///   - name: what the rows are called in the statement.
    ///   - columns: the names of the members of each object, with their types.
    package init(_ json: SQL, as name: SQL, _ columns: KeyValuePairs<String, SQL>, for dialect: SQLDialect) {
        (self.name, self.columns, self.dialect) = (name, columns.map(\.key), dialect)
        if dialect == .sqlite {
            source = "json_each(\(sql: json)) AS \(sql: name)"
        } else {
            var list: SQL = ""
            for (number, column) in columns.enumerated() {
                list = list + (number == 0 ? "" : ", ") + "\(identifier: column.key) \(sql: column.value)"
            }
            source = "json_to_recordset(CAST(\(sql: json) AS json)) AS \(sql: name)(\(sql: list))"
        }
    }
}

extension SQLDialect {
    /// Whether the value of a column is one of some texts: one parameter, however many they are.
    package func isOne(_ column: SQL, of texts: some Sequence<String>) throws -> SQL {
        let sorted: [String] = texts.sorted()
        // Nearly all lists need no escapes, and the encoder is slow.
        let isPlain: Bool = !sorted.isEmpty && sorted.allSatisfy(StoredJSON.isPlain)
        let list: String = isPlain ? "[\"\(sorted.joined(separator: "\",\""))\"]" : try StoredJSON.text(of: sorted)
        // PostgreSQL looks up the members of an array in an index, also beside other conditions.
        return self == .sqlite
            ? "\(sql: column) IN (SELECT value FROM json_each(\(list)))"
            : "\(sql: column) = ANY (ARRAY(SELECT json_array_elements_text(CAST(\(list) AS json))))"
    }
}
