// SPDX-License-Identifier: Apache-2.0
#if defined(__linux__)
#define _GNU_SOURCE
#endif

// Async-signal-safe, for guardians. Only one process writes the members: the guardian, or the supervisor after its death.

#include "cfamily.h"
#include "ctree.h"
#include "internal.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#if defined(__linux__)
#include <sys/prctl.h>
#include <sys/syscall.h>
#endif

#define MILLISECOND INT64_C(1000000)
/// A later scan finds the processes that do not fit.
#define CAPACITY (1 << 16)
/// The kernel's PID_MAX_LIMIT.
#define ID_LIMIT (1 << 22)
/// A family that keeps forking always has a new member.
#define MOST_PASSES 8

struct cfamily {
    struct cprocess head;
    pid_t supervisor;
    int64_t nanoseconds_per_tick;
    /// The start of the last scan, in the unit of a process's start time, and the time of the next scan.
    uint64_t last_scan_tick;
    int64_t next_scan;
    /// The supervisor's requests, and the number of those that are done.
    atomic_bool is_stopping, is_killing;
    atomic_uint requested, completed;
    _Atomic size_t count;
    struct cprocess members[CAPACITY];
    /// One bit for each id that a member had in the last scan.
    uint8_t is_member[ID_LIMIT / 8];
};

static bool has(const struct cfamily *family, pid_t id) {
    return id > 0 && id < ID_LIMIT && (family->is_member[id / 8] & 1 << id % 8) != 0;
}

static void append(struct cfamily *family, size_t *count, const struct cprocess *process) {
    family->is_member[process->id / 8] |= 1 << process->id % 8;
    family->members[(*count)++] = *process;
}

static bool is_eligible(const struct cprocess *process) {
    return !process->is_zombie && process->id != getpid() && strcmp(process->name, CFAMILY_SUPERVISOR_NAME) != 0;
}

/// Removes the members that have ended or become daemons, and returns whether any has ended.
static bool prune(struct cfamily *family, bool keeps_daemons) {
    size_t count = 0, earlier_count = family->count;
    bool has_ended = false;
    for (size_t index = 0; index < earlier_count; index++) family->is_member[family->members[index].id / 8] = 0;
    for (size_t index = 0; index < earlier_count; index++) {
        const struct cprocess *process = ctree_find(family->members[index].id);
        if (process == NULL || process->start != family->members[index].start || !is_eligible(process)) {
            has_ended = true;
            continue;
        }
        if (process->id == family->head.id) family->head = *process;
        if (keeps_daemons || process->session == family->head.session || has(family, process->parent)) {
            append(family, &count, process);
        }
    }
    family->count = count;
    return has_ended;
}

/// The process that has adopted the supervisor, and therefore adopts the family's orphans; 0 if it could also be their creator.
static pid_t reaper_of(const struct cfamily *family) {
    const struct cprocess *supervisor = ctree_find(family->supervisor);
    const struct cprocess *reaper = ctree_find(supervisor != NULL ? supervisor->parent : getppid());
    return reaper != NULL && reaper->group != family->head.group ? reaper->id : 0;
}

/// Returns whether it has added a member.
static bool scan(struct cfamily *family, bool is_ending) {
    int64_t start = cguardian_now();
    if (!ctree_scan(CTREE_ALL_SESSIONS)) return false;
    is_ending |= !ctree_is_running(&family->head);
    // A member that has ended may have left a child that no scan has seen. That child is still in the head's group.
    pid_t reaper = prune(family, is_ending) && is_ending ? reaper_of(family) : 0;
    size_t known_count = family->count, count = known_count, before;
    do {
        before = count;
        const struct cprocess *process;
        for (size_t index = 0; count < CAPACITY && (process = ctree_entry(index)) != NULL; index++) {
            bool is_orphan = reaper != 0 && process->parent == reaper && process->group == family->head.group &&
                process->start >= family->last_scan_tick;
            if (has(family, process->id) || !(is_orphan || has(family, process->parent))) continue;
            if (is_eligible(process)) append(family, &count, process);
        }
    } while (count != before);
    family->count = count;
    family->last_scan_tick = (uint64_t)(start / family->nanoseconds_per_tick);
    // Scans take at most a hundredth of the time, or a quarter while the family is being stopped.
    int64_t now = cguardian_now(), rest = (now - start) * (is_ending ? 3 : 100);
    int64_t least = (is_ending ? 10 : 100) * MILLISECOND, most = 2000 * MILLISECOND;
    family->next_scan = now + (rest < least ? least : rest > most ? most : rest);
    return count > known_count;
}

struct cwalk_result cfamily_kill(struct cfamily *family) {
    struct cwalk_result result = {.is_supported = true};
    family->is_stopping = true;
    // A suspended process can neither fork nor leave orphans.
    for (int pass = 0; pass < MOST_PASSES; pass++) {
        for (size_t index = 0; index < family->count; index++) ctree_signal(&family->members[index], SIGSTOP);
        if (!scan(family, true)) break;
    }
    for (size_t index = family->count; index > 0; index--) {
        int error = ctree_signal(&family->members[index - 1], SIGKILL);
        if (error == 0 && !family->members[index - 1].is_dying) result.last_kill = cguardian_now();
        if (error == EPERM) result.has_survivor = true;
    }
    return result;
}

struct cfamily_state cfamily_update(struct cfamily *family) {
    struct cfamily_state state = {.is_head_running = ctree_is_running(&family->head)};
    unsigned requested = family->requested;
    bool is_requested = requested != family->completed;
    if (is_requested && family->is_killing) {
        state.last_kill = cfamily_kill(family).last_kill;
    } else if (is_requested || cguardian_now() >= family->next_scan ||
               (!state.is_head_running && has(family, family->head.id))) {
        scan(family, family->is_stopping);
    }
    family->completed = requested;
    state.is_empty = !state.is_head_running && family->count == 0;
    state.next_scan = family->next_scan;
    return state;
}

// MARK: In the supervisor

static _Noreturn void run_guardian(struct cfamily *family, int channel, int64_t deadline) {
    setsid();
    dup2(channel, STDIN_FILENO);
    cspawn_close_descriptors(NULL, STDERR_FILENO);
    close(STDOUT_FILENO);
    close(STDERR_FILENO);
    struct cguardian_job job = {.supervisor = family->supervisor, .deadline = deadline, .family = family};
#if defined(__linux__)
    prctl(PR_SET_NAME, CGUARDIAN_NAME, 0, 0, 0);
#endif
#if defined(SYS_pidfd_open)
    // Without it, before Linux 5.3, the guardian notices the end of the process at its next wake-up.
    job.head_descriptor = (int)syscall(SYS_pidfd_open, family->head.id, 0u);
#endif
    cguardian_run(job);
}

struct cfamily *cfamily_guard(const struct cprocess *head, int64_t deadline, struct cguardian *guardian) {
#if defined(__linux__)
    if (!cprocess_is_own_namespace()) return errno = ENOTSUP, NULL;
    prctl(PR_SET_NAME, CFAMILY_SUPERVISOR_NAME, 0, 0, 0);
#else
    return errno = ENOTSUP, NULL;
#endif
    int flags = MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE;
    struct cfamily *family = mmap(NULL, sizeof *family, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (family == MAP_FAILED) return NULL;
    family->head = *head;
    family->supervisor = getpid();
    family->nanoseconds_per_tick = 1000 * MILLISECOND / sysconf(_SC_CLK_TCK);
    family->last_scan_tick = (uint64_t)(cguardian_now() / family->nanoseconds_per_tick);
    size_t count = 0;
    append(family, &count, head);
    family->count = count;

    int channel[2];
    int error = cspawn_open_channel(channel);
    if (error == 0) {
        sigset_t all, previous;
        sigfillset(&all);
        pthread_sigmask(SIG_SETMASK, &all, &previous);
        pid_t child = fork();
        if (child == 0) run_guardian(family, channel[1], deadline);
        if (child < 0) error = errno;
        pthread_sigmask(SIG_SETMASK, &previous, NULL);
        close(channel[1]);
        *guardian = (struct cguardian){.process = child, .channel = channel[0]};
        if (error == 0) return family;
        close(channel[0]);
    }
    munmap(family, sizeof *family);
    errno = error;
    return NULL;
}

void cfamily_prepare_stop(struct cfamily *family, const struct cguardian *guardian, bool kills) {
    family->is_stopping = true;
    if (kills) family->is_killing = true;
    unsigned requested = ++family->requested;
    if (guardian == NULL) {
        cfamily_update(family);
        return;
    }
    cguardian_wake(guardian);
    int64_t end = cguardian_now() + 300 * MILLISECOND;
    while (family->completed != requested && family->count > 0 && cguardian_now() < end) {
        nanosleep(&(struct timespec){.tv_nsec = MILLISECOND / 2}, NULL);
    }
}

bool cfamily_next(const struct cfamily *family, size_t *cursor, struct cprocess *member) {
    while (*cursor < family->count) {
        // The guardian may be changing this entry, so it counts only if such a process is running.
        *member = family->members[(*cursor)++];
        if (ctree_is_running(member)) return true;
    }
    return false;
}
