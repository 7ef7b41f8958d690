// SPDX-License-Identifier: Apache-2.0

/// The exemption from mutual exclusion that one undetectable failure causes; see `docs/guarantees.md`.
struct Waiver {
    /// The lock or semaphore; nil for all.
    let name: String?
    /// In true time.
    let period: ClosedRange<Int64>
    /// The node that lost a key; nil if the failure is not that of one node.
    var node: Int?
    /// The processes that can detect the failure, so that grants to them are still checked.
    var witnesses: Set<Int> = []

    func covers(_ name: String, grantedTo process: Int, at time: Int64) -> Bool {
        period.contains(time) && self.name ?? name == name && !witnesses.contains(process)
    }
}
