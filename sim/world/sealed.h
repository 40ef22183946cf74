/* sim/world/sealed.h - the fidelity `sealed`: every datagram is made and opened by transport/seal, with real keys.
 *
 * Life: gn_sealed_new .. gn_sealed_free, part of a world; for the world's own files. Threads, Purity: as world.h. The
 * program calls sodium_init before; without it the same bytes come from slower code.
 *
 * Keys follow from the seed: an identity from the place's draws, a seal's from the random stream of its node. A seal
 * lives as long as its node, so that one that comes back has other epoch keys. Queries on streams stay modelled.
 */
#ifndef GN_SIM_WORLD_SEALED_H
#define GN_SIM_WORLD_SEALED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"
#include "sim/world/world_state.h"

GN_MUST_CHECK enum gn_err gn_sealed_new(struct gn_sealed **out, const struct gn_shard *l);
/* Wipes all keys. NULL is fine. */
void gn_sealed_free(struct gn_shard *l);
/* The key pair that follows from `seed`, from now on the one of this place. */
void gn_sealed_identity(struct gn_shard *l, const struct gn_world_node *n, struct gn_id *id, const uint8_t seed[32]);
/* Fills crypto with that of the place, which is real. */
void gn_sealed_crypto(const struct gn_world *w, const struct gn_world_node *n, struct gn_crypto *crypto);
/* A node begins: its seal has a new epoch key, which its contact tells. NO_MEMORY: it has not
 * begun.
 */
GN_MUST_CHECK enum gn_err gn_sealed_begin(struct gn_shard *l, struct gn_world_node *n);
void gn_sealed_end(struct gn_shard *l, const struct gn_world_node *n);

/* A query of the overlay by datagram. One that the seal does not take (1,024 are in flight) is lost, and counted. */
void gn_sealed_query(struct gn_shard *l, struct gn_world_node *from, const struct gn_effect *fx);
/* The answer to query `number`, whose entry is *a. One whose epoch key is gone is lost, and counted. */
void gn_sealed_reply(struct gn_shard *l, struct gn_world_node *from, uint64_t number, const struct gn_world_query *a,
                     struct gn_slice body);
/* A datagram has arrived. False: the seal dropped it. `damaged` is what the world knows and the node does not: such a
 * one must not be opened, and is counted as forged when it is. */
bool gn_sealed_receive(struct gn_shard *l, struct gn_world_node *to, const struct gn_packet *p, uint32_t from,
                       bool damaged);

/* By the node's own clock. */
gn_time_us gn_sealed_deadline(const struct gn_shard *l, const struct gn_world_node *n);
/* Keys turn over when it is time. True: the overlay must hear of its new contact. */
bool gn_sealed_timer(struct gn_shard *l, struct gn_world_node *n);
/* A new client key, as after a suspend. */
void gn_sealed_network_changed(struct gn_shard *l, const struct gn_world_node *n);
/* Adds the counters of the seals that live. */
void gn_sealed_totals(const struct gn_world *w, struct gn_world_totals *out);

#endif
