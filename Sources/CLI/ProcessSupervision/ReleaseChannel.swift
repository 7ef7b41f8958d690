// SPDX-License-Identifier: Apache-2.0

import CSpawn
import CommandSupport
import Foundation
import Redlock

/// A local socket on which `redlock release` tells the background process of `acquire` to let go of its lease.
///
/// That process could not otherwise tell a release from a loss, for which it stops the supervised process. Every user can
/// see the socket's name, so a request must contain further digits of the owner token.
package struct ReleaseChannel: Sendable {
    /// A request, which the background process grants by exiting.
    package struct Request: Sendable {
        fileprivate let connection: Int32

        /// Replies that the lock is lost, and must stay until the supervised processes have been stopped.
        func refuse() {
            _ = StandardOutput.write("!", to: connection)
            close(connection)
        }
    }

    private let name: String
    private let proof: [UInt8]

    package init(for token: OwnerToken, of resource: String) {
        let digits: Substring = token.secretText.dropFirst(8)
        name = "redlock/\(digits.prefix(12))"
        proof = Array("\(digits.dropFirst(12).prefix(12)) \(resource)".utf8)
    }

    /// Passes each valid request to the handler, on a thread of its own, until the process exits.
    package func listen(_ handler: @escaping @Sendable (Request) -> Void) throws {
        let listener: Int32 = csocket_listen(name)
        guard listener >= 0 else { throw CommandFailure(systemError: errno, "no socket can be opened") }
        let error: Int32 = SignalWatcher.startThread {
            while case let connection = csocket_accept(listener), connection >= 0 || errno == EINTR {
                if Self.receive(from: connection) == proof {
                    handler(Request(connection: connection))
                } else {
                    close(connection)
                }
            }
        }
        guard error == 0 else { throw CommandFailure(systemError: error, "no thread can be started") }
    }

    /// Asks the background process, if it runs on this machine, and waits up to 2 s for its exit.
    ///
    /// - Returns: false if it has refused.
    package func requestRelease() -> Bool {
        let connection: Int32 = csocket_connect(name)
        guard connection >= 0 else { return true }
        defer { close(connection) }
        return !StandardOutput.write(proof, to: connection) || Self.receive(from: connection).isEmpty
    }

    private static func receive(from connection: Int32) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: 1_024) { buffer, count in
            count = max(0, read(connection, buffer.baseAddress, buffer.count))
        }
    }
}
