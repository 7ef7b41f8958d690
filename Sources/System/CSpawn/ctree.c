// SPDX-License-Identifier: Apache-2.0
#if defined(__linux__)
#define _GNU_SOURCE
#endif

#include "ctree.h"
#include "cguardian.h"
#include "internal.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/// The last scan, sorted by id as /proc lists it.
static struct {
    struct cprocess *entries;
    size_t count, capacity;
    int64_t expiry;
} table;

#if defined(__linux__)

/// Uses mmap, because a guardian must not call malloc.
static bool reserve_entry(void) {
    if (table.count < table.capacity) return true;
    size_t capacity = table.capacity * 2 + 1024, size = sizeof *table.entries;
    void *larger = mmap(NULL, capacity * size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (larger == MAP_FAILED) return false;
    if (table.entries != NULL) {
        memcpy(larger, table.entries, table.count * size);
        munmap(table.entries, table.capacity * size);
    }
    table.entries = larger;
    table.capacity = capacity;
    return true;
}

static void add_entry(pid_t id, void *context) {
    pid_t session = *(const pid_t *)context;
    if (session != CTREE_ALL_SESSIONS && getsid(id) != session) return;
    if (reserve_entry() && cprocess_read(id, &table.entries[table.count])) table.count++;
}

bool ctree_scan(pid_t session) {
    table.count = 0;
    table.expiry = 0;
    int64_t start = cguardian_now();
    if (!cprocess_is_own_namespace() || !cprocess_list("/proc", add_entry, &session)) return false;
    // Scans take at most a quarter of the time; the cap is for one during which this process was stopped.
    int64_t now = cguardian_now(), rest = 3 * (now - start), cap = 200000000;
    if (session == CTREE_ALL_SESSIONS) table.expiry = now + (rest < cap ? rest : cap);
    return true;
}

#else

bool ctree_scan(pid_t session) {
    (void)session;
    return false;
}

#endif

bool ctree_refresh(void) { return cguardian_now() < table.expiry || ctree_scan(CTREE_ALL_SESSIONS); }

const struct cprocess *ctree_entry(size_t index) { return index < table.count ? &table.entries[index] : NULL; }

const struct cprocess *ctree_find(pid_t id) {
    for (size_t low = 0, high = table.count; low < high;) {
        size_t middle = (low + high) / 2;
        if (table.entries[middle].id == id) return &table.entries[middle];
        if (table.entries[middle].id < id) low = middle + 1; else high = middle;
    }
    return NULL;
}

static const struct cprocess *parent_of(const struct cprocess *child) {
    const struct cprocess *parent = ctree_find(child->parent);
    // A process that is younger than the child has reused the id during the scan.
    return parent != NULL && parent->start <= child->start ? parent : NULL;
}

/// The child of `root` that is the process or its ancestor; 0 if there is none.
static pid_t branch_of(pid_t root, const struct cprocess *process) {
    for (size_t depth = 0; process != NULL && depth < table.count; depth++, process = parent_of(process)) {
        if (process->parent == root) return process->id;
    }
    return 0;
}

bool ctree_is_in_nested_job(pid_t root, const struct cprocess *process) {
    for (size_t depth = 0; process != NULL && depth < table.count; depth++, process = parent_of(process)) {
        if (process->id == root) break;
        if (strcmp(process->name, CGUARDIAN_NAME) == 0) return true;
    }
    return false;
}

static bool read_again(const struct cprocess *known, struct cprocess *current) {
    return cprocess_read(known->id, current) && current->start == known->start;
}

pid_t ctree_next(pid_t root, size_t *cursor, struct cprocess *descendant) {
    while (*cursor < table.count) {
        const struct cprocess *entry = &table.entries[(*cursor)++];
        pid_t branch = branch_of(root, entry);
        if (branch != 0 && read_again(entry, descendant)) return branch;
    }
    return 0;
}

bool ctree_is_running(const struct cprocess *known) {
    struct cprocess current;
    return read_again(known, &current) && !current.is_zombie;
}

int ctree_signal(const struct cprocess *process, int signal) {
#if defined(SYS_pidfd_open)
    // The descriptor pins the process, so the check holds until the signal is sent. It needs Linux 5.3.
    int handle = (int)syscall(SYS_pidfd_open, process->id, 0u);
    if (handle >= 0) {
        int error = ESRCH;
        if (ctree_is_running(process)) error = syscall(SYS_pidfd_send_signal, handle, signal, NULL, 0u) ? errno : 0;
        close(handle);
        // A seccomp filter may allow only one of the two calls.
        if (error == 0 || error == ESRCH) return error;
    }
#endif
    if (!ctree_is_running(process)) return ESRCH;
    return kill(process->id, signal) == 0 ? 0 : errno;
}

void ctree_kill_descendants(void) {
    pid_t root = getpid();
    for (size_t index = 0; index < table.count; index++) {
        const struct cprocess *entry = &table.entries[index];
        if (!entry->is_zombie && branch_of(root, entry) != 0) ctree_signal(entry, SIGKILL);
    }
}

static bool has_only_descendants(pid_t group) {
    if (!ctree_refresh()) return false;
    for (size_t index = 0; index < table.count; index++) {
        if (table.entries[index].group == group && branch_of(getpid(), &table.entries[index]) == 0) return false;
    }
    return true;
}

void ctree_kill_group_of(pid_t child, pid_t command_group) {
    pid_t group = getpgid(child);
    if (group <= 1) return;
    // Both the check and the kill visit every member, so repeating them for each zombie would take quadratic time.
    enum { RECENT_COUNT = 256 };
    static struct { pid_t group; int64_t expiry; } recent[RECENT_COUNT];
    size_t slot = (size_t)group % RECENT_COUNT;
    if (recent[slot].group == group && cguardian_now() < recent[slot].expiry) return;
    // Only in the caller's own session can a child have joined the group of an unrelated process.
    if (group == command_group || getsid(child) != getsid(0) || has_only_descendants(group)) kill(-group, SIGKILL);
    recent[slot].group = group;
    recent[slot].expiry = cguardian_now() + 10000000;
}
