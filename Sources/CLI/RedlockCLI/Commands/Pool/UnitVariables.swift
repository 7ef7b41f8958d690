// SPDX-License-Identifier: Apache-2.0

import ProcessSupervision
import ResourceAllocation

/// What the environment of a command says of its units.
enum UnitVariables {
    /// The names of all units, one in each line.
    static let units = ChildEnvironment.unitsVariable
    /// With the place of a unit behind it, from 1, and then one of its properties.
    static let unit = ChildEnvironment.unitPrefix
    /// The names of the claims that the command runs in, the innermost last.
    static let claims = "REDLOCK_CLAIMS"

    static func variables(of claim: UnitClaim, in outerClaims: [String]) -> [(name: String, value: String)] {
        var variables = [
            (name: units, value: claim.units.map(\.name).joined(separator: "\n")),
            (name: claims, value: (outerClaims + [claim.name]).joined(separator: "\n")),
        ]
        for (place, unit) in claim.units.enumerated() {
            let prefix = "\(self.unit)\(place + 1)"
            variables.append((prefix, unit.name))
            for (attribute, value) in unit.definition.attributes.sorted(by: { $0.key < $1.key }) {
                variables.append(("\(prefix)_\(PoolName.variable(attribute))", value))
            }
            variables.append(("\(prefix)_KIND", unit.definition.kind))
            if let address = unit.address { variables.append(("\(prefix)_ADDRESS", address)) }
        }
        return variables
    }
}
