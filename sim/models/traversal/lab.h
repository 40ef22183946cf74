/* sim/models/traversal/lab.h - simulates NAT traversal with the daemon's own traversal engine and QUIC code.
 *
 * The delay of a packet is the sum of the two nodes' access delays. The DHT is replaced by a list of records that
 * responds after one round trip (sim/testbed simulates the real DHT). The results depend only on the random seed.
 * GnuTLS uses real random numbers and the real clock, but neither affects a metric.
 */
#ifndef GN_SIM_MODELS_TRAVERSAL_LAB_H
#define GN_SIM_MODELS_TRAVERSAL_LAB_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "sim/models/traversal/routers.h"
#include "transport/traversal/engine.h"

struct gn_lab;

struct gn_lab_config {
    const struct gn_alloc *alloc;
    uint64_t seed;
    uint32_t nodes;       /* Maximum number of nodes, up to 65,536. */
    uint64_t relay_rate;  /* Bandwidth limit of each relay in bytes per second, or 0 for no limit. */
    uint64_t fetch_max;   /* A node sends at most this many bytes for one fetch. 0 means no limit. */
    gn_time_us line_most; /* Each node's one-way access delay is 1 ms plus a random time below this value. */
    /* Receives a recording of the NAT traversal of the node with number `recorded`. Nothing is recorded if sink.put
     * is NULL. */
    struct gn_traversal_sink sink;
    uint32_t recorded;
};

/* The progress and result of a fetch. */
struct gn_lab_fetch {
    /* Times at which the fetch was requested, received its first byte, received its first byte over a direct path,
     * and completed. Each is 0 until then. */
    gn_time_us asked_at, first_at, direct_at, done_at;
    uint64_t got;
    bool is_direct; /* True if the latest data arrived over a direct path. */
    bool failed;
};

GN_MUST_CHECK enum gn_err gn_lab_new(struct gn_lab **out, const struct gn_lab_config *config);
void gn_lab_free(struct gn_lab *l); /* Frees the simulation. `l` may be NULL. */

/* Starts a node behind a NAT of this kind, and stores its number in *number. Nodes are numbered from 0. */
GN_MUST_CHECK enum gn_err gn_lab_start(struct gn_lab *l, uint32_t *number, const struct gn_sim_router *kind);
/* Crashes a node without notifying its peers. */
void gn_lab_stop(struct gn_lab *l, uint32_t number);
/* Moves a node to a new address behind a NAT of the same kind, as when switching from Wi-Fi to a mobile network. */
void gn_lab_roam(struct gn_lab *l, uint32_t number);
/* Makes node `number` fetch `bytes` bytes from node `from`. *fetch is updated as the simulation runs, and must
 * remain valid until gn_lab_free. */
GN_MUST_CHECK enum gn_err gn_lab_fetch(struct gn_lab *l, struct gn_lab_fetch *fetch, uint32_t number, uint32_t from,
                                       uint64_t bytes);
/* Processes all events up to the virtual time `until`. */
GN_MUST_CHECK enum gn_err gn_lab_run(struct gn_lab *l, gn_time_us until);
gn_time_us gn_lab_now(const struct gn_lab *l);
/* Returns the number of events processed, and stores their trace hash in *hash. */
uint64_t gn_lab_events(const struct gn_lab *l, uint64_t *hash);
void gn_lab_status(const struct gn_lab *l, uint32_t number, struct gn_traversal_status *out);
/* Returns the connection manager of a running node, with which a test can break the protocols. */
struct gn_links *gn_lab_links(const struct gn_lab *l, uint32_t number);

#endif
