// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

extension RESPValue {
    /// A description of this error or unexpected reply, for messages.
    var problem: String { problem(rights: nil) }

    /// Returns a description of this error or unexpected reply, for messages.
    ///
    /// - Parameter rights: the ACL permissions that the command needs, which are suggested after a `NOPERM` error.
    func problem(rights: String?) -> String {
        guard let error else { return "an unexpected response" }
        guard !isOfWrongType else {
            return "a key below the prefix holds data of another type (WRONGTYPE); if it is in "
                + "place of the lock, `redlock release --force NAME` deletes it; delete any other by hand"
        }
        let text = error.withoutEchoedArguments
        if let rights, error.hasPrefix("NOPERM ") { return "\(text); grant \(rights)" }
        guard isFromClusterNode else { return text }
        if error.hasPrefix("ASK ") || error.hasPrefix("TRYAGAIN ") {
            return "its hash slot is being migrated (\(text))"
        }
        if error.hasPrefix("CROSSSLOT") {
            return
                "it spreads keys over shards (\(text)); use a redis+cluster:// URL, or a key prefix with a hash tag, such as {redlock}:"
        }
        let owner: RedisEndpoint? =
            error.hasPrefix("MOVED ")
            ? try? RedisEndpoint(url: "redis://\(text.split(separator: " ").last ?? "")") : nil
        let (reason, remedy) = Refusal.clusterNode.text(nodeNames: [], endpoint: owner)
        return "\(reason) (\(text)); \(remedy)"
    }

    /// Whether this is a `NOSCRIPT` error, which means that the node has executed nothing.
    var isScriptMissing: Bool { error?.hasPrefix("NOSCRIPT") ?? false }

    /// Whether the access control list forbids the command.
    var isDenied: Bool { error?.hasPrefix("NOPERM") ?? false }

    /// Whether this is a `WRONGTYPE` error, which means that a key holds data of an unexpected type.
    var isOfWrongType: Bool { error?.contains("WRONGTYPE") == true }

    /// Whether this is an error that only a Redis Cluster node returns, such as a redirection.
    ///
    /// See https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/.
    var isFromClusterNode: Bool {
        let code = error?.prefix { $0 != " " } ?? ""
        return ["MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "CROSSSLOT"].contains(code)
    }

    /// The server's time in a reply to `TIME`, in microseconds since 1970.
    var serverMicroseconds: Int64? {
        guard case .array(let parts) = self, parts.count == 2,
            let seconds = parts[0].decimalNumber, seconds < 1 << 33,
            let microseconds = parts[1].decimalNumber, microseconds < 1_000_000
        else { return nil }
        return seconds * 1_000_000 + microseconds
    }

    /// The value of a non-negative integer, or of a bulk string of up to 18 decimal digits.
    private var decimalNumber: Int64? {
        if case .integer(let number) = self, number >= 0 { return number }
        guard case .bulkString(let bytes) = self, (1...18).contains(bytes.count) else { return nil }
        var number: Int64 = 0
        for byte in bytes {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return nil }
            number = number * 10 + Int64(byte - UInt8(ascii: "0"))
        }
        return number
    }
}

extension String {
    /// Whether this text quotes an error with which the access control list refused a command, in a script or outside.
    var containsACLError: Bool {
        // Scripts report the second form before Redis 7.2, and the third since.
        ["NOPERM ", "The user executing the script can't", "ACL failure in script"].contains(where: contains)
    }
}
