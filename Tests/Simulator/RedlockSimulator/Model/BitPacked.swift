// SPDX-License-Identifier: Apache-2.0

/// Some bits of a word that hold a small number.
struct BitField {
    let offset: Int
    let width: Int

    private var mask: UInt64 { (1 << UInt64(width)) - 1 }

    func number(in word: UInt64) -> Int { Int(truncatingIfNeeded: (word >> UInt64(offset)) & mask) }

    func replacing(_ word: UInt64, by number: Int) -> UInt64 {
        precondition(number >= 0 && number < 1 << width, "the number does not fit its field")
        return word & ~(mask << UInt64(offset)) | UInt64(number) << UInt64(offset)
    }
}

/// A value whose parts are bits of one word, so that millions of them fit into memory and two compare at once.
///
/// The word is of one type for all, also where it is kept in fewer bits: what is generic is slow in another file.
protocol BitPacked: Hashable {
    var word: UInt64 { get set }
}

extension BitPacked {
    /// The number in a field; a number that does not fit is an error of the model, and never cut off.
    @inline(__always)
    subscript(field: BitField) -> Int {
        get { field.number(in: word) }
        set { word = field.replacing(word, by: newValue) }
    }

    /// Whether the field of one bit is set.
    @inline(__always)
    func isSet(_ field: BitField) -> Bool { self[field] != 0 }
}
