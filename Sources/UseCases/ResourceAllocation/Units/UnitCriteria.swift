// SPDX-License-Identifier: Apache-2.0

/// What an attribute of a unit must be like.
///
/// A unit without the attribute meets no condition.
@nonexhaustive public enum AttributeCondition: Hashable, Sendable, Codable {
    /// The attribute has this value, as it is written.
    case equal(String, String)
    /// The attribute is a number that is not smaller.
    case atLeast(String, Double)
    /// The attribute is a number that is not greater.
    case atMost(String, Double)

    var attribute: String {
        switch self {
        case .equal(let name, _), .atLeast(let name, _), .atMost(let name, _): name
        }
    }

    fileprivate func isMet(by attributes: [String: String]) -> Bool {
        guard let value = attributes[attribute] else { return false }
        return switch self {
        case .equal(_, let wanted): value == wanted
        case .atLeast(_, let least): Double(value).map { $0 >= least } ?? false
        case .atMost(_, let most): Double(value).map { $0 <= most } ?? false
        }
    }
}

extension AttributeCondition: CustomStringConvertible {
    /// As it is written on the command line: `ram>=4`.
    public var description: String {
        func text(_ number: Double) -> String { Int(exactly: number).map(String.init) ?? "\(number)" }
        return switch self {
        case .equal(let name, let value): "\(name)=\(value)"
        case .atLeast(let name, let least): "\(name)>=\(text(least))"
        case .atMost(let name, let most): "\(name)<=\(text(most))"
        }
    }
}

/// By what a unit is chosen, however many are needed.
struct UnitCriteria: Hashable {
    let kind: String
    let conditions: [AttributeCondition]

    func areMet(by unit: UnitDefinition) -> Bool {
        unit.kind == kind && conditions.allSatisfy { $0.isMet(by: unit.attributes) }
    }
}

extension UnitNeed {
    var criteria: UnitCriteria { UnitCriteria(kind: kind, conditions: conditions) }
}

extension UnitRequest {
    /// Whether a unit could be one of those that the claim gets.
    package func canUse(_ unit: UnitDefinition) -> Bool {
        needs.contains { $0.choices.contains { $0.criteria.areMet(by: unit) } }
    }
}
