// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import RedlockSupport

/// An error thrown when a ``FaultProxy`` cannot be started or healed.
@nonexhaustive(warn) public enum FaultProxyError: DescribedError, Hashable {
    /// The target's host is neither an IP address nor `localhost`; the proxy does not resolve host names.
    case hostIsNotAnAddress(String)
    /// The proxy has been stopped.
    case stopped

    /// A one-line description of the error and its remedy.
    public var description: String {
        switch self {
        case .hostIsNotAnAddress(let host):
            "the fault proxy cannot reach \"\(host)\": give an IP address such as 127.0.0.1"
        case .stopped:
            "the fault proxy has been stopped: start another one"
        }
    }
}
