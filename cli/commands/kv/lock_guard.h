/* cli/commands/kv/lock_guard.h - the process that ends the command of `kv lock` before its lock can lapse.
 *
 * The guard has its own name and process group, and blocks all signals. It therefore meets its deadlines when `kv lock`
 * is stopped or hangs. If `kv lock` dies, the guard kills the command's process group immediately.
 */
#ifndef GN_CLI_COMMANDS_KV_LOCK_GUARD_H
#define GN_CLI_COMMANDS_KV_LOCK_GUARD_H

#include "base/os_child.h"

/* Both are times of gn_os_clock_boot, because a lock also lapses during a suspend. */
struct gn_lock_deadlines {
    gn_time_us terminate_at, kill_at;
};

struct gn_lock_guard_config {
    pid_t group;   /* The command's process group, which gets SIGTERM and SIGKILL, or 0 during the wait for the lock. */
    pid_t renewer; /* The node renews the lock while this process lives, so it is killed together with the SIGTERM. */
    struct gn_lock_deadlines deadlines;
};

/* Gives a guard that is ready. Dismiss it with gn_os_child_free, also after an error. Returns the errors of
 * gn_os_child_start, GN_E_CLOSED if the guard has ended, or GN_E_TIMEOUT if it is not ready by `terminate_at`. */
GN_MUST_CHECK enum gn_err gn_lock_guard_start(struct gn_os_child **out, struct gn_lock_guard_config config);
/* Replaces the deadlines. The guard is certain to obey if this call returns before the previous `terminate_at`.
 * Returns GN_E_CLOSED if the guard has ended. */
GN_MUST_CHECK enum gn_err gn_lock_guard_move(struct gn_os_child *guard, struct gn_lock_deadlines deadlines);

#endif
