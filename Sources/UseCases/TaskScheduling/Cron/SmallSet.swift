// SPDX-License-Identifier: Apache-2.0

/// A set of numbers from 0 to 63, as bits.
struct SmallSet: Hashable, Sendable {
    private var bits: UInt64 = 0

    init() {}

    private init(bits: UInt64) {
        self.bits = bits
    }

    /// The numbers below `limit`, which is 63 at most.
    init(below limit: Int) {
        bits = 1 &<< UInt64(limit) &- 1
    }

    var isEmpty: Bool { bits == 0 }

    var count: Int { bits.nonzeroBitCount }

    /// The smallest number; 64 if there is none.
    var first: Int { bits.trailingZeroBitCount }

    /// The largest number; -1 if there is none.
    var last: Int { 63 - bits.leadingZeroBitCount }

    func contains(_ number: Int) -> Bool { bits &>> UInt64(number) & 1 == 1 }

    mutating func insert(_ number: Int) { bits |= 1 &<< UInt64(number) }

    mutating func formUnion(_ numbers: [Int]) {
        for number in numbers { insert(number) }
    }

    /// The smallest number that is `minimum` or more.
    func first(from minimum: Int) -> Int? {
        let left = bits & UInt64.max &<< UInt64(minimum)
        return left == 0 ? nil : left.trailingZeroBitCount
    }

    /// The largest number below `limit`.
    func last(below limit: Int) -> Int? {
        let left = intersection(SmallSet(below: limit))
        return left.isEmpty ? nil : left.last
    }

    func union(_ other: SmallSet) -> SmallSet { SmallSet(bits: bits | other.bits) }

    func intersection(_ other: SmallSet) -> SmallSet { SmallSet(bits: bits & other.bits) }

    /// Of a set of weekdays from 0 to 6: the days of a month, from 1 to 31, that fall on them.
    func daysOfMonth(firstWeekday: Int) -> SmallSet {
        let fromFirstWeekday = (bits &>> UInt64(firstWeekday) | bits &<< UInt64(7 - firstWeekday)) & 0x7f
        let fiveWeeks: UInt64 = 1 | 1 << 7 | 1 << 14 | 1 << 21 | 1 << 28
        return SmallSet(bits: fromFirstWeekday &* fiveWeeks &<< 1)
    }
}

extension SmallSet: Sequence {
    struct Iterator: IteratorProtocol {
        fileprivate var left: UInt64

        mutating func next() -> Int? {
            guard left != 0 else { return nil }
            defer { left &= left &- 1 }
            return left.trailingZeroBitCount
        }
    }

    /// The numbers in ascending order.
    func makeIterator() -> Iterator { Iterator(left: bits) }
}
