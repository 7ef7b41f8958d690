// SPDX-License-Identifier: Apache-2.0
#if defined(__linux__)
#define _GNU_SOURCE
#endif

// Kills the caller's descendants by following the kernel's lists of children. Async-signal-safe, for guardians.

#include "ctree.h"
#include "internal.h"

#if defined(__linux__)

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/// The kernel's PID_MAX_LIMIT.
#define ID_LIMIT (1 << 22)
/// A job that keeps forking always has a new child.
#define MOST_PASSES 8

/// Mapped for one walk; only the pages that it touches use memory.
struct walk {
    pid_t root, killed_group;
    /// The process whose children are being listed.
    pid_t parent;
    bool has_read_a_list;
    int64_t *last_kill;
    size_t pending_count;
    uint8_t seen[ID_LIMIT / 8];
    /// The processes whose children have yet to be listed.
    pid_t pending[ID_LIMIT];
};

/// Much cheaper than a read of /proc. False if unknown, as before Linux 5.3.
static bool has_exited(pid_t id) {
#if defined(SYS_pidfd_open)
    struct pollfd handle = {.fd = (int)syscall(SYS_pidfd_open, id, 0u), .events = POLLIN};
    if (handle.fd < 0) return false;
    poll(&handle, 1, 0);
    close(handle.fd);
    return (handle.revents & POLLIN) != 0;
#else
    return false;
#endif
}

/// An id from a list may have been reused since, so the ancestors are read again.
static bool is_descendant(pid_t root, struct cprocess process) {
    while (process.parent != root) {
        uint64_t start = process.start;
        if (!cprocess_read(process.parent, &process) || process.start > start) return false;
    }
    return true;
}

static void visit_child(struct walk *walk, pid_t id) {
    if (id >= ID_LIMIT || (walk->seen[id / 8] & 1 << id % 8) != 0) return;
    walk->seen[id / 8] |= 1 << id % 8;
    walk->pending[walk->pending_count++] = id;
    if (getpgid(id) == walk->killed_group || has_exited(id)) return;
    struct cprocess process;
    if (!cprocess_read(id, &process) || !is_descendant(walk->root, process)) return;
    if (ctree_signal(&process, SIGKILL) == 0) *walk->last_kill = cguardian_now();
}

static void visit_thread(pid_t thread, void *context) {
    struct walk *walk = context;
    char path[64] = "/proc/", text[4096];
    strcpy(cspawn_append_decimal(path, walk->parent), "/task/");
    strcpy(cspawn_append_decimal(path, thread), "/children");
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return;
    walk->has_read_a_list = true;
    pid_t id = 0;
    for (ssize_t count; (count = read(file, text, sizeof text)) > 0;) {
        // Each id is followed by a space, and may span two reads.
        for (ssize_t index = 0; index < count; index++) {
            if (text[index] == ' ') visit_child(walk, id);
            id = text[index] == ' ' ? 0 : id * 10 + (text[index] - '0');
        }
    }
    close(file);
}

static void visit_children_of(struct walk *walk, pid_t parent) {
    char path[32] = "/proc/";
    strcpy(cspawn_append_decimal(path, parent), "/task");
    walk->parent = parent;
    cprocess_list(path, visit_thread, walk);
}

bool cwalk_kill_descendants(pid_t killed_group, int64_t *last_kill) {
    if (!cprocess_is_own_namespace()) return false;
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    struct walk *walk = mmap(NULL, sizeof *walk, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (walk == MAP_FAILED) return false;
    madvise(walk, sizeof *walk, MADV_NOHUGEPAGE);
    walk->root = getpid();
    walk->killed_group = killed_group;
    walk->last_kill = last_kill;
    // A process that exits during a pass leaves its children to the root.
    for (int pass = 0; pass < MOST_PASSES; pass++) {
        visit_children_of(walk, walk->root);
        if (walk->pending_count == 0) break;
        while (walk->pending_count > 0) {
            pid_t id = walk->pending[--walk->pending_count];
            if (!has_exited(id)) visit_children_of(walk, id);
        }
    }
    bool is_supported = walk->has_read_a_list;
    munmap(walk, sizeof *walk);
    return is_supported;
}

#else

bool cwalk_kill_descendants(pid_t killed_group, int64_t *last_kill) {
    (void)killed_group;
    (void)last_kill;
    return false;
}

#endif
