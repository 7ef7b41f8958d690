// SPDX-License-Identifier: Apache-2.0

import FencedStorage

/// What a step has answered, as JSON.
public struct SagaAnswer: Hashable, Sendable, Codable {
    /// The most that an answer or the input of a saga may have: 256 KiB of JSON.
    public static let maximumByteCount = 256 * 1_024

    /// The answer of a step that has nothing to tell.
    public static let empty = SagaAnswer(stored: "null")

    /// The text.
    public let json: String

    /// The answer that tells a value.
    ///
    /// - Throws: ``SagaError`` with `tooLarge`, or with `invalidArgument` if the value has no JSON.
    public init(_ value: some Encodable) throws(SagaError) {
        json = if let answer = value as? SagaAnswer { answer.json } else { try SagaJSON.text(of: value, "the answer") }
    }

    /// The answer that a participant or an operator has sent.
    ///
    /// - Throws: ``SagaError`` with `tooLarge`, or with `undecodable` if the text is no JSON.
    public init(json: String) throws(SagaError) {
        struct AnyValue: Decodable {
            init(from decoder: any Decoder) {}
        }
        try SagaJSON.requireWithinLimit(json, "the answer")
        _ = try SagaJSON.value(AnyValue?.self, of: json, "the answer", expected: "JSON")
        self.json = json
    }

    init(stored json: String) { self.json = json }

    /// The value that it tells.
    ///
    /// - Throws: ``SagaError`` with `undecodable`.
    public func value<Value: Decodable>(as type: Value.Type = Value.self) throws(SagaError) -> Value {
        try SagaJSON.value(type, of: json, "the answer")
    }
}

/// The answers that the log has of the steps of one saga.
public struct SagaAnswers: Hashable, Sendable, CustomStringConvertible {
    var byStep: [String: SagaAnswer]

    /// Each step with its JSON, by name.
    public var description: String { byStep.map { "\($0): \($1.json)" }.sorted().joined(separator: ", ") }

    /// The answer of a step; nil if the log has none, though the step may have had its effect.
    public subscript(step: String) -> SagaAnswer? { byStep[step] }

    /// The value that a step has answered.
    ///
    /// - Throws: ``SagaError`` with `undecodable`, also if there is no answer. In a step, that makes the saga stuck, but a
    ///   compensation that lacks the answer of its own action is repeated after an inquiry.
    public func value<Value: Decodable>(of step: String, as type: Value.Type = Value.self) throws(SagaError) -> Value {
        guard let answer = byStep[step] else { throw .noAnswer(of: step) }
        do { return try SagaJSON.value(type, of: answer.json, "the answer of \(step)") } catch {
            throw SagaError(error.code, error.message, event: step)
        }
    }
}

/// Inputs and answers as texts.
///
/// Errors tell keys and never values, as they go into logs.
package enum SagaJSON {
    package static func text(of value: some Encodable, _ subject: String) throws(SagaError) -> String {
        guard let text = try? StoredJSON.text(of: value) else {
            throw SagaError(.invalidArgument, "\(subject), a \(type(of: value)), cannot be written as JSON")
        }
        try requireWithinLimit(text, subject)
        return text
    }

    static func requireWithinLimit(_ text: String, _ subject: String) throws(SagaError) {
        guard text.utf8.count > SagaAnswer.maximumByteCount else { return }
        throw SagaError(
            .tooLarge,
            "\(subject) has \(text.utf8.count) bytes, and may have \(SagaAnswer.maximumByteCount): pass a reference to the data"
        )
    }

    static func value<Value: Decodable>(
        _ type: Value.Type,
        of text: String,
        _ subject: @autoclosure () -> String,
        expected: String? = nil
    ) throws(SagaError) -> Value {
        do {
            return try StoredJSON.value(type, of: text)
        } catch {
            let path: [any CodingKey] =
                switch error as? DecodingError {
                case .keyNotFound(let key, let context): context.codingPath + [key]
                case .typeMismatch(_, let context), .valueNotFound(_, let context), .dataCorrupted(let context):
                    context.codingPath
                default: []
                }
            let place = path.isEmpty ? "" : ", at " + path.map(\.stringValue).joined(separator: ".")
            throw SagaError(.undecodable, "\(subject()) cannot be read as \(expected ?? "\(type)")\(place)")
        }
    }
}
