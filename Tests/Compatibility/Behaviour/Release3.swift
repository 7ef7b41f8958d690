// SPDX-License-Identifier: Apache-2.0

// An unchanged program of 0.3.0.

import FencedStorage
import Foundation
import Hummingbird
import HummingbirdSessionManagement
import MicroservicesCoordination
import Redlock
import SagaHTTP

func checkRelease(_ redlock: RedlockClient) async throws {
    expect(
        try await storedValues(),
        [.text("abcdef00-0000-4000-8000-000000000000"), .text("1970-01-01 00:01:00.000000Z")]
    )
    expect(try await codeOfAFullDisk(), .storeRejected)
    expect(try await failure(UncacheableError.self) { try await throwOwnError { $0 } }?.underlying is OwnError, true)

    let (router, ports) = (Router(), AsyncStream.makeStream(of: Int.self))
    router.post("pay") { _, _ in HTTPResponse.Status.ok }
    let server = Application(
        router: router,
        configuration: .init(address: .hostname("127.0.0.1", port: 0)),
        onServerRunning: { ports.continuation.yield($0.localAddress?.port ?? 0) }
    )
    async let _ = server.run()
    let bank = try await HTTPParticipant("bank", url: "http://127.0.0.1:\(ports.stream.first { _ in true } ?? 0)")
    let call = SagaCall(
        saga: SagaID(),
        step: "a",
        operation: .action,
        shard: "a",
        fencingToken: FencingToken(rawValue: 1),
        deadline: .now
    )
    expect(try await bank.send(call, "pay").kind, .performed)
}
