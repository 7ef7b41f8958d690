// SPDX-License-Identifier: Apache-2.0
#ifndef CSPAWN_INTERNAL_H
#define CSPAWN_INTERNAL_H

#include "cguardian.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/types.h>

// Everything here is async-signal-safe, so it may run between fork and exec.

/// Appends a positive number to a string, and returns the new end.
static inline char *cspawn_append_decimal(char *text, pid_t number) {
    char digits[20];
    size_t count = 0;
    for (; number > 0; number /= 10) digits[count++] = (char)('0' + number % 10);
    text += strlen(text);
    while (count > 0) *text++ = digits[--count];
    *text = '\0';
    return text;
}

/// The value of the leading digits; 0 without any.
static inline uint64_t cspawn_parse_decimal(const char *text) {
    uint64_t number = 0;
    for (; *text >= '0' && *text <= '9'; text++) number = number * 10 + (uint64_t)(*text - '0');
    return number;
}

/// The ids in the /proc of another PID namespace would name unrelated processes.
bool cprocess_is_own_namespace(void);

/// Visits the process or thread ids in a directory of /proc. Returns false if it cannot be opened.
bool cprocess_list(const char *path, void (*visit)(pid_t id, void *context), void *context);

struct cwalk_result {
    /// False if the kernel does not list children; nothing was killed then.
    bool is_supported;
    /// Whether it was not permitted to signal a process.
    bool has_survivor;
    /// When it last suspended a process that was not already dying, by the clock of `cguardian_now`; 0 if never.
    int64_t last_kill;
};

/// Kills the descendants of a subreaper, except the members of a group that has just been killed, or 0 for none.
/// Unlike a scan, it reads nothing about unrelated processes.
struct cwalk_result cwalk_kill_descendants(pid_t killed_group);

/// Makes orphaned descendants children of this process, or stops doing so. Returns false if the system cannot.
bool cguardian_adopt_orphans(bool adopts);

struct cguardian_job {
    pid_t supervisor, command, session;
    int64_t deadline;
    bool adopts_orphans;
    /// Shared with the command until exec: becomes the `start_error` of the report.
    const volatile struct cguardian_start_error *start_error;
};

/// The main loop of a guardian. All signals must be blocked, and standard input must be the channel to the supervisor.
_Noreturn void cguardian_run(struct cguardian_job job);

#endif
