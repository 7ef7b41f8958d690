// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The text of a statement that is kept prepared: two are one if their bytes are, as the database reads them.
struct StatementText: Hashable {
    let text: String

    static func == (one: StatementText, other: StatementText) -> Bool { one.text.hasSameBytes(as: other.text) }

    func hash(into hasher: inout Hasher) { text.hashBytes(into: &hasher) }
}
