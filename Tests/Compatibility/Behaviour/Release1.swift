// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Hiredis
import Redlock

private struct IncompleteStore: FencedStore {
    func apply(_ write: String, under grant: some FencedGrant) async throws {}
}

/// Runs the client of 0.1.0.
func checkRelease(_ redlock: RedlockClient) async throws {
    try await redlock.withLock("b", options: inOrder()) { outer in
        expect(names(of: outer), ["b"])
        expect(try await redlock.withLock("b", options: nested()) { $0.fencingToken }, outer.fencingToken)
        let stale = try await failure(StaleGrantError.self) {
            try check(grant("b", FencingToken(rawValue: 1)), against: ["b": outer.fencingToken])
        }
        expect(stale.map { name(of: $0) }, "b")
    }
    let lease = try await redlock.acquire("parcels/7", options: oneAttempt())
    let file = FileGuard(path: "parcel")
    try await file.write(lease, [1])
    expect(try await highest(file, 7), lease.fencingToken)
    let missing = try await failure(FileGuardError.self) { try await FileGuard(path: "missing/a").write(lease, [1]) }
    expect(missing.map { path(of: $0) }, "missing")
    await lease.release()
    expect(try roundTrip()?.array?.first?.string, "1 2 three")
    expect(try await OwnStore().highestToken(of: FencedResource("a")), nil)
    expect(
        try await failure(StorageError.self) { try await IncompleteStore().highestToken(of: "a") as Any }?.code,
        .invalidArgument
    )
}
