/* sim/models/traversal/lab.h - nodes behind routers of all kinds reach each other, under virtual time: the engine and
 * the QUIC connections are those of the daemon (transport/traversal, transport/link).
 *
 * Life: gn_lab_new .. gn_lab_free. Threads: one owner. Purity: pure, but for GnuTLS: its randoms and its clock are in
 * no figure. Everything else follows from the seed.
 *
 * Packets take half of what the two nodes' lines take together. The DHT is a list of records that answers after a round
 * trip; how it does that is another simulator's business (sim/world).
 */
#ifndef GN_SIM_MODELS_TRAVERSAL_LAB_H
#define GN_SIM_MODELS_TRAVERSAL_LAB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "sim/models/traversal/sim_nat.h"
#include "transport/traversal/engine.h"

struct gn_lab;

struct gn_lab_config {
    const struct gn_alloc *alloc;
    uint64_t seed;
    uint32_t nodes;                /* at most 65,536 */
    uint64_t relay_rate;           /* of each relay: bytes per second; 0: no limit */
    gn_time_us line_most;          /* of each node's line, one way; at least 1 ms */
    struct gn_traversal_sink sink; /* what is recorded of node `recorded`; put NULL: nothing */
    uint32_t recorded;
};

/* What became of a fetch. */
struct gn_lab_fetch {
    gn_time_us asked_at, first_at, direct_at, done_at; /* 0: not yet */
    uint64_t got;
    bool is_direct; /* the latest bytes were */
    bool failed;
};

GN_MUST_CHECK enum gn_err gn_lab_new(struct gn_lab **out, const struct gn_lab_config *config);
void gn_lab_free(struct gn_lab *l); /* NULL is fine */

/* A node begins behind such a router. Its number counts from 0. */
GN_MUST_CHECK enum gn_err gn_lab_start(struct gn_lab *l, uint32_t *number, const struct gn_sim_nat_kind *kind);
/* It crashes: no other node is told. */
void gn_lab_stop(struct gn_lab *l, uint32_t number);
/* It goes over to another network, behind a router of the same kind: as from Wi-Fi to a telephone's. */
void gn_lab_roam(struct gn_lab *l, uint32_t number);
/* `number` wants so many bytes of `from`, which knows nothing of it. *fetch is filled as time goes on: caller's memory
 * until the lab ends. */
GN_MUST_CHECK enum gn_err gn_lab_fetch(struct gn_lab *l, struct gn_lab_fetch *fetch, uint32_t number, uint32_t from,
                                       uint64_t bytes);
/* Until then. */
GN_MUST_CHECK enum gn_err gn_lab_run(struct gn_lab *l, gn_time_us until);
gn_time_us gn_lab_now(const struct gn_lab *l);
/* How many things have happened, and a hash of what and when. */
uint64_t gn_lab_events(const struct gn_lab *l, uint64_t *hash);
void gn_lab_status(const struct gn_lab *l, uint32_t number, struct gn_traversal_status *out);

#endif
