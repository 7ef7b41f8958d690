// SPDX-License-Identifier: Apache-2.0

import RedlockSupport
import Testing

struct TextDecoderTests {
    @Test(
        arguments: [
            ([], ""), ([0xC3, 0xA9], "é"), ([0xEF, 0xBB, 0xBF, 97], "a"),
            ([0xEF, 0xBB, 0xBF, 0xEF, 0xBB, 0xBF, 97], "a"),
            ([0xFF, 0xFE], ""), ([0xFF, 0xFE, 0xE9, 0], "é"), ([0xFE, 0xFF, 0xD8, 0x3D, 0xDD, 0x12], "🔒"),
            ([0xFF, 0xFE, 97, 0, 10], nil), ([0xFF, 0xFE, 97, 0, 0x3D, 0xD8], nil),
            ([0xFE, 0xFF, 0xD8, 0x3D, 0, 97], nil),
            ([0xFF, 0xFE, 0xFF, 0xFE, 97, 0], "a"),
        ] as [([UInt8], String?)]
    )
    func decodes(bytes: [UInt8], text: String?) {
        #expect(String(validating: TextDecoder.utf8(bytes), as: UTF8.self) == text)
    }
}
