// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
import Redlock

/// Sagas that are identified by a key of the application, such as an order number.
extension SagaLog {
    /// Starts a saga for a business key, unless the definition already has one for that key.
    ///
    /// The log keeps the key as long as the saga: by default, for 30 days after its end.
    ///
    /// - Parameters:
    ///   - definition: The steps. If a repeat names another version, the first one applies.
    ///   - key: 1 to 200 bytes without control characters, such as `order-42`.
    ///   - input: The input of the steps, which must be equal in each repeat.
    ///   - deadline: The time until the saga is compensated, unless at its pivot or stuck; an hour by default.
    /// - Returns: The ID of the new or existing saga.
    /// - Throws: The errors of ``start(_:id:_:deadline:)``. After a transient error, retry with the same key.
    @discardableResult
    public func start<Input>(
        _ definition: SagaDefinition<Input>,
        key: String,
        _ input: Input,
        deadline: Duration = .seconds(3_600)
    )
        async throws -> SagaID
    {
        let id: SagaID = SagaID()
        return try await submit(SagaStart(definition, id, key: key, input, deadline: deadline)) ?? id
    }

    /// Starts a saga for a business key, in a transaction on the database of this log.
    ///
    /// - Returns: the ID of the new or the earlier saga.
    @discardableResult
    public func enqueue<Input>(
        _ definition: SagaDefinition<Input>,
        key: String,
        _ input: Input,
        deadline: Duration = .seconds(3_600),
        in transaction: any SQLTransaction
    ) throws -> SagaID {
        let id: SagaID = SagaID()
        let start: SagaStart = try SagaStart(definition, id, key: key, input, deadline: deadline)
        return try SagaStart.insert([start], intoLog: identity, transaction)[0].get() ?? id
    }

    /// Returns the saga that was started for a business key, or nil if the log has none.
    ///
    /// - Throws: ``SagaError``.
    public func id<Input>(of definition: SagaDefinition<Input>, key: String) async throws -> SagaID? {
        try await id(ofStoredKey: definition.erased.plan.storedKey(key))
    }

    /// Returns the saga with a key in its stored form, `NAME/KEY`.
    package func id(ofStoredKey key: String) async throws -> SagaID? {
        try await database.readSagas { try $0.row("SELECT id FROM sagas WHERE business_key = \(key)")?.get("id") }
    }
}

extension SagaPlan {
    /// Validates a business key, and prefixes it with the definition's name, so that all versions share their keys.
    func storedKey(_ key: String) throws(SagaError) -> String {
        guard (1...200).contains(key.utf8.count), !key.containsControlCharacters else {
            throw SagaError(.invalidArgument, "the key of a saga has 1 to 200 bytes without control characters")
        }
        return "\(name)/\(key)"
    }

    /// Removes the prefix by its bytes, because a key can begin with a combining character.
    func key(ofStored storedKey: String) -> String {
        String(decoding: storedKey.utf8.dropFirst(name.utf8.count + 1), as: UTF8.self)
    }
}
