/* node/host/handover.h - stores the values that could be lost with a stopping node on its peers.
 *
 * The node first republishes its own under-replicated values. A server then announces its departure, and counts the
 * neighbours that reply. If many neighbours have stopped too, the server may be the last holder of a value, so it
 * republishes all values that it holds.
 */
#ifndef GN_NODE_HOST_HANDOVER_H
#define GN_NODE_HOST_HANDOVER_H

#include "node/host/host.h"

/* Together with the 2 s for pending API requests, this fits into the five seconds that a shutdown may take. */
#define GN_HANDOVER_TIME_MAX GN_MS(2500)

/* Hands over the values for at most 2.5 s, and then calls `done`. If there is no peer, `done` is called immediately.
 * Remaining values are logged as `kad.handover.incomplete` or `kad.handover.timeout`. `host` and `log` must stay valid
 * until `done` is called. */
void gn_handover_run(struct gn_host *host, uv_loop_t *loop, const struct gn_log *log, void (*done)(void *data),
                     void *data);

#endif
