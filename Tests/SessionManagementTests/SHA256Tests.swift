// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SessionManagement

/// The expected digests were computed with Python's hashlib.
@Suite
struct SHA256Tests {
    private func hex(_ text: String) -> String {
        SHA256.digest(of: text).map { String(Int($0) + 256, radix: 16).dropFirst() }.joined()
    }

    @Test
    func knownDigests() {
        #expect(hex("") == "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855")
        #expect(hex("abc") == "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
        #expect(
            hex(String(repeating: "a", count: 1_000_000))
                == "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0"
        )
    }

    @Test
    func everyLengthOfPadding() {
        let digests = (0..<200).map { hex("\u{E9}" + String(repeating: "x", count: $0)) }
        #expect(hex(digests.joined()) == "c157fc6aad89cab4421a9fd211fbb8fd41e5d6650c2d1910810f894fd7c4fa5b")
    }
}
