/* node/host/last_holder.h - passes on the values of other nodes when many servers stop together.
 *
 * A stopping server announces its departure, and counts the neighbours that reply. If half of them have stopped too,
 * or if its store is full, the server may be the last holder of a value, so it republishes all values that it holds.
 */
#ifndef GN_NODE_HOST_LAST_HOLDER_H
#define GN_NODE_HOST_LAST_HOLDER_H

#include "node/host/host.h"
#include "node/loop/loop.h"

#define GN_LAST_HOLDER_TIME_MAX GN_SECONDS(20) /* Kubernetes allows a shutdown 30 s by default. */

struct gn_last_holder {
    /* The caller sets these fields, and zeroes the others. */
    struct gn_host *host;
    const struct gn_log *log;
    gn_time_us until;
    bool is_store_full;
    void (*done)(void *data);
    void *data;

    struct gn_alarm check;
    gn_op_id op;       /* The operation that republishes the values, or 0 before it starts. */
    size_t peers;      /* The size of the routing table when the departure was announced. */
    uint64_t failures; /* The number of failed publications before the operation. */
};

/* Calls `done` when the host may close, which can be immediately. A failure is logged as `kad.handover.failed`. */
void gn_last_holder_run(struct gn_last_holder *h, struct gn_group *group);
bool gn_last_holder_is_running(const struct gn_last_holder *h);

#endif
