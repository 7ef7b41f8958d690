// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// The state of a unit at one moment.
@nonexhaustive public enum UnitState: Hashable, Sendable {
    /// The next claim can have it.
    case free
    /// It is kept for a claim, whose process takes its lock now.
    case assigned(to: String)
    /// A claim uses it.
    case inUse(by: String, since: Date)
    /// Its last holder did not leave it clean, with the reason if it is known: it waits for a cleaner.
    case unclean(String?)
    /// A cleaner has it.
    case cleaning(by: String, since: Date)
    /// It is not handed out for some time, as a former holder may still use it, or it did not work.
    case resting(until: Date, String?)
    /// It is kept for a person.
    case reserved(for: String, until: Date, note: String?)
    /// An operator hands it out no more.
    case drained
    /// It is not handed out until an operator says so.
    case benched(String)
}

/// A unit of a pool, as it is at one moment.
public struct PoolUnit: Hashable, Sendable {
    /// What its operators say of it.
    public let definition: UnitDefinition
    /// Its state.
    public let state: UnitState
    /// What operators have decided about it for the time when its claim has ended; nil if the next claim can have it then.
    public let nextState: UnitState?
    /// The claim that has it, or is about to; nil if there is none.
    public let claim: String?
}

extension UnitState {
    /// The same for people, behind the name of the unit.
    public func text(at time: Date) -> String {
        func age(_ since: Date) -> String { Self.text(of: time.timeIntervalSince(since)) }
        func rest(_ end: Date) -> String { Self.text(of: end.timeIntervalSince(time)) }
        return switch self {
        case .free: "free"
        case .assigned(let holder): "about to go to \(holder)"
        case .inUse(let holder, let since): "in use by \(holder) for \(age(since))"
        case .unclean(let reason): "not clean" + (reason.map { ": \($0)" } ?? "")
        case .cleaning(let cleaner, let since): "being cleaned by \(cleaner) for \(age(since))"
        case .resting(let end, let reason): "resting for \(rest(end))" + (reason.map { ": \($0)" } ?? "")
        case .reserved(let holder, let end, let note):
            "reserved for \(holder) for \(rest(end))" + (note.map { ": \($0)" } ?? "")
        case .drained: "drained"
        case .benched(let reason): "benched: \(reason)"
        }
    }

    private static func text(of seconds: TimeInterval) -> String { Duration.seconds(max(0, seconds)).briefText }
}
