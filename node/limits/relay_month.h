/* node/limits/relay_month.h - saves the used part of the `relay-month` allowance, so that a restart does not renew
 * it.
 *
 * All pointers in the configuration must stay valid until gn_relay_month_close. All functions must be called on the
 * event loop's thread.
 */
#ifndef GN_NODE_LIMITS_RELAY_MONTH_H
#define GN_NODE_LIMITS_RELAY_MONTH_H

#include <uv.h>

#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"
#include "storage/store/store.h"
#include "transport/nat/relay/relay.h"

struct gn_relay_month;

struct gn_relay_month_config {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host;
    struct gn_store *store;
    struct gn_relay *relay;
};

/* Charges the relay with the saved usage, minus the allowance that accrued while the node was stopped. From then on,
 * the usage is saved within a second whenever it has grown by 1% of a day's allowance. Returns GN_E_NO_MEMORY on
 * failure. */
GN_MUST_CHECK enum gn_err gn_relay_month_new(struct gn_relay_month **out, const struct gn_relay_month_config *config);
/* Saves the usage. The memory is freed later by the event loop. `m` may be NULL. */
void gn_relay_month_close(struct gn_relay_month *m);

#endif
