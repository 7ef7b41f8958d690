// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import LocalRedis
import RedisTransport
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(2)))
struct ServerListTests {
    @Test
    func aListMeansTheSameEverywhere() async throws {
        try await withLocalRedis(nodes: 3) { redis in
            let list = zip(redis.urls, "abc").map { "\($0)#\($1)" }.joined(separator: ",")
            #expect(try await Executable.run(["init", "--redis", list]).exitCode == 0)
            #expect(try await Executable.run(["doctor"], redis: [list]).output.contains("3 of 3 votes count"))
            for value in ["\"\(list)\"", "[\"\(list)\"]"] {
                let result = try await Executable.run(
                    ["doctor", "--config", "/dev/stdin"],
                    input: "{\"redis\": \(value)}"
                )
                #expect(result.output.contains("3 of 3 votes count"), "\(result)")
            }
        }
    }

    @Test(arguments: [
        "redis://a#a,redis://b#b", "redis://a#a;redis://b#b", "redis://a#a,b:6379", "redis://a#a,localhost",
        "redis://a#a,b.example",
        "redis+unix:///a,redis+unix:///b",
        "redis+sentinel://a/one,redis+sentinel://b/two", "rediss://a?tls-ca=ca.pem,rediss://b",
    ])
    func aListIsNeverOneURL(_ list: String) {
        let error = #expect(throws: RedisEndpointError.self) { try RedisEndpoint(url: list) }
        #expect(error?.description.contains(/not a list|not one valid URL/) == true)
    }

    @Test(arguments: [
        "redis://:a,b@host", "redis+unix:///tmp/a%2Cb.sock", "redis://host#dc1%2Crack:2", "redis://host#a%3Bv1.2",
        "redis://new#redis://old",
    ])
    func aSingleURLKeepsItsCommas(_ url: String) throws {
        _ = try RedisEndpoint(url: url)
        #expect(ServerList.urls(inEach: [url]) == [url])
    }
}
