// SPDX-License-Identifier: Apache-2.0

/// SHA-256 (FIPS 180-4), for the short secrets of sessions.
///
/// swift-crypto would make every user build a second copy of BoringSSL for this one function.
/// No branch and no index depends on the content of the message.
enum SHA256 {
    private static let initialState: SIMD8<UInt32> = [
        0x6A09_E667, 0xBB67_AE85, 0x3C6E_F372, 0xA54F_F53A, 0x510E_527F, 0x9B05_688C, 0x1F83_D9AB, 0x5BE0_CD19,
    ]
    private static let roundConstants: [UInt32] = [
        0x428A_2F98, 0x7137_4491, 0xB5C0_FBCF, 0xE9B5_DBA5, 0x3956_C25B, 0x59F1_11F1, 0x923F_82A4, 0xAB1C_5ED5,
        0xD807_AA98, 0x1283_5B01, 0x2431_85BE, 0x550C_7DC3, 0x72BE_5D74, 0x80DE_B1FE, 0x9BDC_06A7, 0xC19B_F174,
        0xE49B_69C1, 0xEFBE_4786, 0x0FC1_9DC6, 0x240C_A1CC, 0x2DE9_2C6F, 0x4A74_84AA, 0x5CB0_A9DC, 0x76F9_88DA,
        0x983E_5152, 0xA831_C66D, 0xB003_27C8, 0xBF59_7FC7, 0xC6E0_0BF3, 0xD5A7_9147, 0x06CA_6351, 0x1429_2967,
        0x27B7_0A85, 0x2E1B_2138, 0x4D2C_6DFC, 0x5338_0D13, 0x650A_7354, 0x766A_0ABB, 0x81C2_C92E, 0x9272_2C85,
        0xA2BF_E8A1, 0xA81A_664B, 0xC24B_8B70, 0xC76C_51A3, 0xD192_E819, 0xD699_0624, 0xF40E_3585, 0x106A_A070,
        0x19A4_C116, 0x1E37_6C08, 0x2748_774C, 0x34B0_BCB5, 0x391C_0CB3, 0x4ED8_AA4A, 0x5B9C_CA4F, 0x682E_6FF3,
        0x748F_82EE, 0x78A5_636F, 0x84C8_7814, 0x8CC7_0208, 0x90BE_FFFA, 0xA450_6CEB, 0xBEF9_A3F7, 0xC671_78F2,
    ]

    static func digest(of text: String) -> [UInt8] {
        let length: Int = text.utf8.count
        var words: [UInt32] = Array(repeating: 0, count: (length + 72) / 64 * 16)
        for (index, byte) in text.utf8.enumerated() { words[index / 4] |= UInt32(byte) << (24 - index % 4 * 8) }
        words[length / 4] |= 0x80 << (24 - length % 4 * 8)
        words[words.count - 2] = UInt32(truncatingIfNeeded: length >> 29)
        words[words.count - 1] = UInt32(truncatingIfNeeded: length << 3)
        var state: SIMD8<UInt32> = initialState
        for start in stride(from: 0, to: words.count, by: 16) {
            state &+= compress(words[start..<start + 16], from: state)
        }
        return (0..<32).map { (index: Int) in UInt8(truncatingIfNeeded: state[index / 4] >> (24 - index % 4 * 8)) }
    }

    private static func compress(_ block: ArraySlice<UInt32>, from state: SIMD8<UInt32>) -> SIMD8<UInt32> {
        var schedule: [UInt32] = Array(block)
        schedule.reserveCapacity(64)
        for round in 16..<64 {
            let (early, late): (UInt32, UInt32) = (schedule[round - 15], schedule[round - 2])
            let sigma0: UInt32 = rotate(early, 7) ^ rotate(early, 18) ^ (early >> 3)
            let sigma1: UInt32 = rotate(late, 17) ^ rotate(late, 19) ^ (late >> 10)
            schedule.append(schedule[round - 16] &+ sigma0 &+ schedule[round - 7] &+ sigma1)
        }
        var (a, b, c, d): (UInt32, UInt32, UInt32, UInt32) = (state[0], state[1], state[2], state[3])
        var (e, f, g, h): (UInt32, UInt32, UInt32, UInt32) = (state[4], state[5], state[6], state[7])
        for (word, constant) in zip(schedule, roundConstants) {
            let sum0: UInt32 = rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)
            let sum1: UInt32 = rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)
            let choice: UInt32 = (e & f) ^ (~e & g)
            let majority: UInt32 = (a & b) ^ (a & c) ^ (b & c)
            let mixed: UInt32 = h &+ sum1 &+ choice &+ constant &+ word
            (a, b, c, d, e, f, g, h) = (mixed &+ sum0 &+ majority, a, b, c, d &+ mixed, e, f, g)
        }
        return SIMD8(a, b, c, d, e, f, g, h)
    }

    private static func rotate(_ word: UInt32, _ count: UInt32) -> UInt32 { word >> count | word << (32 - count) }
}
