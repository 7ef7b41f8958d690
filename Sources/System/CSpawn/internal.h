// SPDX-License-Identifier: Apache-2.0
#ifndef CSPAWN_INTERNAL_H
#define CSPAWN_INTERNAL_H

#include "cspawn.h"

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

struct cfamily;

struct cfamily_state {
    bool is_head_running, is_empty;
    /// When it has killed a member at the supervisor's request, by the clock of `cguardian_now`; otherwise 0.
    int64_t last_kill;
    int64_t next_scan;
};

/// Scans for members if that is due or requested, and kills them if that is requested.
struct cfamily_state cfamily_update(struct cfamily *family);

/// Kills the members, including those that were started since the last scan.
struct cwalk_result cfamily_kill(struct cfamily *family);

/// Interrupts the guardian's sleep, and resumes it if it was suspended. Never blocks.
void cguardian_wake(const struct cguardian *guardian);

/// The process with this id in the last scan, or NULL.
const struct cprocess *ctree_find(pid_t id);

/// The process at this index in the last scan, or NULL beyond its end.
const struct cprocess *ctree_entry(size_t index);

/// Whether the process still exists under its id, and is not a zombie.
bool ctree_is_running(const struct cprocess *known);

/// Makes orphaned descendants children of this process, or stops doing so. Returns false if the system cannot.
bool cguardian_adopt_orphans(bool adopts);

struct cguardian_job {
    pid_t supervisor, command, session;
    int64_t deadline;
    bool adopts_orphans;
    /// Shared with the command until exec: becomes the `start_error` of the report.
    const volatile struct cguardian_start_error *start_error;
    /// The processes to guard in place of a command, or NULL.
    struct cfamily *family;
    /// A descriptor that becomes readable when the head of the family has ended; 0 or less if there is none.
    int head_descriptor;
};

/// The main loop of a guardian. All signals must be blocked, and standard input must be the channel to the supervisor.
_Noreturn void cguardian_run(struct cguardian_job job);

/// Closes the descriptors above 2, except one and those of an inheritance, which may be NULL.
void cspawn_close_descriptors(const struct cinheritance *inheritance, int kept);

/// Waits for a number; 0 if the channel closes without one.
/// Resumes the child, and the command if its id is known: if either was suspended, it would block the caller indefinitely.
int cspawn_read_number(int descriptor, pid_t child, pid_t command);

/// Turns this process, a single-threaded child of the supervisor with all signals blocked, into the guardian of a request.
_Noreturn void cspawn_become_guardian(const struct cspawn_request *request, int channel, int report);

/// Has the request's spawner fork a guardian, and sends that the request. `channel` has the supervisor's end first.
/// Returns the guardian's id, or -1 if the spawner has died or cannot fork.
pid_t cspawner_fork(const struct cspawn_request *request, const int channel[2], int report);

#endif
