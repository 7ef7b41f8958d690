// SPDX-License-Identifier: Apache-2.0
#if defined(__linux__)
#define _GNU_SOURCE
#endif

#include "cprocess.h"
#include "internal.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#if defined(__GLIBC__)
#include <malloc.h>
#endif

#if defined(__APPLE__)
#include <sys/sysctl.h>
#else
#include <dirent.h>
#include <fcntl.h>
#include <sys/syscall.h>
#endif

#if defined(__APPLE__)

bool cprocess_read(pid_t id, struct cprocess *process) {
    struct kinfo_proc information;
    size_t size = sizeof information;
    int name[] = {CTL_KERN, KERN_PROC, KERN_PROC_PID, id};
    if (sysctl(name, 4, &information, &size, NULL, 0) != 0 || size == 0) return false;
    *process = (struct cprocess){.id = id, .parent = information.kp_eproc.e_ppid};
    strlcpy(process->name, information.kp_proc.p_comm, sizeof process->name);
    return true;
}

#else

bool cprocess_read(pid_t id, struct cprocess *process) {
    char path[32] = "/proc/", text[1024];
    strcpy(cspawn_append_decimal(path, id), "/stat");
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return false;
    ssize_t count = read(file, text, sizeof text - 1);
    close(file);
    if (count <= 0) return false;
    text[count] = '\0';
    // The name may contain anything, and ends with the last parenthesis.
    const char *name = strchr(text, '('), *end = strrchr(text, ')');
    if (name == NULL || end == NULL || end < name) return false;

    // Numbered as in proc_pid_stat(5).
    enum { STATE = 3, PARENT, GROUP, SESSION, FLAGS = 9, THREADS = 20, START = 22, PENDING = 31, IGNORED = 33 };
    enum { PF_FORKNOEXEC = 0x40, PF_SIGNALED = 0x400 };
    uint64_t fields[IGNORED + 1];
    const char *space = end;
    for (int field = STATE; field <= IGNORED; field++) {
        if ((space = strchr(space + 1, ' ')) == NULL) return false;
        fields[field] = cspawn_parse_decimal(space + 1);
    }
    *process = (struct cprocess){
        .id = id,
        .parent = (pid_t)fields[PARENT],
        .group = (pid_t)fields[GROUP],
        .session = (pid_t)fields[SESSION],
        .start = fields[START],
        .ignored_signals = (uint32_t)fields[IGNORED],
        .is_zombie = (end[2] == 'Z' || end[2] == 'X') && fields[THREADS] <= 1,
        .is_dying = (fields[FLAGS] & PF_SIGNALED) != 0 || (fields[PENDING] & 1 << (SIGKILL - 1)) != 0,
        .is_fork = (fields[FLAGS] & PF_FORKNOEXEC) != 0,
    };
    size_t length = (size_t)(end - name - 1);
    memcpy(process->name, name + 1, length < sizeof process->name ? length : sizeof process->name - 1);
    return true;
}

bool cprocess_is_own_namespace(void) {
    char id[16] = "";
    return readlink("/proc/self", id, sizeof id - 1) > 0 && (pid_t)cspawn_parse_decimal(id) == getpid();
}

bool cprocess_list(const char *path, void (*visit)(pid_t id, void *context), void *context) {
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) return false;
    _Alignas(struct dirent64) char buffer[8192];
    long length;
    while ((length = syscall(SYS_getdents64, folder, buffer, sizeof buffer)) > 0) {
        for (long offset = 0; offset < length;) {
            const struct dirent64 *entry = (const struct dirent64 *)(buffer + offset);
            offset += entry->d_reclen;
            pid_t id = (pid_t)cspawn_parse_decimal(entry->d_name);
            if (id != 0) visit(id, context);
        }
    }
    close(folder);
    return true;
}

#endif

pid_t cprocess_parent(pid_t id) {
    struct cprocess process;
    return cprocess_read(id, &process) ? process.parent : 0;
}

bool cprocess_is_named(pid_t id, const char *name) {
    struct cprocess process;
    return cprocess_read(id, &process) && strcmp(process.name, name) == 0;
}

static void *pass_gate(void *gate) {
    pthread_mutex_lock(gate);
    pthread_mutex_unlock(gate);
    return NULL;
}

int cprocess_probe_threads(int count) {
    pthread_t threads[count];
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    int started = 0, error = 0;
    pthread_mutex_lock(&gate);
    while (started < count && (error = pthread_create(&threads[started], NULL, pass_gate, &gate)) == 0) started++;
    pthread_mutex_unlock(&gate);
    while (started > 0) pthread_join(threads[--started], NULL);
    return error;
}

void cprocess_limit_arenas(void) {
#if defined(__GLIBC__)
    mallopt(M_ARENA_MAX, 1);
#endif
}

static char **own_arguments;

#if defined(__GLIBC__)
// glibc calls constructors with the arguments of main.
__attribute__((constructor)) static void save_arguments(int count, char **arguments) {
    (void)count;
    own_arguments = arguments;
}
#endif

char **cprocess_arguments(void) { return own_arguments; }
