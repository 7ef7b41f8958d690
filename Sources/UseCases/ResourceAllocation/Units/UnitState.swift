// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// The state of a unit at one moment.
@nonexhaustive public enum UnitState: Hashable, Sendable {
    /// The unit is available to the next claim.
    case free
    /// The unit is assigned to a claim that is acquiring its lock.
    case assigned(to: String)
    /// A claim holds the unit.
    case inUse(by: String, since: Date)
    /// The unit awaits cleaning, with the reason if it is known.
    case unclean(String?)
    /// A cleaner holds the unit.
    case cleaning(by: String, since: Date)
    /// The unit is in a cooldown because it failed, or a stale holder may still be using it.
    case resting(until: Date, String?)
    /// The unit is reserved for a person.
    case reserved(for: String, until: Date, note: String?)
    /// An operator has stopped the allocation of the unit until it is restored.
    case drained
    /// The unit is out of service for the given reason until it is restored.
    case benched(String)
}

/// A snapshot of a unit in a pool.
public struct PoolUnit: Hashable, Sendable {
    /// The definition of the unit.
    public let definition: UnitDefinition
    /// The current state of the unit.
    public let state: UnitState
    /// The drained, benched or reserved state that applies once the current claim ends; otherwise `nil`.
    public let nextState: UnitState?
    /// The name of the claim that holds or is assigned the unit, if any.
    public let claim: String?
}

extension UnitState {
    /// Returns a human-readable description of the state, with durations relative to the given time.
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
