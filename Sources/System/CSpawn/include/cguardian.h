// SPDX-License-Identifier: Apache-2.0
#ifndef CGUARDIAN_H
#define CGUARDIAN_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/// Without "redlock" in it, so that `pkill -9 redlock` leaves the guardian to kill the job.
#define CGUARDIAN_NAME "lock-guardian"

/// The parent process of a command, started by `cspawn`.
///
/// It adopts the command's orphans, so a job is exactly the guardian's descendants, whichever group or session they move to.
/// It kills them when the supervisor dies, or fails to extend the deadline. Outside Linux, a job is one process group.
struct cguardian {
    pid_t process;
    /// A socket that carries deadlines and reports. Only the supervisor has this end, so it closes when that dies.
    int channel;
};

/// Why a command's program never ran.
struct cguardian_start_error {
    /// An errno, or 0 if the program ran.
    int number;
    /// Whether chdir failed, as opposed to exec.
    bool is_about_directory;
};

/// A change of the job. The guardian sends SIGCHLD to the supervisor after each report.
struct cguardian_report {
    /// The command's status as waitpid returns it, or -1 if that has not changed.
    int status;
    /// Set only with the status of an exit.
    struct cguardian_start_error start_error;
    /// Non-zero if no process of the job is left.
    int is_empty;
    /// Non-zero once, after `cguardian_watch_session`, the guardian has no child in the command's session.
    int is_session_empty;
    /// Whether the guardian began to kill the job before it had reaped the command.
    /// The command may have exited earlier: a guardian that could not run does not know when.
    bool was_unreaped_at_kill;
    /// When the guardian last killed a process of the job, by the clock of `cguardian_now`; 0 if never.
    /// The time of the report if its last attempt was refused.
    int64_t last_kill;
};

/// The time on the clock of the deadlines, in nanoseconds. This clock goes on while the machine sleeps.
int64_t cguardian_now(void);

/// Sets when the job is killed, by the clock of `cguardian_now`, and resumes a guardian that was suspended. Never blocks.
void cguardian_set_deadline(const struct cguardian *guardian, int64_t nanoseconds);

/// From now on, the guardian kills the process group of each child that exits, or only of those in the command's session.
/// Never blocks.
void cguardian_kill_groups(const struct cguardian *guardian, bool only_session);

/// Has the guardian report when it has no child left in the command's session. Never blocks.
void cguardian_watch_session(const struct cguardian *guardian);

/// Returns 1 with the next report, 0 if there is none, or -1 if the guardian has died. Never blocks.
///
/// The supervisor adopts the processes of a guardian that has died.
int cguardian_receive(const struct cguardian *guardian, struct cguardian_report *report);

/// Waits for one of the blocked signals. Guardians relay theirs, so a signal sent to the supervisor and to guardians alike,
/// as by systemd or pkill -f, is returned once.
int cguardian_next_signal(const sigset_t *signals);

/// Ends and reaps a guardian. The supervisor adopts the remaining processes of its job.
void cguardian_end(const struct cguardian *guardian);

/// Ends and reaps a guardian. The remaining processes of its job continue, and no longer descend from the supervisor.
///
/// The supervisor adopts no orphans during this call, so it must have no other job.
void cguardian_dismiss(const struct cguardian *guardian);

/// Lets the remaining processes of a job continue below their guardian, which exits after them; the supervisor must reap it.
/// Returns false, and changes nothing, if the guardian cannot receive the message.
bool cguardian_retire(const struct cguardian *guardian);

#endif
