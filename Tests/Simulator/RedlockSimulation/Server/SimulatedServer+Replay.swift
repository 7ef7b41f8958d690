// SPDX-License-Identifier: Apache-2.0

/// A script that writes more than once is logged as a MULTI block, which the ACL can deny when the file is loaded.
extension SimulatedServer {
    /// BGREWRITEAOF.
    package func rewriteAppendOnlyFile() {
        singleWrites = (keys, 0)
        rewriteCount += 1
    }

    /// What a load without MULTI blocks gives; nil unless this process has rewritten its file.
    package var fileWithoutTransactions: (content: Snapshot, skippedCount: Int)? {
        singleWrites.map { (Snapshot(keys: $0.keys), $0.omittedCount) }
    }

    func logWrites() {
        let written: [String] = keys.writtenKeys.take() ?? []
        if written.count != 1 {
            singleWrites?.omittedCount += written.count
        } else if let entry = keys.entry(written[0]) {
            singleWrites?.keys.set(written[0], to: entry)
        } else {
            _ = singleWrites?.keys.remove(written[0])
        }
    }
}
