/* node/daemon/daemon.h - the front end for a node that runs as a process of its own. */
#ifndef GN_NODE_DAEMON_DAEMON_H
#define GN_NODE_DAEMON_DAEMON_H

#include "node/node.h"

/* Runs a node until it receives a signal or a stop request. Prints the `ready` line to stdout once the node has
 * started. If the node cannot start, returns the error and writes a message for the user to `why`. Sets
 * *restart if an API client has asked the caller to start the node again. */
GN_MUST_CHECK enum gn_err gn_daemon_run(char why[GN_WHY_MAX], bool *restart, const struct gn_config *settings,
                                        const char *data_dir);

#endif
