// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import MicroservicesCoordination

/// An argument that names a saga or a delayed job.
enum SagaReference: Equatable, Sendable {
    case id(SagaID)
    /// The name of the definition and the application's key, as `NAME/KEY`.
    case key(String)

    static var help: ArgumentHelp { "The ID of the saga or job, or NAME/KEY if it has a key." }

    init(parsing text: String) throws {
        if let id = SagaID(text) {
            self = .id(id)
        } else if text.contains("/" as Character) {
            self = .key(text)
        } else {
            throw ValidationError("name a saga by its full ID, as `redlock saga list` shows it, or as NAME/KEY")
        }
    }

    func resolve(in log: SagaLog) async throws -> SagaID {
        switch self {
        case .id(let id): return id
        case .key(let key):
            guard let id = try await log.id(ofStoredKey: key) else {
                throw SagaError(
                    .unknownSaga,
                    "no saga or job has the key \(key): it was never started here, or is purged"
                )
            }
            return id
        }
    }
}
