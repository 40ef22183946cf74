/* transport/quic/qcid.h - authenticated connection ids, and Initial keys that depend on the network id.
 *
 * The first destination id of a connection has 10 random bytes and an 8-byte BLAKE2b MAC. The MAC key is derived
 * from net_id, so only members of the network can create such an id.
 *
 * An id that this node issues has 5 random bytes and a 3-byte MAC. That key is derived from the node's seed, so the
 * node recognizes its own ids even after a restart.
 */
#ifndef GN_QUIC_QCID_H
#define GN_QUIC_QCID_H

#include <stdint.h>

#include "base/rng.h"
#include "transport/quic/compat.h"

#define GN_QCID_INITIAL_LEN 18U
#define GN_QCID_OWN_LEN 8U

struct gn_qcid_keys {
    /* MAC key that all nodes of the network share, for the destination connection id in a client's first packet. */
    uint8_t initial[32];
    /* Key that all nodes of the network share. It is an extra input to the derivation of QUIC's Initial packet keys. */
    uint8_t mix[32];
    uint8_t own[32];   /* This node's MAC key for the connection ids that it issues. */
    uint8_t reset[32]; /* This node's key for stateless reset tokens (RFC 9000 section 10.3.2). */
};

void gn_qcid_init(struct gn_qcid_keys *k, const uint8_t seed[32], const uint8_t net_id[16]);
void gn_qcid_wipe(struct gn_qcid_keys *k);
void gn_qcid_make_initial(const struct gn_qcid_keys *k, ngtcp2_cid *out, struct gn_rng *rng);
bool gn_qcid_is_initial(const struct gn_qcid_keys *k, const uint8_t *cid, size_t len);
/* Creates the destination connection id for a client's first packet in a hidden network. The id is bound to the
 * listener's node id and to `hour`, so a replay to another node or at a later time gets no response. The listener
 * also accepts the previous and the next hour. */
void gn_qcid_make_hidden(const struct gn_qcid_keys *k, ngtcp2_cid *out, struct gn_rng *rng, const uint8_t listener[32],
                         uint64_t hour);
bool gn_qcid_is_hidden(const struct gn_qcid_keys *k, const uint8_t *cid, size_t len, const uint8_t listener[32],
                       uint64_t hour);
void gn_qcid_make_own(const struct gn_qcid_keys *k, ngtcp2_cid *out, struct gn_rng *rng);
bool gn_qcid_is_own(const struct gn_qcid_keys *k, const uint8_t *cid, size_t len);
/* Computes the id that replaces `cid` in the derivation of the Initial keys (RFC 9001 section 5.2). */
void gn_qcid_mix(const struct gn_qcid_keys *k, ngtcp2_cid *out, const ngtcp2_cid *cid);

#endif
