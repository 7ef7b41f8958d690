// SPDX-License-Identifier: Apache-2.0

/// The SHA-256 hash of FIPS 180-4, for the short texts of session secrets.
///
/// A cryptography package would make every user of the locks fetch BoringSSL. No branch or index depends on the data.
enum SHA256 {
    private static let initialState: SIMD8<UInt32> = [
        0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19,
    ]
    private static let roundConstants: [UInt32] = [
        0x428a_2f98, 0x7137_4491, 0xb5c0_fbcf, 0xe9b5_dba5, 0x3956_c25b, 0x59f1_11f1, 0x923f_82a4, 0xab1c_5ed5,
        0xd807_aa98, 0x1283_5b01, 0x2431_85be, 0x550c_7dc3, 0x72be_5d74, 0x80de_b1fe, 0x9bdc_06a7, 0xc19b_f174,
        0xe49b_69c1, 0xefbe_4786, 0x0fc1_9dc6, 0x240c_a1cc, 0x2de9_2c6f, 0x4a74_84aa, 0x5cb0_a9dc, 0x76f9_88da,
        0x983e_5152, 0xa831_c66d, 0xb003_27c8, 0xbf59_7fc7, 0xc6e0_0bf3, 0xd5a7_9147, 0x06ca_6351, 0x1429_2967,
        0x27b7_0a85, 0x2e1b_2138, 0x4d2c_6dfc, 0x5338_0d13, 0x650a_7354, 0x766a_0abb, 0x81c2_c92e, 0x9272_2c85,
        0xa2bf_e8a1, 0xa81a_664b, 0xc24b_8b70, 0xc76c_51a3, 0xd192_e819, 0xd699_0624, 0xf40e_3585, 0x106a_a070,
        0x19a4_c116, 0x1e37_6c08, 0x2748_774c, 0x34b0_bcb5, 0x391c_0cb3, 0x4ed8_aa4a, 0x5b9c_ca4f, 0x682e_6ff3,
        0x748f_82ee, 0x78a5_636f, 0x84c8_7814, 0x8cc7_0208, 0x90be_fffa, 0xa450_6ceb, 0xbef9_a3f7, 0xc671_78f2,
    ]

    /// Returns the 32 bytes of the hash of the text's UTF-8.
    static func hash(_ text: String) -> [UInt8] {
        var message: [UInt8] = Array(text.utf8)
        let bitCount: UInt64 = UInt64(message.count) * 8
        message.append(0x80)
        message += repeatElement(0, count: (120 - message.count % 64) % 64)
        withUnsafeBytes(of: bitCount.bigEndian) { message += $0 }
        var state: SIMD8<UInt32> = initialState
        for start in stride(from: 0, to: message.count, by: 64) {
            state &+= compress(message[start..<start + 64], state)
        }
        return (0..<32).map { UInt8(truncatingIfNeeded: state[$0 / 4] >> (24 - 8 * ($0 % 4))) }
    }

    private static func compress(_ block: ArraySlice<UInt8>, _ state: SIMD8<UInt32>) -> SIMD8<UInt32> {
        var words: [UInt32] = Array(repeating: 0, count: 64)
        for (index, byte) in block.enumerated() { words[index / 4] = words[index / 4] << 8 | UInt32(byte) }
        for index in 16..<64 {
            let (early, late): (UInt32, UInt32) = (words[index - 15], words[index - 2])
            let sigma0: UInt32 = early.rotated(7) ^ early.rotated(18) ^ (early >> 3)
            let sigma1: UInt32 = late.rotated(17) ^ late.rotated(19) ^ (late >> 10)
            words[index] = words[index - 16] &+ sigma0 &+ words[index - 7] &+ sigma1
        }
        var v: SIMD8<UInt32> = state
        for (word, constant) in zip(words, roundConstants) {
            let (a, b, c, e): (UInt32, UInt32, UInt32, UInt32) = (v[0], v[1], v[2], v[4])
            let choice: UInt32 = (e & v[5]) ^ (~e & v[6])
            let majority: UInt32 = (a & b) ^ (a & c) ^ (b & c)
            let sum0: UInt32 = a.rotated(2) ^ a.rotated(13) ^ a.rotated(22)
            let sum1: UInt32 = e.rotated(6) ^ e.rotated(11) ^ e.rotated(25)
            let common: UInt32 = v[7] &+ sum1 &+ choice &+ constant &+ word
            v = SIMD8(common &+ sum0 &+ majority, a, b, c, v[3] &+ common, e, v[5], v[6])
        }
        return v
    }
}

extension UInt32 {
    /// Rotates the bits to the right.
    fileprivate func rotated(_ count: UInt32) -> UInt32 { self >> count | self << (32 - count) }
}
