// SPDX-License-Identifier: Apache-2.0
#if defined(__linux__)
#define _GNU_SOURCE
#endif

#include "cguardian.h"
#include "ctree.h"
#include "internal.h"

#include <errno.h>
#include <signal.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#if defined(__linux__)
#include <sys/prctl.h>
#endif

#define MILLISECOND INT64_C(1000000)
/// Timeouts do not advance while the machine is suspended, so a sleep must not be long.
#define LONGEST_SLEEP (100 * MILLISECOND)
/// Sent instead of a deadline: the job is over, and its remaining processes continue.
#define RETIRED INT64_MIN
/// Sent instead of a deadline by `cguardian_kill_groups`.
#define KILL_ALL_GROUPS (INT64_MIN + 1)
#define KILL_SESSION_GROUPS (INT64_MIN + 2)
/// Sent instead of a deadline by `cguardian_watch_session`.
#define WATCH_SESSION (INT64_MIN + 3)
/// Sent instead of a deadline by `cguardian_wake`.
#define WAKE (INT64_MIN + 4)

int64_t cguardian_now(void) {
    struct timespec now;
#if defined(__APPLE__)
    clock_gettime(CLOCK_MONOTONIC_RAW, &now);
#else
    clock_gettime(CLOCK_BOOTTIME, &now);
#endif
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

bool cguardian_adopt_orphans(bool adopts) {
#if defined(__linux__)
    return prctl(PR_SET_CHILD_SUBREAPER, (unsigned long)adopts, 0, 0, 0) == 0;
#else
    (void)adopts;
    return false;
#endif
}

// MARK: In the guardian. Only async-signal-safe functions: the process that forked had other threads.

static struct cguardian_job job;
static bool is_command_reaped, is_empty, is_session_empty, is_supervisor_dead;
static bool kills_all_groups, kills_session_groups, watches_session;
static bool was_command_unreaped_at_kill, has_survivor;
static int64_t last_kill, next_family_scan = INT64_MAX;

/// A signal to the command's parent is meant for the supervisor.
static void relay(int number, siginfo_t *information, void *context) {
    (void)context;
    if (number == SIGCHLD || getppid() != job.supervisor) return;
#if defined(__linux__)
    sigqueue(job.supervisor, number, (union sigval){.sival_int = information->si_pid});
#else
    if (information->si_pid == job.command) kill(job.supervisor, number);
#endif
}

/// Returns the signal mask for sleeping.
static sigset_t install_handlers(void) {
    static const int numbers[] = {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGTSTP};
    struct sigaction action = {.sa_sigaction = relay, .sa_flags = SA_SIGINFO};
    sigfillset(&action.sa_mask);
    sigset_t mask = action.sa_mask;
    for (size_t index = 0; index < sizeof numbers / sizeof *numbers; index++) {
        sigaction(numbers[index], &action, NULL);
        sigdelset(&mask, numbers[index]);
    }
    return mask;
}

/// Like waitpid. A process that forks and exits too fast for a scan still leaves a zombie here, which names its group.
static pid_t reap_child(int *status) {
    siginfo_t information = {0};
    if (kills_all_groups || kills_session_groups) waitid(P_ALL, 0, &information, WEXITED | WNOHANG | WNOWAIT);
    pid_t child = information.si_pid;
    if (child == 0) return waitpid(-1, status, WNOHANG | WUNTRACED);
    if (kills_all_groups || getsid(child) == job.session) ctree_kill_group_of(child, job.command);
    return waitpid(child, status, WNOHANG);
}

/// Exact, unlike the supervisor's scan: no child is reaped meanwhile, so each stays visible.
static bool has_child_in_session(void) {
    // The child that the last scan found saves the next one.
    static pid_t child;
    siginfo_t information;
    bool is_unreaped = child != 0 && waitid(P_PID, (id_t)child, &information, WEXITED | WNOHANG | WNOWAIT) == 0;
    if (is_unreaped && getsid(child) == job.session) return true;
    struct cprocess process;
    child = ctree_scan(job.session) ? ctree_next(getpid(), &(size_t){0}, &process) : 0;
    return child != 0;
}

static void reap(struct cguardian_report *report) {
    int status;
    pid_t child;
    while ((child = reap_child(&status)) > 0) {
        if (child != job.command || is_command_reaped) continue;
        report->status = status;
        if (WIFEXITED(status)) report->start_error = *job.start_error;
        is_command_reaped = !WIFSTOPPED(status);
    }
    is_empty = child < 0 && (job.adopts_orphans || (kill(-job.command, 0) != 0 && errno == ESRCH));
    report->is_session_empty = watches_session && !is_session_empty && !has_child_in_session();
    is_session_empty |= report->is_session_empty;
}

static void observe_family(struct cguardian_report *report) {
    struct cfamily_state state = cfamily_update(job.family);
    if (!state.is_head_running && !is_command_reaped) report->status = SIGKILL;
    if (state.last_kill != 0) last_kill = state.last_kill;
    is_command_reaped = !state.is_head_running;
    is_empty = state.is_empty;
    next_family_scan = is_empty ? INT64_MAX : state.next_scan;
}

static void reap_and_report(void) {
    if (is_empty) return;
    struct cguardian_report report = {.status = -1, .was_unreaped_at_kill = was_command_unreaped_at_kill};
    if (job.family != NULL) observe_family(&report); else reap(&report);
    report.is_empty = is_empty;
    if (report.status == -1 && !is_empty && !report.is_session_empty) return;
    report.last_kill = has_survivor ? cguardian_now() : last_kill;
    // Reports of stops must never block, or fill the channel: a suspended supervisor does not read it.
    fd_set writable;
    FD_ZERO(&writable);
    FD_SET(STDIN_FILENO, &writable);
    if (!is_command_reaped && select(1, NULL, &writable, NULL, &(struct timeval){0}) != 1) return;
    send(STDIN_FILENO, &report, sizeof report, MSG_DONTWAIT);
    if (getppid() == job.supervisor) kill(job.supervisor, SIGCHLD);
}

/// Signals stay blocked: they are no longer relayed, and the supervisor must not adopt these processes.
static void reap_until_empty(void) {
#if defined(__linux__)
    prctl(PR_SET_NAME, "lock-reaper", 0, 0, 0);
#endif
    while (wait(NULL) > 0 || errno == EINTR) {}
    _exit(0);
}

static void receive_messages(void) {
    while (!is_supervisor_dead) {
        int64_t message;
        ssize_t count = recv(STDIN_FILENO, &message, sizeof message, MSG_DONTWAIT);
        if (count < 0 && errno == EAGAIN) return;
        if (count != (ssize_t)sizeof message) is_supervisor_dead = true;
        else if (message == RETIRED) reap_until_empty();
        else if (message == KILL_ALL_GROUPS) kills_all_groups = true;
        else if (message == KILL_SESSION_GROUPS) kills_session_groups = true;
        else if (message == WATCH_SESSION) watches_session = true;
        else if (message != WAKE) job.deadline = message;
    }
    job.deadline = 0;
}

static void kill_job(bool is_first_round) {
    // Killing groups slows reaping, which must not delay the first scan that covers all sessions.
    if (!is_first_round) kills_all_groups = true;
    if (is_first_round) was_command_unreaped_at_kill = !is_command_reaped;
    if (job.family != NULL) {
        struct cwalk_result result = cfamily_kill(job.family);
        has_survivor = result.has_survivor;
        if (result.last_kill != 0) last_kill = result.last_kill;
        return;
    }
    if (!is_command_reaped) kill(-job.command, SIGKILL);
    if (is_first_round || has_survivor) last_kill = cguardian_now();
    has_survivor = !is_command_reaped && kill(job.command, 0) != 0 && errno == EPERM;
    if (job.adopts_orphans) {
        struct cwalk_result walk = cwalk_kill_descendants(is_command_reaped ? 0 : job.command);
        has_survivor |= walk.has_survivor;
        if (walk.last_kill != 0) last_kill = walk.last_kill;
        if (walk.is_supported) return;
    }
    // The first scan reads only the job's session: all guardians of a worker may be here at the same time.
    bool is_scanned = ctree_scan(is_first_round ? job.session : CTREE_ALL_SESSIONS);
    if (!is_scanned || !job.adopts_orphans) kill(-job.command, SIGKILL);
    ctree_kill_descendants();
    last_kill = cguardian_now();
}

/// Returns early for a signal, a message, or the end of a family's head.
static void sleep_until(int64_t time, const sigset_t *mask) {
    int64_t left = time - cguardian_now();
    struct timespec timeout = {.tv_nsec = left < 0 ? 0 : left < LONGEST_SLEEP ? left : LONGEST_SLEEP};
    fd_set readable;
    FD_ZERO(&readable);
    if (!is_supervisor_dead) FD_SET(STDIN_FILENO, &readable);
    int head = job.head_descriptor > 0 && !is_command_reaped ? job.head_descriptor : 0;
    if (head != 0) FD_SET(head, &readable);
    pselect(head + 1, &readable, NULL, NULL, &timeout, mask);
}

void cguardian_run(struct cguardian_job given) {
    job = given;
    sigset_t mask = install_handlers();
    int64_t next_round = 0, backoff = 4 * MILLISECOND;
    for (;;) {
        // The clock is read first: a later deadline may have arrived while this process could not run.
        int64_t now = cguardian_now();
        receive_messages();
        // Reaping can take long, and must not delay the first round.
        if (next_round != 0 || now < job.deadline || is_empty) reap_and_report();
        if (is_empty && is_supervisor_dead) _exit(0);
        int64_t due = is_empty ? INT64_MAX : job.deadline > next_round ? job.deadline : next_round;
        if (now < due) {
            sleep_until(due < next_family_scan ? due : next_family_scan, &mask);
            continue;
        }
        // Repeated until no child is left, because a process may fork during the scan.
        kill_job(next_round == 0);
        next_round = cguardian_now() + backoff;
        if (backoff < 1000 * MILLISECOND) backoff += backoff / 4;
    }
}

// MARK: In the supervisor

static bool send_message(const struct cguardian *guardian, int64_t message) {
    bool is_sent = send(guardian->channel, &message, sizeof message, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
    kill(guardian->process, SIGCONT);
    return is_sent;
}

void cguardian_set_deadline(const struct cguardian *guardian, int64_t nanoseconds) {
    send_message(guardian, nanoseconds);
}

void cguardian_kill_groups(const struct cguardian *guardian, bool only_session) {
    send_message(guardian, only_session ? KILL_SESSION_GROUPS : KILL_ALL_GROUPS);
}

void cguardian_watch_session(const struct cguardian *guardian) { send_message(guardian, WATCH_SESSION); }

void cguardian_wake(const struct cguardian *guardian) { send_message(guardian, WAKE); }

int cguardian_receive(const struct cguardian *guardian, struct cguardian_report *report) {
    ssize_t count = recv(guardian->channel, report, sizeof *report, MSG_DONTWAIT);
    if (count == (ssize_t)sizeof *report) return 1;
    if (count < 0 && errno == EAGAIN) return 0;
    // The channel closes before the children are reparented.
    siginfo_t information;
    while (waitid(P_PID, (id_t)guardian->process, &information, WEXITED | WNOWAIT) < 0 && errno == EINTR) {}
    return -1;
}

int cguardian_next_signal(const sigset_t *signals) {
#if defined(__linux__)
    static struct { pid_t origin, sender; int64_t time; } last[NSIG];
    for (;;) {
        siginfo_t information;
        int number = sigwaitinfo(signals, &information);
        if (number < 0) continue;
        pid_t origin = information.si_code == SI_QUEUE ? information.si_value.sival_int : information.si_pid;
        int64_t now = cguardian_now();
        bool is_copy = origin == last[number].origin && information.si_pid != last[number].sender;
        if (is_copy && now - last[number].time < 1000 * MILLISECOND) continue;
        last[number].origin = origin;
        last[number].sender = information.si_pid;
        last[number].time = now;
        return number;
    }
#else
    int number;
    while (sigwait(signals, &number) != 0) {}
    return number;
#endif
}

void cguardian_end(const struct cguardian *guardian) {
    // Before the channel is closed, which would make it kill the job.
    kill(guardian->process, SIGKILL);
    while (waitpid(guardian->process, NULL, 0) < 0 && errno == EINTR) {}
    close(guardian->channel);
}

void cguardian_dismiss(const struct cguardian *guardian) {
    cguardian_adopt_orphans(false);
    cguardian_end(guardian);
    cguardian_adopt_orphans(true);
}

bool cguardian_retire(const struct cguardian *guardian) {
    if (!send_message(guardian, RETIRED)) return false;
    close(guardian->channel);
    return true;
}
