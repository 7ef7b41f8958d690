// SPDX-License-Identifier: Apache-2.0
#if defined(__linux__)
#define _GNU_SOURCE
#endif

#include "cspawn.h"
#include "internal.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#if defined(__linux__)
#include <sys/prctl.h>
#include <sys/syscall.h>
#endif

#ifndef NSIG
#define NSIG 65
#endif

/// Everything the child needs that must be allocated or computed before the fork.
struct prepared {
    const struct cspawn_request *request;
    const char *path;      // value of PATH; used only for a program without a slash
    char *candidate;       // room for the longest PATH entry, a slash and the program
    char **shell_arguments; // room for {"/bin/sh", file, arguments[1]..., NULL}
    char **environment;    // with room for `listener` in place of the entry that names this process
    char *listener;        // LISTEN_PID=, and room for the number of the child; NULL if none was named
    pid_t parent;
    int report;            // write end of the error channel, close-on-exec
    struct cguardian_start_error *start_error; // memory that the child shares with its guardian; NULL without one
};

static const char *path_of(char *const *environment) {
    for (; *environment != NULL; environment++) {
        if (strncmp(*environment, "PATH=", 5) == 0) return *environment + 5;
    }
    return "/usr/local/bin:/usr/bin:/bin"; // unset, as opposed to empty
}

/// Services that are started with open sockets (systemd) are told which process the sockets are for. They are this
/// process's, and it passes them on; so the child is to find its own number there, which is known after the fork.
static int prepare_environment(struct prepared *prepared) {
    static const char name[] = "LISTEN_PID=";
    char *const *given = prepared->request->environment;
    size_t count = 0;
    while (given[count] != NULL) count++;
    prepared->environment = calloc(count + 1, sizeof(char *));
    if (prepared->environment == NULL) return ENOMEM;
    memcpy(prepared->environment, given, count * sizeof(char *));
    if (prepared->request->inheritance == NULL) return 0;
    for (size_t place = 0; place < count; place++) {
        if (strncmp(given[place], name, sizeof name - 1) != 0) continue;
        if (strtol(given[place] + sizeof name - 1, NULL, 10) != prepared->parent) continue;
        prepared->listener = malloc(sizeof name + 20);
        if (prepared->listener == NULL) return ENOMEM;
        memcpy(prepared->listener, name, sizeof name);
        prepared->environment[place] = prepared->listener;
    }
    return 0;
}

static int prepare(struct prepared *prepared, const struct cspawn_request *request, pid_t parent) {
    memset(prepared, 0, sizeof *prepared);
    prepared->request = request;
    prepared->parent = parent;
    prepared->path = path_of(request->environment);
    size_t count = 0;
    while (request->arguments[count] != NULL) count++;
    prepared->shell_arguments = calloc(count + 3, sizeof(char *));
    prepared->candidate = malloc(strlen(prepared->path) + strlen(request->program) + 2);
    if (prepared->shell_arguments == NULL || prepared->candidate == NULL) return ENOMEM;
    return prepare_environment(prepared);
}

static void dispose(struct prepared *prepared) {
    free(prepared->shell_arguments);
    free(prepared->candidate);
    free(prepared->environment);
    free(prepared->listener);
}

int cspawn_open_channel(int ends[2]) {
    int raw[2];
#if defined(__linux__)
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, raw) != 0) return errno;
#else
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, raw) != 0) return errno;
#endif
    int error = 0;
    for (int i = 0; i < 2; i++) {
        ends[i] = fcntl(raw[i], F_DUPFD_CLOEXEC, 3);
        if (ends[i] < 0 && error == 0) error = errno;
        close(raw[i]);
    }
    if (error != 0) {
        for (int i = 0; i < 2; i++) if (ends[i] >= 0) close(ends[i]);
    }
    return error;
}

// From here to the end of run_guardian: only async-signal-safe functions, no allocation, no lock.

static int take_group_and_terminal(const struct cspawn_request *request) {
    if (request->process_group == CSPAWN_GROUP_OWN && setpgid(0, 0) != 0) return errno;
    if (request->process_group == CSPAWN_SESSION_OWN && setsid() < 0) return errno;
    // All signals are blocked here, so SIGTTOU cannot stop us for doing this from the background.
    if (request->terminal >= 0 && tcsetpgrp(request->terminal, getpid()) != 0) return errno;
    return 0;
}

static int become_user(const struct cspawn_request *request) {
    if (request->groups == NULL) return 0;
    if (setgroups(request->group_count, request->groups) != 0 || setgid(request->groups[0]) != 0) return errno;
    return setuid(request->user) == 0 ? 0 : errno;
}

static void die_with_parent(const struct prepared *prepared) {
#if defined(__linux__)
    if (prepared->request->parent_death_signal == 0) return;
    prctl(PR_SET_PDEATHSIG, prepared->request->parent_death_signal, 0, 0, 0);
    // A parent that died before the prctl sends nothing any more: look, or we would live for ever.
    if (getppid() != prepared->parent) _exit(127);
#else
    (void)prepared;
#endif
}

static int place_standard_descriptors(const struct cspawn_request *request) {
    int sources[3] = {request->standard_input, request->standard_output, request->standard_error};
    // A source that is itself one of 0, 1, 2 would be overwritten by an earlier dup2: move it out of the way.
    for (int target = 0; target < 3; target++) {
        if (sources[target] < 0 || sources[target] > 2 || sources[target] == target) continue;
        sources[target] = fcntl(sources[target], F_DUPFD, 3);
        if (sources[target] < 0) return errno;
    }
    for (int target = 0; target < 3; target++) {
        if (sources[target] < 0) continue;
        if (sources[target] == target) {
            if (fcntl(target, F_SETFD, 0) != 0) return errno; // dup2 onto itself keeps close-on-exec
        } else if (dup2(sources[target], target) < 0) {
            return errno;
        }
    }
    return 0;
}

/// Closes the descriptors from `first` to `last`, both included.
static void close_range_of(int first, int last) {
    if (first > last) return;
#if defined(__linux__) && defined(SYS_close_range)
    if (syscall(SYS_close_range, (unsigned)first, (unsigned)last, 0u) == 0) return;
#endif
    // An unlimited or huge limit must not make the loop take seconds.
    struct rlimit limit;
    int count = getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < 1 << 20 ? (int)limit.rlim_cur : 1 << 20;
    if (last >= count) last = count - 1;
    for (int descriptor = first; descriptor <= last; descriptor++) close(descriptor);
}

void cspawn_close_descriptors(const struct cinheritance *inheritance, int kept) {
    size_t count = inheritance == NULL ? 0 : inheritance->descriptor_count;
    int first = 3;
    bool has_passed_kept = false;
    for (size_t place = 0; place < count || !has_passed_kept;) {
        int next = place < count ? inheritance->descriptors[place] : INT_MAX;
        if (!has_passed_kept && kept <= next) {
            has_passed_kept = true;
            next = kept;
        } else {
            place++;
        }
        close_range_of(first, next - 1);
        if (first <= next) first = next + 1;
    }
    close_range_of(first, INT_MAX);
}

static void set_signals(const struct cinheritance *inheritance) {
    struct sigaction action;
    memset(&action, 0, sizeof action);
    sigemptyset(&action.sa_mask);
    for (int number = 1; number < NSIG; number++) {
        bool is_ignored = inheritance != NULL && sigismember(&inheritance->ignored_signals, number) == 1;
        action.sa_handler = is_ignored ? SIG_IGN : SIG_DFL;
        sigaction(number, &action, NULL); // refused for KILL and STOP
    }
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

static int execute_file(const struct prepared *prepared, const char *file) {
    const struct cspawn_request *request = prepared->request;
    execve(file, request->arguments, prepared->environment);
    if (errno != ENOEXEC) return errno;
    char **arguments = prepared->shell_arguments;
    arguments[0] = (char *)"/bin/sh";
    arguments[1] = (char *)file;
    size_t count = 1;
    for (; request->arguments[0] != NULL && request->arguments[count] != NULL; count++) {
        arguments[count + 1] = request->arguments[count];
    }
    arguments[count + 1] = NULL;
    execve(arguments[0], arguments, prepared->environment);
    return ENOEXEC;
}

/// Returns only when it failed: EACCES if something of that name was found but may not be executed, else ENOENT.
static int execute(const struct prepared *prepared) {
    const char *program = prepared->request->program;
    if (*program == '\0') return ENOENT;
    if (strchr(program, '/') != NULL) return execute_file(prepared, program);
    int found = ENOENT;
    const char *entry = prepared->path;
    for (;;) {
        size_t length = strcspn(entry, ":");
        char *candidate = prepared->candidate;
        memcpy(candidate, entry, length);
        // An empty entry is the working directory, by POSIX.
        if (length > 0) candidate[length++] = '/';
        memcpy(candidate + length, program, strlen(program) + 1);
        int error = execute_file(prepared, candidate);
        switch (error) {
        case ENOENT: case ENOTDIR: case ENAMETOOLONG: case ELOOP: case ESTALE: case ENODEV: case ETIMEDOUT:
            break; // nothing there; the next entry may have it
        case EACCES:
            found = EACCES;
            break;
        default:
            return error;
        }
        entry += strcspn(entry, ":");
        if (*entry == '\0') return found;
        entry++;
    }
}

static void write_number(int descriptor, int number) {
    while (write(descriptor, &number, sizeof number) < 0 && errno == EINTR) {}
}

static void run_child(const struct prepared *prepared) {
    const struct cspawn_request *request = prepared->request;
    int error = take_group_and_terminal(request);
    // Before the parent-death signal is set, because a change of user clears it.
    if (error == 0) error = become_user(request);
    if (error == 0) {
        die_with_parent(prepared);
        error = place_standard_descriptors(request);
    }
    bool is_reported = error == 0 && prepared->start_error != NULL;
    if (error == 0) {
        cspawn_close_descriptors(request->groups == NULL ? request->inheritance : NULL, prepared->report);
        // The supervisor waits no longer, because the next steps can block on a file system. Negative, to differ from an errno.
        if (is_reported) write_number(prepared->report, -getpid());
        if (request->working_directory != NULL && chdir(request->working_directory) != 0) error = errno;
        if (is_reported) prepared->start_error->is_about_directory = error != 0;
    }
    if (error == 0) {
        if (prepared->listener != NULL) cspawn_append_decimal(prepared->listener, getpid());
        // Raised for this process alone, perhaps.
        if (request->inheritance != NULL) setrlimit(RLIMIT_NOFILE, &request->inheritance->descriptor_limit);
        set_signals(request->inheritance);
        error = execute(prepared);
    }
    if (is_reported) prepared->start_error->number = error; else write_number(prepared->report, error);
    _exit(127);
}

/// Forks the command, sends its id to the supervisor, and guards it.
static _Noreturn void run_guardian(struct prepared *prepared, int channel) {
    struct cguardian_job job = {.supervisor = prepared->parent, .deadline = prepared->request->guardian_deadline};
    // Out of reach of signals to the supervisor's group. Job control needs the command's parent in the command's session.
    bool has_own_session = prepared->request->process_group == CSPAWN_SESSION_OWN;
    if (has_own_session) setsid(); else setpgid(0, 0);
#if defined(__linux__)
    prctl(PR_SET_NAME, CGUARDIAN_NAME, 0, 0, 0);
#endif
    job.adopts_orphans = cguardian_adopt_orphans(true);
    prepared->parent = getpid();
    prepared->start_error = mmap(NULL, sizeof *job.start_error, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    job.start_error = prepared->start_error;
    // Not vfork, which is faster: a guardian that waits for a slow exec cannot enforce its deadline.
    job.command = prepared->start_error == MAP_FAILED ? -1 : fork();
    if (job.command < 0) {
        write_number(prepared->report, errno);
        _exit(127);
    }
    if (job.command == 0) run_child(prepared);
    write_number(channel, job.command);
    job.session = has_own_session ? job.command : getsid(0);
    dup2(channel, STDIN_FILENO);
    close_range_of(1, INT_MAX);
    cguardian_run(job);
}

void cspawn_become_guardian(const struct cspawn_request *request, int channel, int report) {
    struct prepared prepared;
    int error = prepare(&prepared, request, getppid());
    prepared.report = report;
    if (error == 0) run_guardian(&prepared, channel);
    write_number(report, error);
    _exit(127);
}

int cspawn_read_number(int descriptor, pid_t child, pid_t command) {
    while (poll(&(struct pollfd){.fd = descriptor, .events = POLLIN}, 1, 100) <= 0) {
        kill(child, SIGCONT);
        if (command > 0) kill(command, SIGCONT);
    }
    int number = 0;
    ssize_t count;
    do {
        count = read(descriptor, &number, sizeof number);
    } while (count < 0 && errno == EINTR);
    return count == (ssize_t)sizeof number ? number : 0;
}

int cspawn(const struct cspawn_request *request, pid_t *pid) {
    // The leader of a session leads a process group as well.
    if (request->guardian != NULL && request->process_group == CSPAWN_GROUP_INHERITED) return EINVAL;
    if (request->terminal >= 0 && request->process_group != CSPAWN_GROUP_OWN) return EINVAL;
    struct prepared prepared;
    int ends[2] = {-1, -1}, channel[2] = {-1, -1};
    int error = prepare(&prepared, request, getpid());
    if (error == 0) error = cspawn_open_channel(ends);
    if (error == 0 && request->guardian != NULL) {
        // If the guardian is killed, this process adopts the job.
        cguardian_adopt_orphans(true);
        error = cspawn_open_channel(channel);
        if (error != 0) {
            close(ends[0]);
            close(ends[1]);
        }
    }
    if (error != 0) {
        dispose(&prepared);
        return error;
    }
    prepared.report = ends[1];

    // Blocked over the fork, so that no signal handler of the parent runs in the child.
    sigset_t all, previous;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &previous);
    bool has_spawner = request->guardian != NULL && request->spawner.process != 0 && request->terminal < 0;
    pid_t child = has_spawner ? cspawner_fork(request, channel, ends[1]) : -1;
    if (child < 0) child = fork();
    if (child == 0 && request->guardian != NULL) run_guardian(&prepared, channel[1]);
    if (child == 0) run_child(&prepared);
    if (child < 0) error = errno;
    pthread_sigmask(SIG_SETMASK, &previous, NULL);

    close(ends[1]);
    if (request->guardian != NULL) close(channel[1]);
    pid_t command = child > 0 && request->guardian != NULL ? cspawn_read_number(channel[0], child, 0) : child;
    // The child sets its group before it reports, so setpgid here as well would add nothing.
    if (child > 0) error = cspawn_read_number(ends[0], child, command);
    close(ends[0]);
    if (error < 0) {
        // The guardian may have been killed before it sent the id.
        command = -error;
        error = 0;
    }
    if (request->guardian != NULL) {
        *request->guardian = (struct cguardian){.process = child, .channel = channel[0]};
        if (error == 0 && command == 0) error = ECHILD;
        // The guardian then reaps the command, and exits.
        if (error != 0) close(channel[0]);
    }
    if (error != 0 && child > 0) {
        int status;
        while (waitpid(child, &status, WUNTRACED) < 0 ? errno == EINTR : WIFSTOPPED(status)) kill(child, SIGCONT);
    }
    dispose(&prepared);
    if (error == 0) *pid = command;
    return error;
}
