/* node/limits/relay_month.h - counts the relayed traffic of the last 30 days for `relay-month`, and saves it so that a
 * restart does not renew the allowance.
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
#include "node/limits/usage.h"
#include "storage/store/store.h"
#include "transport/nat/relay/relay.h"

#define GN_RELAY_MONTH_BYTES (1U + GN_USAGE_BYTES)

struct gn_relay_month;

struct gn_relay_month_config {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host;
    struct gn_store *store;
    struct gn_relay *relay;
};

/* Charges the relay with the saved usage. From then on, the usage is saved within a second whenever it has grown by
 * 0.05% of the allowance. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_relay_month_new(struct gn_relay_month **out, const struct gn_relay_month_config *config);
/* Saves the usage. The memory is freed later by the event loop. `m` may be NULL. */
void gn_relay_month_close(struct gn_relay_month *m);

/* The saved usage is the format number 2 (u8) and the output of gn_usage_encode. Format 1 has a Unix time (u64) and the
 * bytes that were used at that time (u64). Any other input yields zero usage. */
void gn_relay_month_encode(uint8_t out[GN_RELAY_MONTH_BYTES], const struct gn_usage *usage);
void gn_relay_month_decode(struct gn_usage *out, struct gn_slice saved);

#endif
