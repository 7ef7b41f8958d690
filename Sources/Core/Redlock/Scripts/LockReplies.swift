// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore

extension Acquire {
    /// What a script answers that was asked for a lock.
    enum Reply {
        /// The node has set the lock, or added a share; with a token where grants are counted.
        case granted(token: Int64?, slot: Int?)
        /// Its record is not the admitted one.
        case otherRecord
        /// There are so many slots.
        case otherSlotCount(Int64)
        /// Another client has the name at this index, or is to have it first; for ever if the time is nil.
        case held(lifeNanoseconds: Int64?, name: Int)

        /// Nil for what the scripts do not answer.
        init?(_ reply: RESPValue, to lock: LockKind) {
            if case .integer(0) = reply {
                self = .otherRecord
                return
            }
            switch lock {
            case .exclusive:
                guard let code = reply.integer else { return nil }
                self.init(code)
            case .shared:
                guard let code = reply.integer else { return nil }
                if code > 0 { self = .granted(token: nil, slot: nil) } else { self.init(code) }
            case .several(let names):
                guard let (code, number) = reply.integerPair, (0...Int64(names.count)).contains(number) else {
                    return nil
                }
                self.init(code, name: max(0, Int(number) - 1))
            case .slot(_, let count, _):
                if let agreed = reply.integer, agreed > 0 {
                    self = .otherSlotCount(agreed)
                    return
                }
                guard let (code, number) = reply.integerPair, (0..<Int64(count)).contains(number) else { return nil }
                self.init(code, slot: Int(number))
            }
        }

        /// A positive code is a token, and a negative one is what `Lua.refusal` makes.
        private init?(_ code: Int64, slot: Int? = nil, name: Int = 0) {
            guard code != 0, code <= FencingToken.highestOnNodes else { return nil }
            if code > 0 {
                self = .granted(token: code, slot: slot)
            } else {
                self = .held(
                    lifeNanoseconds: code <= Lua.heldForEver ? nil : .life(ofMilliseconds: -1 - code),
                    name: name
                )
            }
        }
    }
}

extension PlaceRound.Answer {
    /// What `Lua.enqueue` answers; `refused` for anything else.
    init(_ reply: RESPValue) {
        if case .integer(0) = reply {
            self = .free
        } else if let (left, rank) = reply.integerPair, left >= -2, rank >= 0 {
            self = .queued(
                rank: rank,
                lifeNanoseconds: left == -2 ? nil : .life(ofMilliseconds: left == -1 ? .max : left)
            )
        } else {
            self = .refused
        }
    }
}

extension Int64 {
    /// The life of another holder's key in nanoseconds, but a day at most: beyond that it is no use to know when it ends.
    static func life(ofMilliseconds milliseconds: Int64) -> Int64 {
        Swift.min(milliseconds, 86_400_000) * 1_000_000
    }
}

extension RESPValue {
    fileprivate var integerPair: (Int64, Int64)? {
        guard case .array(let parts) = self, parts.count == 2, let first = parts[0].integer,
            let second = parts[1].integer
        else { return nil }
        return (first, second)
    }
}
