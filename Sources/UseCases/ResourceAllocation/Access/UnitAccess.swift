// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// What a holder has open of a unit for as long as the claim lasts, so that no former holder can use it.
protocol UnitAccess: Sendable {
    /// Where the holder finds the unit.
    var address: String { get }
    /// The open file that goes with it, if there is one.
    var descriptor: Int32? { get }
    func close() async
}

extension UnitAccess {
    var descriptor: Int32? { nil }
}

extension UnitDefinition {
    /// Opens the unit for a holder.
    ///
    /// - Returns: nil for units that need nothing to be open.
    /// - Throws: ``PoolError``, `StorageError` or an error of the network if it cannot be used now.
    func open(under grant: ReceivedGrant, runtime: Runtime, validity: @escaping @Sendable () -> Duration) async throws
        -> (any UnitAccess)?
    {
        switch protection {
        case .gate(let address):
            try await GatePassage(
                to: name,
                through: address,
                under: grant.fencingToken,
                runtime: runtime,
                validity: validity
            )
        case .file(let path): try await ClaimedFile(path, under: grant)
        case .port(let number): try ClaimedPort(number)
        case .processGroup, .isolation, .rest: nil
        }
    }
}

/// A TCP port that is bound for its holder, whose servers can listen on it.
private struct ClaimedPort: UnitAccess {
    private let reservation: PortReservation

    var address: String { "127.0.0.1:\(reservation.port)" }

    init(_ number: Int) throws { reservation = try PortReservation(port: number) }

    func close() async { reservation.release() }
}

/// A file that is open and locked for its holder.
///
/// The lock belongs to the open file: processes to which the holder has passed it on keep it when the holder has ended.
private struct ClaimedFile: UnitAccess {
    let address: String
    private let file: LockedFile

    var descriptor: Int32? { file.descriptor }

    init(_ path: String, under grant: ReceivedGrant) async throws {
        address = path
        file = try await LockedFile.open(path, under: grant)
    }

    func close() async { file.close() }
}
