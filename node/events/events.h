/* node/events/events.h - publishes the node's events to the clients of GET /v1/events, and keeps one hour of
 * statistics.
 *
 * Lookups, stored records and log lines are published immediately. While a client is subscribed, peers, transfers and
 * node statistics are polled once a second and published when they change. All functions must be called on the event
 * loop's thread.
 */
#ifndef GN_NODE_EVENTS_EVENTS_H
#define GN_NODE_EVENTS_EVENTS_H

#include <uv.h>

#include "node/events/log_tail.h"
#include "node/host/host.h"
#include "node/traversal/traversal.h"
#include "rpc/api/api.h"

struct gn_events;

/* The configuration of the event service. All pointers must stay valid until gn_events_close. */
struct gn_events_config {
    uv_loop_t *loop;
    struct gn_host *host;
    struct gn_traversal *traversal;
    const struct gn_crypto *crypto;
    struct gn_log_tail *log_tail;
    /* Returns the peers that are connected or in the routing table. The caller frees the array. */
    struct gn_api_peer *(*list_peers)(void *owner, size_t *len);
    /* Returns the peers in the routing table. The caller frees the array. */
    struct gn_peer_info *(*table_peers)(void *owner, size_t *len);
    /* The API operations that report the node's status and its transfers. Both must finish `call` before returning. */
    void (*node_info)(void *owner, struct gn_api_call *call);
    void (*transfers)(void *owner, struct gn_api_call *call);
    const char *(*reachability)(void *owner);
    void *owner;
};

/* Starts to collect statistics. Returns GN_E_NO_MEMORY or GN_E_SYSTEM on failure. */
GN_MUST_CHECK enum gn_err gn_events_new(struct gn_events **out, const struct gn_events_config *config);
/* Ends all subscriptions. The memory is freed later by the event loop. `e` may be NULL. */
void gn_events_close(struct gn_events *e);

/* Streams each event to the client of `call`, until the call is cancelled or `e` is closed. */
void gn_events_subscribe(struct gn_events *e, struct gn_api_call *call);
/* Finishes `call` with the samples of the last hour. If `e` is NULL, the history is empty. */
void gn_events_history(const struct gn_events *e, struct gn_api_call *call);
/* Returns how long `peer` has been in the routing table, accurate to 5 seconds. Returns 0 if `e` is NULL. */
gn_time_us gn_events_known_for(struct gn_events *e, const struct gn_id *peer, gn_time_us now);
/* Fills `out` with the durations of all lookups that queried a peer. The histogram points into `e`. */
void gn_events_lookup_times(const struct gn_events *e, struct gn_api_histogram *out);
/* Converts one step of a lookup to its API form. The caller sets the sequence number. */
struct gn_api_hop gn_events_hop_of(const struct gn_hop *h);

#endif
