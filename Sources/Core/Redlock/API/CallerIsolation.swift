// SPDX-License-Identifier: Apache-2.0

/// Keeps the calling closure, and the body that it calls next, on the given actor.
///
/// Swift 6.3 deletes the switch to an actor if only the call of a `nonisolated(nonsending)` closure follows it. The
/// compiler cannot see that this function does nothing, so it keeps the switch. `preconditionIsolated()` would have the
/// same effect, but traps for an actor whose executor forwards its jobs to another.
@inline(never) @_optimize(none)
func stay(on isolation: isolated (any Actor)?) {}
