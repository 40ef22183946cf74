/* sim/testbed/streams.h - the fidelity level `quic`, in which stream queries are sent as real QUIC packets.
 *
 * This header is private to sim/testbed/. The connections and streams use the daemon's own code (transport/link),
 * driven by virtual time. GnuTLS uses real random numbers and the real clock, but neither affects a metric or the
 * trace hash (docs/design/simulator.md).
 */
#ifndef GN_SIM_TESTBED_STREAMS_H
#define GN_SIM_TESTBED_STREAMS_H

#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "sim/testbed/testbed_state.h"

GN_MUST_CHECK enum gn_err gn_streams_new(struct gn_streams **out, struct gn_shard *l);
/* Frees the QUIC state of all nodes. Does nothing if the testbed has none. */
void gn_streams_free(struct gn_shard *l);
/* Creates the QUIC endpoint of a starting node, with a key derived from `seed`. After GN_E_NO_MEMORY or GN_E_CRYPTO
 * the node has not started. */
GN_MUST_CHECK enum gn_err gn_streams_begin(struct gn_shard *l, struct gn_testbed_node *n, const uint8_t seed[32],
                                           const uint8_t net_id[16]);
/* Frees a node's QUIC endpoint without notifying its peers. */
void gn_streams_end(struct gn_shard *l, const struct gn_testbed_node *n);
/* Closes each of the node's connections cleanly before a shutdown. */
void gn_streams_leave(struct gn_shard *l, struct gn_testbed_node *n);

/* Copies a query and sends it over a stream. A failure is reported to the overlay after the current step. */
void gn_streams_query(struct gn_shard *l, const struct gn_testbed_node *from, const struct gn_effect *fx);
/* Sends the response to the query `a` on the query's stream. */
void gn_streams_answer(struct gn_shard *l, const struct gn_testbed_node *from, struct gn_testbed_query *a,
                       struct gn_slice body);
/* Passes a received packet, which may be corrupted, to the node's QUIC endpoint. Returns false if the packet is not
 * recognized as QUIC. */
bool gn_streams_receive(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_packet *p);
/* Delivers pending QUIC events and sends pending packets. Called after each step of a node. */
void gn_streams_pump(struct gn_shard *l, struct gn_testbed_node *n);

/* Returns the next deadline of the node's QUIC endpoint, by the node's own clock. */
gn_time_us gn_streams_deadline(const struct gn_shard *l, const struct gn_testbed_node *n);
void gn_streams_timer(struct gn_shard *l, struct gn_testbed_node *n);
/* Adds the QUIC counters of all running nodes to `out`. */
void gn_streams_totals(const struct gn_testbed *w, struct gn_testbed_totals *out);

#endif
