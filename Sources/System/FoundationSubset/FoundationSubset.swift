// SPDX-License-Identifier: Apache-2.0

// The part of Foundation that needs no ICU, where the platform has it as a module of its own.

#if canImport(FoundationEssentials)
    @_exported public import FoundationEssentials
#else
    @_exported public import Foundation
#endif
