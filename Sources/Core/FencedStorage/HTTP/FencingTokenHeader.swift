// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    public import HTTPTypes
    public import RedlockSupport

    extension HTTPField.Name {
        /// `Fencing-Token`: the token that a request is made under, in decimal digits; behind it `;slot=` and the number of the
        /// slot, if it is the token of one.
        public static let fencingToken = HTTPField.Name("Fencing-Token").unsafelyUnwrapped
    }

    extension HTTPFields {
        /// Tells the receiver of a request which grant it is made under.
        public mutating func setFencingToken(of grant: some FencedGrant) {
            let slot = grant.fencedResources.first?.slot.map { ";slot=\($0)" } ?? ""
            self[.fencingToken] = "\(grant.fencingToken)\(slot)"
        }
    }

    /// What a header `Fencing-Token` says.
    struct FencingTokenHeader {
        let token: FencingToken
        let slot: Int?

        /// Nil for a text that says something else.
        init?(_ text: String) {
            let parts = text.split(separator: ";", maxSplits: 1, omittingEmptySubsequences: false)
            guard let token = FencingToken(String(parts[0])), token.rawValue <= 1 << 53 else { return nil }
            self.token = token
            guard parts.count == 2 else {
                slot = nil
                return
            }
            let digits = parts[1].drop(while: { $0 == " " })
            guard digits.hasPrefix("slot="), let slot = UInt16(digits.dropFirst("slot=".count)) else { return nil }
            self.slot = Int(slot)
        }
    }

#endif
