// SPDX-License-Identifier: Apache-2.0

// A program of 0.2.0 with the three settings of the upgrade notes.

import FencedStorage
import Foundation
import Redlock

// swift-format-ignore: AvoidRetroactiveConformances
extension UUID: @retroactive CustomSQLConvertible {
    /// Upper-case text.
    public var sqlValue: SQLValue { .text(uuidString) }
}

// swift-format-ignore: AvoidRetroactiveConformances
extension Date: @retroactive CustomSQLConvertible {
    /// Seconds since 1970.
    public var sqlValue: SQLValue { .real(timeIntervalSince1970) }

    /// Reads those seconds.
    public init?(_ value: SQLValue) {
        guard let seconds = Double(value) else { return nil }
        self.init(timeIntervalSince1970: seconds)
    }
}

func checkRelease(_ redlock: RedlockClient) async throws {
    expect(try await storedValues(), [.text("ABCDEF00-0000-4000-8000-000000000000"), .real(60)])
    StorageError.reportsRejectionsAsUnavailable = true
    expect(try await codeOfAFullDisk(), .storeUnavailable)
    expect(
        try await failure(OwnError.self) { try await throwOwnError { $0.rethrowingResponseErrors() } }?.status,
        .forbidden
    )
}
