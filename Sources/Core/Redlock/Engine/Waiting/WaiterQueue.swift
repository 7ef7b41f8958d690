// SPDX-License-Identifier: Apache-2.0

import DequeModule

/// The operations of one line, in the order in which they came.
///
/// An operation that has left its line stays in the storage until it is in front, or there are too many: so leaving from
/// the middle takes no search.
struct WaiterQueue {
    private var storage = Deque<AcquireOperation>()
    private(set) var count = 0
    /// How many of them do not wait for a holder.
    private(set) var impatientCount = 0

    var first: AcquireOperation? { storage.first }

    /// The operation that was appended last, if it still waits.
    var last: AcquireOperation? { storage.last?.line == nil ? nil : storage.last }

    /// The operations, in order.
    var all: some Sequence<AcquireOperation> { storage.lazy.filter { $0.line != nil } }

    mutating func append(_ operation: AcquireOperation, to line: LineDriver) {
        operation.line = line
        storage.append(operation)
        count += 1
        if !operation.isPatient { impatientCount += 1 }
    }

    mutating func remove(_ operation: AcquireOperation) {
        operation.line = nil
        count -= 1
        if !operation.isPatient { impatientCount -= 1 }
        while let first = storage.first, first.line == nil { storage.removeFirst() }
        if storage.count > 2 * count + 16 { storage.removeAll { $0.line == nil } }
    }
}
