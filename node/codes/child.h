/* node/codes/child.h - a child process whose output is read line by line on the event loop. */
#ifndef GN_NODE_CODES_CHILD_H
#define GN_NODE_CODES_CHILD_H

#include "base/err.h"
#include "node/loop/loop.h"

struct gn_child;

struct gn_child_events {
    /* Receives a line of stdout or stderr, without its line feed. */
    void (*line)(void *owner, const char *text, bool is_stderr);
    /* Called last, when the process has exited and all of its output is read. A signal gives the status 128 plus its
     * number. The child is freed afterwards. */
    void (*ended)(void *owner, int status);
    void *owner;
};

/* Runs args[0] with the arguments `args`, which end with NULL. The process sees the end of its stdin if this process
 * dies. Returns the error of the system if the program cannot be started. */
GN_MUST_CHECK enum gn_err gn_child_start(struct gn_child **out, uv_loop_t *loop, const char *const *args,
                                         const struct gn_child_events *events);
/* Writes a short line to the stdin of the process. Returns GN_E_CLOSED if the process does not read it. */
GN_MUST_CHECK enum gn_err gn_child_write_line(struct gn_child *c, const char *text);
/* Sends SIGTERM, and SIGKILL if the process is still running two seconds later. */
void gn_child_stop(struct gn_child *c);

#endif
