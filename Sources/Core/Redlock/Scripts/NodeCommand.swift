// SPDX-License-Identifier: Apache-2.0

package import Hiredis
package import LockCore

/// What a client asks of a node.
///
/// The commands about locks are the same for every kind of lock; the kind chooses the script. See `LockScripts`.
package enum NodeCommand {
    case acquire(Acquire)
    case acquireBatch(Batch<Acquire>)
    case raise(Raise)
    case extend(Extend)
    case repair(Repair)
    case keep(Keep)
    case release(Release)
    case releaseBatch(Batch<Release>)
    case enqueue(Enqueue)
    case leaveQueue(LeaveQueue)
    case park(Park)
    /// Read the lock and, where there are such, its bucket, its readers and the number of waiters.
    case read(LockKeys)
    /// The same with EVAL_RO, for a user that may not write; it needs Redis 7.0.
    case readOnly(LockKeys)
    /// Delete what lies in place of a lock and is none.
    case removeForeign(LockKeys)
    case raiseBuckets(RaiseBuckets)
    case readBuckets(ReadBuckets)
    case rehearse(Rehearse)
    case enrol(Enrol)
    case replaceRecord(ReplaceRecord)
    /// Tell the time.
    case time
    /// Any other command.
    case plain([String])

    /// The key of a command of the compatible profile.
    var plainKey: String? {
        switch self {
        case .acquire(let command): command.keys[.lock]
        case .extend(let command): command.keys[.lock]
        case .keep(let command): command.keys[.lock]
        case .release(let command): command.keys[.lock]
        case .read(let keys), .readOnly(let keys): keys[.lock]
        default: nil
        }
    }

    /// Whether the answer counts as a vote, so that the clock of the node must be good.
    var isVote: Bool {
        switch self {
        case .acquire, .acquireBatch, .raise, .extend: true
        default: false
        }
    }

    var isKeep: Bool { if case .keep = self { true } else { false } }

    var isAcquire: Bool {
        switch self {
        case .acquire, .acquireBatch: true
        default: false
        }
    }

    /// The id of the record that the command names to each node; nil if it names none.
    package var recordIDs: [RecordID]? {
        switch self {
        case .acquire(let command) where command.keys.profile.isStandard: command.recordIDs
        case .acquireBatch(let batch): batch.template.recordIDs
        default: nil
        }
    }

    /// Encodes the command, once for all nodes; `CommandEncoder.write(_:)` then fills in the id of each node's record.
    ///
    /// - Parameter wholeScript: whether a script is sent whole, to a node that does not have it, and not by its digest.
    package func encode(into encoder: inout CommandEncoder, wholeScript: Bool) {
        encoder.begin()
        func call<Command>(_ script: CommandScript<Command>, _ command: Command) {
            script.encode(command, isWhole: wholeScript, into: &encoder)
        }
        switch self {
        case .acquire(let command):
            if let script = command.script { call(script, command) } else { command.encodePlain(into: &encoder) }
        case .acquireBatch(let batch): call(.acquireBatch, batch)
        case .raise(let command): call(.raise, command)
        case .extend(let command): call(command.keys.lock.scripts.extend, command)
        case .repair(let command): call(command.keys.lock.scripts.repair, command)
        case .keep(let command): call(command.keys.scripts?.keep ?? .keepPlain, command)
        case .release(let command): call(command.keys.scripts?.release ?? .releasePlain, command)
        case .releaseBatch(let batch): call(batch.isStandard ? .releaseBatch : .releasePlainBatch, batch)
        case .enqueue(let command): call(command.keys.lock.scripts.enqueue, command)
        case .leaveQueue(let command): call(command.keys.lock.scripts.leaveQueue, command)
        case .park(let command): call(.park, command)
        case .read(let keys): call(keys.profile.isStandard ? .read : .readPlain, keys)
        case .readOnly(let keys):
            let script: CommandScript<LockKeys> = keys.profile.isStandard ? .read : .readPlain
            script.encode(keys, isWhole: wholeScript, isReadOnly: true, into: &encoder)
        case .removeForeign(let keys): call(.removeForeign, keys)
        case .raiseBuckets(let command): call(.raiseBuckets, command)
        case .readBuckets(let command): call(.readBuckets, command)
        case .rehearse(let command): call(.rehearse, command)
        case .enrol(let command): call(.enrol, command)
        case .replaceRecord(let command): call(.replaceRecord, command)
        case .time: encoder.append("TIME")
        case .plain(let arguments): for argument in arguments { encoder.append(argument) }
        }
    }
}

/// A command about one lock.
protocol LockCommand: Sendable {
    var keys: LockKeys { get }
}

/// A command that only the holder of a lock can give.
protocol OwnerCommand: LockCommand {
    var ownerToken: OwnerToken { get }
}

/// A command that needs nothing but the keys.
extension LockKeys: LockCommand {
    var keys: LockKeys { self }
}

extension CommandEncoder {
    /// What stands for the id of a record until it is written in.
    static let recordIDBlank = String(repeating: "0", count: RecordID.digitCount)

    /// Writes the id of one node's record into the encoded command, if that has a blank for it.
    package mutating func write(_ id: RecordID) {
        fillBlank(byteCount: RecordID.digitCount) { $0.copyBytes(from: id.bits.hexadecimalText.utf8) }
    }
}
