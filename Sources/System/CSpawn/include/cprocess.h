// SPDX-License-Identifier: Apache-2.0
#ifndef CPROCESS_H
#define CPROCESS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/// An entry of the system's process table.
struct cprocess {
    pid_t id, parent, group, session;
    /// In clock ticks since boot; distinguishes processes that had the same id.
    uint64_t start;
    /// Bit n - 1 is set if it ignores signal n.
    uint32_t ignored_signals;
    /// Whether all its threads have exited.
    bool is_zombie;
    /// Whether KILL is pending, or a signal is already ending it.
    bool is_dying;
    /// Whether it has executed no program since it was forked, as a subshell has not.
    bool is_fork;
    /// The first 15 bytes of the program's name.
    char name[16];
};

/// Returns false if the process does not exist or is hidden. Async-signal-safe on Linux.
bool cprocess_read(pid_t id, struct cprocess *process);

/// The process that started `process`, or took it over; 0 where there is none or the system does not tell.
pid_t cprocess_parent(pid_t process);

/// Whether the program that `process` runs has this name; the system keeps 15 characters of it.
bool cprocess_is_named(pid_t process, const char *name);

/// Returns 0 if this many more threads (at least one) can run at the same time; otherwise the errno.
int cprocess_probe_threads(int count);

/// Stops glibc's allocator from creating more arenas; does nothing with another C library.
void cprocess_limit_arenas(void);

/// The null-terminated argument vector that the loader passed to this process; null where it passes none.
char **cprocess_arguments(void);

#endif
