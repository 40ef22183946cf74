/* cli/commands/kv/lock_guard.h - the process that watches the job of `kv lock`, and ends it before the lock can lapse.
 *
 * The guard is the command's parent, and adopts its orphans, so the guard's descendants are exactly the job and its
 * daemons (lock_tree.h). The same set of processes therefore keeps the lock, and is killed after a loss.
 *
 * The guard has its own name and process group, and blocks all signals. It therefore meets its deadlines when `kv lock`
 * is stopped or hangs. If `kv lock` dies, the guard kills the job immediately.
 */
#ifndef GN_CLI_COMMANDS_KV_LOCK_GUARD_H
#define GN_CLI_COMMANDS_KV_LOCK_GUARD_H

#include "base/os_child.h"

/* The guard repeats SIGKILL for this long, because a job can still fork. */
#define GN_LOCK_GUARD_KILL_TIME GN_MS(500)

struct gn_lock_guard;

/* The job gets SIGTERM and SIGKILL at these times of gn_os_clock_boot, because a lock also lapses during a suspend. */
struct gn_lock_deadlines {
    gn_time_us terminate_at, kill_at;
};

struct gn_lock_guard_config {
    int (*command)(void *data); /* Runs in a new process group. This is NULL during the wait for the lock. */
    void *data;
    pid_t renewer; /* The node renews the lock while this process lives, so it is killed together with the SIGTERM. */
    struct gn_lock_deadlines deadlines;
};

struct gn_lock_job_state {
    pid_t group;    /* The command's process group. */
    bool has_ended; /* True if the command has ended. */
    bool is_gone;   /* True if the whole job has ended. */
    /* The command's result, unless a forwarded signal has asked the rest of the job to end. */
    struct gn_os_child_exit exit;
    int stop_signal; /* The signal that has stopped the job since the previous read, or 0. */
};

/* Gives a guard that is ready, and fills `state`. Free the guard also after an error. Returns the system's error,
 * GN_E_CLOSED if the guard has ended, or GN_E_TIMEOUT if it is not ready by `terminate_at`. */
GN_MUST_CHECK enum gn_err gn_lock_guard_start(struct gn_lock_guard **out, struct gn_lock_job_state *state,
                                              struct gn_lock_guard_config config);
/* Kills the guard, and with it the command's first process. Accepts NULL. */
void gn_lock_guard_free(struct gn_lock_guard *g);

/* Replaces the deadlines. The guard is certain to obey if this call returns before the previous `terminate_at`.
 * Returns GN_E_CLOSED if the guard has ended. */
GN_MUST_CHECK enum gn_err gn_lock_guard_move(struct gn_lock_guard *g, struct gn_lock_deadlines deadlines);
/* Sends a signal to the command's process group, or to the whole job if the command has ended. */
void gn_lock_guard_forward(struct gn_lock_guard *g, int number);

/* Returns a descriptor that is readable when the job's state has changed, or the guard has ended. */
int gn_lock_guard_fd(const struct gn_lock_guard *g);
/* Updates `state` without waiting. Returns GN_E_CLOSED if the guard has ended and left its children to this process. */
GN_MUST_CHECK enum gn_err gn_lock_guard_read(struct gn_lock_guard *g, struct gn_lock_job_state *state);

#endif
