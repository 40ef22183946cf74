/* cli/sim/os_children.h - several copies of this program at work at once, and what they print.
 *
 * Life: gn_children_init .. gn_children_end. Threads: one owner. Purity: none: processes and pipes.
 *
 * A child ends with its parent, whatever happens to it. Children inherit the process group: Ctrl-C on a terminal
 * reaches them too.
 */
#ifndef GN_CLI_SIM_OS_CHILDREN_H
#define GN_CLI_SIM_OS_CHILDREN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/err.h"
#include "base/time.h"

#define GN_CHILDREN_MAX 64U
#define GN_CHILDREN_OUT_MAX 65536U /* of stdout; what is more is dropped */
#define GN_CHILDREN_ERR_MAX 2048U  /* of stderr: the end of it */

struct gn_child {
    uint64_t number; /* the caller's */
    pid_t pid;       /* 0: none */
    int out, err;    /* pipes, -1: at its end */
    char *text;      /* GN_CHILDREN_OUT_MAX */
    size_t text_len;
    char err_text[GN_CHILDREN_ERR_MAX];
    size_t err_len;
};

struct gn_children {
    struct gn_child children[GN_CHILDREN_MAX];
    size_t running;
};

/* How a child ended. Texts are borrowed until the next gn_children_start, and end with a NUL. */
struct gn_child_end {
    uint64_t number;
    bool killed; /* by the signal `code`; else it ended with the exit code `code` */
    int code;
    const char *out, *err;
};

void gn_children_init(struct gn_children *c);
/* Kills what still runs and waits for it. */
void gn_children_end(struct gn_children *c);
/* Starts this program with these arguments (argv[0] is its name, NULL ends them), which are borrowed for the call.
 * FULL: GN_CHILDREN_MAX are running. NO_MEMORY, DESCRIPTORS, SYSTEM, ... */
GN_MUST_CHECK enum gn_err gn_children_start(struct gn_children *c, uint64_t number, char *const *argv);
/* The same for a copy of this process as it is, which must have no other thread: there run(ctx, number) gives the exit
 * code. */
GN_MUST_CHECK enum gn_err gn_children_fork(struct gn_children *c, uint64_t number,
                                           int (*run)(void *ctx, uint64_t number), void *ctx);
/* Waits for a child to end, at most so long. TIMEOUT: none did. NOT_FOUND: none is running. */
GN_MUST_CHECK enum gn_err gn_children_wait(struct gn_children *c, struct gn_child_end *out, gn_time_us timeout_us);
/* Sends a signal to all that run. */
void gn_children_signal(const struct gn_children *c, int signal_number);

#endif
