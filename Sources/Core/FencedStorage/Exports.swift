// SPDX-License-Identifier: Apache-2.0

@_exported public import protocol Redlock.FencedGrant
@_exported public import struct Redlock.ReceivedGrant
@_exported public import struct Redlock.StaleGrantError
