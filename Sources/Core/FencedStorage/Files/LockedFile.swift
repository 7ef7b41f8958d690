// SPDX-License-Identifier: Apache-2.0

import Dispatch
import PlatformLibc
import RedlockSupport

/// A file that is open and locked for one holder.
///
/// The lock belongs to the open file: processes that the holder has passed it on to keep it when the holder has ended.
package final class LockedFile: Sendable {
    /// The open file; closed by ``close()``, and not before.
    package let descriptor: Int32

    private init(descriptor: Int32) { self.descriptor = descriptor }

    /// Opens a file, or makes it, and locks it.
    ///
    /// - Parameters:
    ///   - path: where it is; its folder must be there.
    ///   - grant: its token is compared with that of later holders, and kept beside the file as ``FileGuard`` does it; nil for a file that
    ///     only its lock protects.
    ///   - time: how long to wait for a process that has it open and locked.
    /// - Throws: `StaleGrantError`; ``StorageError``, with `timedOut` if it is locked; `CancellationError`.
    package static func open(
        _ path: String,
        under grant: (any FencedGrant)? = nil,
        within time: Duration = .seconds(5)
    ) async throws -> LockedFile {
        try grant?.validate()
        let deadline = ContinuousClock.now + time
        let isCancelled = AtomicFlag()
        return try await withTaskCancellationHandler {
            try await onThread(of: DispatchQueue(label: "redlock.locked-file")) {
                let path = try resolvingLinks(path)
                let descriptor = try openFile(path, O_RDWR | O_CREAT, mode: 0o644, to: "open it")
                do {
                    try lockFile(descriptor, path, by: deadline) { isCancelled.isSet }
                    if let grant { try GuardedFile(path: path, lockedBy: deadline) { isCancelled.isSet }.admit(grant) }
                    return LockedFile(descriptor: descriptor)
                } catch {
                    closeFile(descriptor)
                    throw error
                }
            }
        } onCancel: {
            isCancelled.set()
        }
    }

    /// Closes the file; the lock ends if no other process has it open.
    package func close() { closeFile(descriptor) }
}

/// What the C library calls `close`, as the class has a function of that name.
private func closeFile(_ descriptor: Int32) { _ = close(descriptor) }
