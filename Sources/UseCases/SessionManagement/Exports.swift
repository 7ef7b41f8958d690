// SPDX-License-Identifier: Apache-2.0

// The patterns of `catch` clauses need its operator.
@_exported public import RedlockSupport
