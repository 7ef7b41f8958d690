// SPDX-License-Identifier: Apache-2.0
#if defined(__linux__)
#define _GNU_SOURCE
#endif

// Walks through descendants by following the kernel's lists of children. Async-signal-safe, for guardians.
//
// A kill suspends them all first. A suspended process can neither fork nor reap, whereas an exit would move its
// children during the walk, and compete with the walk for the processor.

#include "ctree.h"
#include "internal.h"

#if defined(__linux__)

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/// The kernel's PID_MAX_LIMIT.
#define ID_LIMIT (1 << 22)
/// A later walk finds the processes that do not fit.
#define CAPACITY (1 << 16)
/// A job that keeps forking always has a new child.
#define MOST_PASSES 8

/// Mapped for one walk; only the pages that it touches use memory.
struct walk {
    pid_t root, killed_group;
    /// The process whose children are being listed.
    pid_t parent;
    struct cwalk_result result;
    size_t target_count, suspended_count, member_count;
    uint8_t seen[ID_LIMIT / 8];
    /// The processes to kill, parents before their children.
    struct cprocess targets[CAPACITY];
    /// The members of the killed group whose children have yet to be listed.
    pid_t members[CAPACITY];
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

static void visit_child(pid_t id, void *context) {
    struct walk *walk = context;
    if (id >= ID_LIMIT || walk->target_count == CAPACITY || (walk->seen[id / 8] & 1 << id % 8) != 0) return;
    walk->seen[id / 8] |= 1 << id % 8;
    if (walk->killed_group != 0 && getpgid(id) == walk->killed_group) {
        if (walk->member_count < CAPACITY) walk->members[walk->member_count++] = id;
        return;
    }
    struct cprocess *child = &walk->targets[walk->target_count];
    if (has_exited(id) || !cprocess_read(id, child)) return;
    // The id may have been reused since it was listed.
    if (child->parent != walk->parent && child->parent != walk->root) return;
    walk->target_count++;
    // A wrapper of another user, such as sudo, would suspend itself with its child, and never exit.
    if (kill(child->parent, 0) != 0 && errno == EPERM) ctree_signal(child, SIGKILL);
}

struct listing {
    pid_t parent;
    void (*visit)(pid_t child, void *context);
    void *context;
    bool is_supported;
};

static void visit_thread(pid_t thread, void *context) {
    struct listing *listing = context;
    char path[64] = "/proc/", text[4096];
    strcpy(cspawn_append_decimal(path, listing->parent), "/task/");
    strcpy(cspawn_append_decimal(path, thread), "/children");
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return;
    listing->is_supported = true;
    pid_t id = 0;
    for (ssize_t count; (count = read(file, text, sizeof text)) > 0;) {
        // Each id is followed by a space, and may span two reads.
        for (ssize_t index = 0; index < count; index++) {
            if (text[index] == ' ') listing->visit(id, listing->context);
            id = text[index] == ' ' ? 0 : id * 10 + (text[index] - '0');
        }
    }
    close(file);
}

/// Returns false if the children cannot be listed.
static bool list_children(pid_t parent, void (*visit)(pid_t child, void *context), void *context) {
    struct listing listing = {.parent = parent, .visit = visit, .context = context};
    char path[32] = "/proc/";
    strcpy(cspawn_append_decimal(path, parent), "/task");
    cprocess_list(path, visit_thread, &listing);
    return listing.is_supported;
}

static void visit_children_of(struct walk *walk, pid_t parent) {
    walk->parent = parent;
    if (list_children(parent, visit_child, walk)) walk->result.is_supported = true;
}

struct search {
    pid_t found;
    /// Each level takes 12 kB of the stack.
    int levels_left;
};

static void search_unkillable(pid_t id, void *context) {
    struct search *search = context;
    struct cprocess process;
    if (search->found != 0 || search->levels_left == 0) return;
    if (kill(id, 0) != 0 && errno == EPERM) {
        if (!cprocess_read(id, &process) || !process.is_zombie) search->found = id;
        return;
    }
    search->levels_left--;
    list_children(id, search_unkillable, search);
    search->levels_left++;
}

pid_t ctree_find_unkillable(pid_t root) {
    struct search search = {.levels_left = 32};
    if (cprocess_is_own_namespace()) search_unkillable(root, &search);
    return search.found;
}

/// Members come last: they are already killed, but keep their children until they have exited.
static void suspend_targets(struct walk *walk) {
    for (;;) {
        if (walk->suspended_count < walk->target_count) {
            const struct cprocess *target = &walk->targets[walk->suspended_count++];
            int error = ctree_signal(target, SIGSTOP);
            if (error == 0 && !target->is_dying) walk->result.last_kill = cguardian_now();
            if (error == EPERM) walk->result.has_survivor = true;
            if (error != ESRCH) visit_children_of(walk, target->id);
        } else if (walk->member_count > 0) {
            pid_t id = walk->members[--walk->member_count];
            if (!has_exited(id) && getpgid(id) == walk->killed_group) visit_children_of(walk, id);
        } else {
            return;
        }
    }
}

struct cwalk_result cwalk_kill_descendants(pid_t killed_group) {
    if (!cprocess_is_own_namespace()) return (struct cwalk_result){0};
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    struct walk *walk = mmap(NULL, sizeof *walk, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (walk == MAP_FAILED) return (struct cwalk_result){0};
    madvise(walk, sizeof *walk, MADV_NOHUGEPAGE);
    walk->root = getpid();
    walk->killed_group = killed_group;
    // A process that exits during a pass leaves its children to the root.
    for (int pass = 0; pass < MOST_PASSES; pass++) {
        visit_children_of(walk, walk->root);
        if (walk->suspended_count == walk->target_count && walk->member_count == 0) break;
        suspend_targets(walk);
    }
    // Children first, because the kernel resumes a process group that an exit has orphaned.
    while (walk->target_count > 0) ctree_signal(&walk->targets[--walk->target_count], SIGKILL);
    struct cwalk_result result = walk->result;
    munmap(walk, sizeof *walk);
    return result;
}

#else

pid_t ctree_find_unkillable(pid_t root) {
    (void)root;
    return 0;
}

struct cwalk_result cwalk_kill_descendants(pid_t killed_group) {
    (void)killed_group;
    return (struct cwalk_result){0};
}

#endif
