/* sim/adversary/adversary.h - hostile nodes: they speak the real codec, know all nodes, and work together.
 *
 * Life: gn_adversary_new .. gn_adversary_free; borrows world and oracle. Threads: one owner. Purity: pure; everything
 * follows from the seed.
 *
 * A hostile node introduces itself to the honest nodes next to it, and to some far away, again and again, so that it
 * gets into their tables like any other node; it answers every ping. What else it does is its kind. All of them take
 * whatever they are asked to store, say OK, and keep nothing; all deny every value.
 */
#ifndef GN_SIM_ADVERSARY_ADVERSARY_H
#define GN_SIM_ADVERSARY_ADVERSARY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "sim/world/oracle.h"
#include "sim/world/world.h"

enum gn_adversary_kind {
    GN_ADVERSARY_DROPPER, /* names the nodes that are really nearest */
    GN_ADVERSARY_ECLIPSE, /* names only its own kind, the nearest first */
    GN_ADVERSARY_POISON,  /* names nodes that do not exist, or live elsewhere, all nearer than any other */
    GN_ADVERSARY_REPLAY,  /* a dropper that sends what it was asked again to others, as it came */
    GN_ADVERSARY_FLOOD,   /* a dropper that asks the four honest nodes next to it 200 times a second */
    GN_ADVERSARY_KINDS,
};

struct gn_adversary;

struct gn_adversary_totals {
    uint64_t asked;     /* queries that reached hostile nodes */
    uint64_t swallowed; /* writes among them */
    uint64_t denied;    /* reads among them */
    uint64_t replayed, flooded;
    uint64_t answered; /* replies to what they sent */
};

/* `oracle` knows the honest nodes that are up, by place. */
GN_MUST_CHECK enum gn_err gn_adversary_new(struct gn_adversary **out, const struct gn_alloc *alloc,
                                           struct gn_world *world, const struct gn_oracle *oracle, uint64_t seed);
void gn_adversary_free(struct gn_adversary *a);
/* For the world's hooks: `hostile`, with the adversary as its hostile_ctx. */
void gn_adversary_step(void *ctx, uint32_t place, const struct gn_input *in);

/* A hostile node begins at an empty place. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_adversary_add(struct gn_adversary *a, uint32_t place, enum gn_adversary_kind kind,
                                           const struct gn_id *id);
/* An id that shares `bits` leading bits (at least) with the key and is random behind; `number` makes it another one. */
void gn_adversary_id(struct gn_id *out, const struct gn_id *key, unsigned bits, uint64_t seed, uint64_t number);
bool gn_adversary_has(const struct gn_adversary *a, const struct gn_id *id);
uint32_t gn_adversary_len(const struct gn_adversary *a);
const struct gn_adversary_totals *gn_adversary_totals(const struct gn_adversary *a);
/* A short name ("eclipse") and back; false: there is no such kind. */
const char *gn_adversary_name(enum gn_adversary_kind kind);
bool gn_adversary_find(enum gn_adversary_kind *out, const char *name);

#endif
