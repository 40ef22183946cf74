/* node/host/handover.h - stores a stopping node's under-replicated values on its peers. */
#ifndef GN_NODE_HOST_HANDOVER_H
#define GN_NODE_HOST_HANDOVER_H

#include "node/host/host.h"

/* Together with the 2 s for pending API requests, this fits into the five seconds that a shutdown may take. */
#define GN_HANDOVER_TIME_MAX GN_MS(2500)

/* Republishes the values that too few nodes have stored, for at most 2.5 s, and then calls `done`. If there is no such
 * value or no peer, `done` is called immediately. Values that remain are logged as `kad.handover.incomplete`. `host`
 * and `log` must stay valid until `done` is called. */
void gn_handover_run(struct gn_host *host, const struct gn_log *log, void (*done)(void *data), void *data);

#endif
