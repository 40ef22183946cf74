/* sim/adversary/adversary.h - simulated hostile nodes, which use the real message format, know all nodes and
 * collude.
 *
 * A hostile node repeatedly contacts nearby and random honest nodes to get into their routing tables, and it
 * responds to every ping. It acknowledges every write without storing it, and answers every read with "not found".
 * Its kind determines the rest of its behaviour.
 */
#ifndef GN_SIM_ADVERSARY_ADVERSARY_H
#define GN_SIM_ADVERSARY_ADVERSARY_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "sim/testbed/oracle.h"
#include "sim/testbed/testbed.h"

enum gn_adversary_kind {
    GN_ADVERSARY_DROPPER, /* Replies with the nodes that really are closest to the target, but stores nothing. */
    GN_ADVERSARY_ECLIPSE, /* Lists only other hostile nodes in its replies. */
    GN_ADVERSARY_POISON,  /* Returns fake contacts that are closer to the target than any real node. */
    /* Acts like GN_ADVERSARY_DROPPER, and also resends the writes that it receives to other nodes. */
    GN_ADVERSARY_REPLAY,
    /* Acts like GN_ADVERSARY_DROPPER, and also sends 200 queries per second to its four closest honest nodes. */
    GN_ADVERSARY_FLOOD,
    GN_ADVERSARY_KINDS,
};

struct gn_adversary;

struct gn_adversary_totals {
    uint64_t asked;     /* Queries that hostile nodes received. */
    uint64_t swallowed; /* Writes that hostile nodes discarded. */
    uint64_t denied;    /* Reads that hostile nodes answered with "not found". */
    uint64_t replayed, flooded;
    uint64_t answered; /* Responses that hostile nodes received to their own queries. */
};

/* Creates an adversary without any hostile nodes. Borrows `testbed` and `oracle`, which lists the honest nodes. */
GN_MUST_CHECK enum gn_err gn_adversary_new(struct gn_adversary **out, const struct gn_alloc *alloc,
                                           struct gn_testbed *testbed, const struct gn_oracle *oracle, uint64_t seed);
void gn_adversary_free(struct gn_adversary *a);
/* Implements the testbed's `hostile` hook. `ctx` is the struct gn_adversary. */
void gn_adversary_step(void *ctx, uint32_t place, const struct gn_input *in);

/* Starts a hostile node at the node index `place`, which must be unoccupied. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_adversary_add(struct gn_adversary *a, uint32_t place, enum gn_adversary_kind kind,
                                           const struct gn_id *id);
/* Generates an id whose first `bits` bits match `key` and whose other bits are random. Each `number` gives a
 * different id. */
void gn_adversary_id(struct gn_id *out, const struct gn_id *key, unsigned bits, uint64_t seed, uint64_t number);
bool gn_adversary_has(const struct gn_adversary *a, const struct gn_id *id);
uint32_t gn_adversary_len(const struct gn_adversary *a);
const struct gn_adversary_totals *gn_adversary_totals(const struct gn_adversary *a);
/* These functions convert between a kind and its name, such as "eclipse". gn_adversary_find returns false for an
 * unknown name. */
const char *gn_adversary_name(enum gn_adversary_kind kind);
bool gn_adversary_find(enum gn_adversary_kind *out, const char *name);

#endif
