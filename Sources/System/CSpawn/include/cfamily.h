// SPDX-License-Identifier: Apache-2.0
#ifndef CFAMILY_H
#define CFAMILY_H

#include "cguardian.h"
#include "cprocess.h"

#include <stddef.h>

/// The name of a supervisor that has a family. No family includes such a process, so two of them cannot kill each other.
#define CFAMILY_SUPERVISOR_NAME "lock-keeper"

/// A process that the supervisor did not start, and its descendants. Linux only.
///
/// Their guardian cannot adopt orphans, so it scans for the members and remembers them, in memory that it shares with the
/// supervisor. A daemon, which has its own session and has lost its parent, stops being a member.
struct cfamily;

/// Starts a guardian for a process and its descendants, and renames the calling process. Returns NULL and sets errno on failure.
///
/// The guardian reports the end of the process as a death by KILL, because only its parent can learn the real status.
struct cfamily *cfamily_guard(const struct cprocess *head, int64_t deadline, struct cguardian *guardian);

/// Updates the members before they are signalled, or kills them. Blocks for at most 300 ms.
/// Pass the guardian, or NULL if it has died.
void cfamily_prepare_stop(struct cfamily *family, const struct cguardian *guardian, bool kills);

/// Iterates over the members that are still running, parents first; `cursor` starts at 0. Returns false at the end.
bool cfamily_next(const struct cfamily *family, size_t *cursor, struct cprocess *member);

#endif
