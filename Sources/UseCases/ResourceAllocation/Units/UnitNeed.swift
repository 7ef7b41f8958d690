// SPDX-License-Identifier: Apache-2.0

/// So many units of a kind, which all meet the same conditions.
///
/// ```swift
/// UnitNeed("imx8", count: 2, where: .atLeast("ram", 4))
/// UnitNeed("power-meter").or(UnitNeed("scope"))
/// ```
public struct UnitNeed: Hashable, Sendable, Codable {
    /// What the units are.
    public let kind: String
    /// How many of them.
    public let count: Int
    /// What each of them must be like.
    public let conditions: [AttributeCondition]
    /// What will do as well, the best first.
    public private(set) var alternatives: [UnitNeed] = []

    /// Units of a kind.
    public init(_ kind: String, count: Int = 1, where conditions: AttributeCondition...) {
        self.init(kind, count: count, conditions: conditions)
    }

    init(_ kind: String, count: Int, conditions: [AttributeCondition]) {
        (self.kind, self.count, self.conditions) = (kind, count, conditions)
    }

    /// The same need, which other units meet as well if there are none of these.
    public func or(_ alternative: UnitNeed) -> UnitNeed {
        var need = self
        need.alternatives += alternative.choices
        return need
    }

    /// What will do, in the order of preference.
    var choices: [UnitNeed] { alternatives.isEmpty ? [self] : [alone] + alternatives }

    private var alone: UnitNeed {
        var need = self
        need.alternatives = []
        return need
    }
}

extension UnitNeed: CustomStringConvertible {
    /// As it is written on the command line: `imx8:2[ram>=4]`.
    public var description: String {
        choices.map { need in
            let conditions = need.conditions.map(\.description).joined(separator: ",")
            return need.kind + (need.count == 1 ? "" : ":\(need.count)") + (conditions.isEmpty ? "" : "[\(conditions)]")
        }.joined(separator: "|")
    }
}
