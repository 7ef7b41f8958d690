// SPDX-License-Identifier: Apache-2.0

import Hiredis
import Testing

@testable import RedisTransport

struct SentinelConfirmationTests {
    private static let noMajority =
        "usable Sentinels. Not enough available Sentinels to reach the majority and authorize a failover"

    @Test(arguments: [
        (RESPValue.simpleString("OK 3 usable Sentinels."), 2, true, false),
        (.error("NOQUORUM 1 \(noMajority)"), 2, false, false),
        (.error("NOQUORUM 3 \(noMajority)"), 5, true, false),
        (.error("NOQUORUM 3 \(noMajority)"), 6, false, false),
        (.error("NOPERM this user has no permissions"), 2, true, true),
    ])
    func aSentinelConfirmsUnlessAMajorityIsOutOfItsReach(
        quorum: RESPValue,
        others: Int,
        isConfirmed: Bool,
        hidesQuorum: Bool
    ) throws {
        func array(_ words: String...) -> RESPValue { .array(words.map { .bulkString(Array($0.utf8)) }) }
        let location = try PrimaryLocation(
            [
                quorum, array("num-slaves", "3", "num-other-sentinels", "\(others)"),
                .array([array("name", "r:1", "runid", "x")]), array("10.0.0.1", "6379"),
            ],
            from: .host("s", port: 26_379),
            topology: .sentinel(service: "m"),
            slot: 0
        )
        #expect(location.isConfirmed == isConfirmed && location.hidesQuorum == hidesQuorum)
        #expect(location.monitoring.replicas == ["r:1": "x"] && location.monitoring.unlistedCount == 2)
    }
}
