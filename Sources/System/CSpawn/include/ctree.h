// SPDX-License-Identifier: Apache-2.0
#ifndef CTREE_H
#define CTREE_H

#include "cprocess.h"

// Finds and signals the descendants of a process. Async-signal-safe, for guardians; only one thread may use it.

/// Not 0, which is the id of a session whose leader is outside this PID namespace.
#define CTREE_ALL_SESSIONS (-1)

/// Reads the process table, or only the part in one session, which is faster.
/// Returns false without a usable /proc.
bool ctree_scan(pid_t session);

/// Reads the whole table unless the last scan is recent, so that stopping many jobs at once takes linear time.
bool ctree_refresh(void);

/// Iterates over the descendants of `root` in the last scan that still exist, zombies included; `cursor` starts at 0.
/// Returns the child of `root` that is the descendant or its ancestor, or 0 at the end.
pid_t ctree_next(pid_t root, size_t *cursor, struct cprocess *descendant);

/// Whether a descendant of `root` is, or descends from, another guardian below `root`.
bool ctree_is_in_nested_job(pid_t root, const struct cprocess *process);

/// Returns `root` or one of its descendants if the caller may not signal that process; otherwise 0. It needs no scan.
pid_t ctree_find_unkillable(pid_t root);

/// Signals a process, unless its id has been reused. Returns 0 or an errno.
int ctree_signal(const struct cprocess *process, int signal);

/// Kills the caller's descendants in the last scan. Zombies cost no system call.
void ctree_kill_descendants(void);

/// Kills the process group of an unreaped child, which keeps the group's id from being reused. Unlike a scan, this cannot miss
/// a process that keeps forking. Spares a group, other than the command's, with a member that does not descend from the caller.
/// May replace the last scan. Skips a group that it handled in the last 10 ms.
void ctree_kill_group_of(pid_t child, pid_t command_group);

#endif
