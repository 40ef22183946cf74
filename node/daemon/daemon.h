/* node/daemon/daemon.h - the front end for a node that runs as a process of its own. */
#ifndef GN_NODE_DAEMON_DAEMON_H
#define GN_NODE_DAEMON_DAEMON_H

#include "node/node.h"

/* The state that one run of the daemon passes to the next. It is zeroed before the first run. */
struct gn_daemon_restart {
    bool is_requested;
    /* The ports that were bound. They are used again where the settings have port 0. */
    struct gn_addr listen[2];
    uint16_t api_port;
};

/* `call` runs when the node has started, before the `ready` line. If it returns false, the node stops instead. */
struct gn_daemon_started {
    bool (*call)(void *data);
    void *data;
    void (*stopping)(void); /* Runs when the node is asked to stop. */
};

/* Runs a node until it receives a signal or a stop request. Prints the `ready` line to stdout once the node has
 * started. If the node cannot start, returns the error and writes a message for the user to `why`. Sets
 * restart->is_requested if the caller must start the node again. */
GN_MUST_CHECK enum gn_err gn_daemon_run(char why[GN_WHY_MAX], struct gn_daemon_restart *restart,
                                        const struct gn_config *settings, const char *data_dir,
                                        const struct gn_daemon_started *started);

#endif
