/* sim/testbed/sealed.h - the fidelity level `sealed`, in which transport/seal encrypts every datagram with real keys.
 *
 * This header is private to sim/testbed/. The program should call sodium_init first, which selects faster code with
 * the same results.
 *
 * All keys are derived from the random seed. A node that restarts gets new epoch keys. Queries on streams are still
 * only modelled at this level.
 */
#ifndef GN_SIM_TESTBED_SEALED_H
#define GN_SIM_TESTBED_SEALED_H

#include <stdint.h>

#include "base/err.h"
#include "base/time.h"
#include "sim/testbed/testbed_state.h"

GN_MUST_CHECK enum gn_err gn_sealed_new(struct gn_sealed **out, const struct gn_shard *l);
/* Wipes all keys and frees the datagram encryption state. Does nothing if the simulation does not use real
 * encryption. */
void gn_sealed_free(struct gn_shard *l);
/* Derives the node's key pair from `seed`, and writes the resulting id to `id`. */
void gn_sealed_identity(struct gn_shard *l, const struct gn_testbed_node *n, struct gn_id *id, const uint8_t seed[32]);
/* Fills `crypto` with the real hash and signature functions for this node. */
void gn_sealed_crypto(const struct gn_testbed *w, const struct gn_testbed_node *n, struct gn_crypto *crypto);
/* Creates the datagram encryption state of a starting node, and puts its new encryption key into the node's contact.
 * After GN_E_NO_MEMORY the node has not started. */
GN_MUST_CHECK enum gn_err gn_sealed_begin(struct gn_shard *l, struct gn_testbed_node *n);
void gn_sealed_end(struct gn_shard *l, const struct gn_testbed_node *n);

/* Encrypts and sends a query. If the encryption layer rejects the query, for example because 1,024 queries are in
 * flight, the query is counted and its error is returned. */
enum gn_err gn_sealed_query(struct gn_shard *l, struct gn_testbed_node *from, const struct gn_effect *fx);
/* Encrypts and sends the response to query `number`, which is described by `a`. If the node's rotating encryption
 * key has expired, the response is dropped and counted. */
void gn_sealed_reply(struct gn_shard *l, struct gn_testbed_node *from, uint64_t number,
                     const struct gn_testbed_query *a, struct gn_slice body);
/* Decrypts and handles a received datagram. Returns false if the encryption layer dropped it. `damaged` says that
 * the simulator corrupted the datagram. If such a datagram is accepted anyway, it is counted as forged. */
bool gn_sealed_receive(struct gn_shard *l, struct gn_testbed_node *to, const struct gn_packet *p, uint32_t from,
                       bool damaged);

/* Returns the next deadline of the node's encryption layer and streams, by the node's own clock. */
gn_time_us gn_sealed_deadline(const struct gn_shard *l, const struct gn_testbed_node *n);
/* Runs the timers of the node's encryption layer and rotates its keys when due. Returns true if the node's contact
 * changed and the overlay must be notified. */
bool gn_sealed_timer(struct gn_shard *l, struct gn_testbed_node *n);
/* Gives the node a new ephemeral key for its queries, as happens after a suspend. */
void gn_sealed_network_changed(struct gn_shard *l, const struct gn_testbed_node *n);
/* Adds the datagram encryption counters of all running nodes to `out`. */
void gn_sealed_totals(const struct gn_testbed *w, struct gn_testbed_totals *out);

#endif
