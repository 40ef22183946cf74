/* sim/world/streams.h - the fidelity `quic`: queries on streams travel in real QUIC packets through the same links.
 *
 * Life: gn_streams_new .. gn_streams_free, part of a sealed world; for the world's own files. Threads: as world.h.
 * Purity: pure, but for GnuTLS: its randoms and its clock are in no figure and in no hash
 * (docs/design/simulator.md).
 *
 * Connections, streams and queries are the daemon's own (transport/link), driven by virtual time instead of a loop.
 */
#ifndef GN_SIM_WORLD_STREAMS_H
#define GN_SIM_WORLD_STREAMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "sim/world/world_state.h"

GN_MUST_CHECK enum gn_err gn_streams_new(struct gn_streams **out, struct gn_shard *l);
/* NULL is fine. */
void gn_streams_free(struct gn_shard *l);
/* A node begins; its key follows from the seed. NO_MEMORY, CRYPTO: it has not begun. */
GN_MUST_CHECK enum gn_err gn_streams_begin(struct gn_shard *l, struct gn_world_node *n, const uint8_t seed[32],
                                           const uint8_t net_id[16]);
/* It crashes: no other node is told. */
void gn_streams_end(struct gn_shard *l, const struct gn_world_node *n);
/* It will end, and says goodbye on each connection. */
void gn_streams_leave(struct gn_shard *l, struct gn_world_node *n);

/* A query of the overlay by stream. Copies all of it; a failure is told to the overlay after the step that runs. */
void gn_streams_query(struct gn_shard *l, const struct gn_world_node *from, const struct gn_effect *fx);
/* The answer to the query of this entry. */
void gn_streams_answer(struct gn_shard *l, const struct gn_world_node *from, struct gn_world_query *a,
                       struct gn_slice body);
/* A packet has arrived, whole or damaged. False: it is not taken for QUIC. */
bool gn_streams_receive(struct gn_shard *l, struct gn_world_node *to, const struct gn_packet *p);
/* After each step of a node: what waits is told and sent. */
void gn_streams_pump(struct gn_shard *l, struct gn_world_node *n);

/* By the node's own clock. */
gn_time_us gn_streams_deadline(const struct gn_shard *l, const struct gn_world_node *n);
void gn_streams_timer(struct gn_shard *l, struct gn_world_node *n);
/* Adds the figures of the nodes that are up. */
void gn_streams_totals(const struct gn_world *w, struct gn_world_totals *out);

#endif
