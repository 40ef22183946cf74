/* cli/sim/children.h - runs copies of this program in parallel and collects their output.
 *
 * A child is killed when its parent exits for any reason. Children stay in the parent's process group, so Ctrl-C on
 * a terminal reaches them too.
 */
#ifndef GN_CLI_SIM_CHILDREN_H
#define GN_CLI_SIM_CHILDREN_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/os_child.h"
#include "base/time.h"

#define GN_CHILDREN_MAX GN_OS_CHILD_WAIT_MAX

struct gn_children {
    struct gn_os_child *children[GN_CHILDREN_MAX];
    uint64_t numbers[GN_CHILDREN_MAX]; /* The identifiers that the caller chose. */
    size_t running;
    struct gn_os_child *ended; /* The child whose output the caller is reading, or NULL. */
};

/* The exit status and output of a child. The strings are NUL-terminated and valid until the next wait. */
struct gn_child_end {
    uint64_t number;
    bool killed; /* If true, `code` is the signal that killed the child. Otherwise `code` is its exit code. */
    int code;
    const char *out, *err;
};

void gn_children_init(struct gn_children *c);
/* Kills all remaining children, waits for them, and frees the buffers. */
void gn_children_end(struct gn_children *c);
/* Starts this program with the NULL-terminated arguments `argv`, where argv[0] is the program name. Returns
 * GN_E_FULL if GN_CHILDREN_MAX children are running. Other errors are from allocation, pipe(2) or fork(2). */
GN_MUST_CHECK enum gn_err gn_children_start(struct gn_children *c, uint64_t number, char *const *argv);
/* Forks this process, which must be single-threaded. The child exits with the result of run(ctx, number). Returns
 * the same errors as gn_children_start. */
GN_MUST_CHECK enum gn_err gn_children_fork(struct gn_children *c, uint64_t number,
                                           int (*run)(void *ctx, uint64_t number), void *ctx);
/* Waits for a child to exit. Returns GN_E_TIMEOUT if none exits within the timeout, and GN_E_NOT_FOUND if none is
 * running. */
GN_MUST_CHECK enum gn_err gn_children_wait(struct gn_children *c, struct gn_child_end *out, gn_time_us timeout_us);
/* Sends a signal to all running children. */
void gn_children_signal(const struct gn_children *c, int signal_number);

#endif
