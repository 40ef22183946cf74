/* node/observe/crawl.h - plans the DHT operations that list every server of a network. It performs no I/O.
 *
 * A crawl covers the id space with ordinary lookups. A lookup finds every node that shares a longer prefix with its
 * target than its farthest result does. The rest of the lookup's region is split into smaller regions, which get
 * lookups of their own. Finally, each node that was listed but never replied is pinged, in case packets were lost.
 *
 * The crawl learns only of contacts that the overlay has already queried, so the overlay's rules for addresses apply.
 * It does not ping a private address that a public peer has listed, or a loopback address from another machine.
 * It stores at most `max_nodes` reachable and `max_nodes` unreachable nodes, so invented contacts cannot displace
 * real nodes. Exceeding either limit makes the result partial. The number of lookups is limited in proportion to
 * `max_nodes`.
 */
#ifndef GN_NODE_OBSERVE_CRAWL_H
#define GN_NODE_OBSERVE_CRAWL_H

#include "overlay/io.h"
#include "rpc/api/crawl.h"

struct gn_crawl;

/* One operation of a crawl. The caller runs `command`, and stores the task until the operation has finished. */
struct gn_crawl_task {
    struct gn_command command;
    unsigned depth;    /* For a lookup, the number of leading bits of the target that define its region. */
    unsigned failures; /* For a lookup, the number of earlier attempts that got no reply. */
};

/* Creates a crawl. `alloc` must outlive it. `seed` must be secret, so that peers cannot predict the targets. `self` is
 * this node's contact, or NULL if this node is not a DHT server. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_crawl_new(struct gn_crawl **out, const struct gn_alloc *alloc, const uint8_t seed[32],
                                       const struct gn_contact *self, uint32_t max_nodes);
/* Frees the crawl, which may be NULL. */
void gn_crawl_free(struct gn_crawl *c);

/* Adds a contact from the routing table. The contact is pinged unless it replies to a lookup. Lookups alone would miss
 * a live peer that they skip because of recent timeouts. */
void gn_crawl_add(struct gn_crawl *c, const struct gn_contact *contact);
/* Fills `task` with the next operation. Returns false if no operation can start now. */
bool gn_crawl_next(struct gn_crawl *c, struct gn_crawl_task *task);
/* Processes an event of a task. Every task must end with GN_OPEV_DONE. After GN_E_FULL, the task is repeated. */
void gn_crawl_event(struct gn_crawl *c, const struct gn_crawl_task *task, const struct gn_op_event *event);
/* Returns true if the crawl has no work left, has reached a limit, or has run out of memory. */
bool gn_crawl_is_finished(const struct gn_crawl *c);
struct gn_api_crawl_progress gn_crawl_progress(const struct gn_crawl *c);
/* Fills every field of `out` except `took_us`. An unfinished crawl is reported as timed out. The caller frees
 * out->nodes with gn_alloc_free. Returns GN_E_NO_MEMORY if memory ran out now or during the crawl. */
GN_MUST_CHECK enum gn_err gn_crawl_result(const struct gn_crawl *c, struct gn_api_crawled *out);

#endif
