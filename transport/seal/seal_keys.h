/* transport/seal/seal_keys.h - the key schedule, the AEAD and the network tag of sealed datagrams.
 *
 * The primitives are X25519, BLAKE2b and XChaCha20-Poly1305. The owner of a secret must wipe it.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_KEYS_H
#define GN_TRANSPORT_SEAL_SEAL_KEYS_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/rng.h"
#include "base/slice.h"

struct gn_seal_keypair {
    uint8_t pk[32];
    uint8_t sk[32];
};

/* The encryption keys for queries and replies, derived from a client's ephemeral key and a responder's short-lived
 * key. */
struct gn_seal_keys {
    uint8_t q[32]; /* The key for queries. */
    uint8_t r[32]; /* The key for replies. */
};

/* The network id, and the key derived from it for the tags that prove network membership. */
struct gn_seal_net {
    uint8_t id[16];
    uint8_t tag_key[16];
};

void gn_seal_keys_net(struct gn_seal_net *net, const uint8_t net_id[16]);
/* Generates an X25519 key pair from 32 bytes of `rng`. The next 32 bytes replace the generator's seed, so that the
 * key cannot be derived again after it has been erased. */
void gn_seal_keys_pair(struct gn_seal_keypair *pair, struct gn_rng *rng);
/* Computes the tag by which queries refer to the short-lived public key `epk`. The tag is the first 4 bytes of
 * BLAKE2b-128(epk). */
void gn_seal_keys_dst_tag(uint8_t tag[4], const uint8_t epk[32]);
/* These functions derive the keys on the client's and the responder's side. For a low-order point they wipe `keys`
 * and return GN_E_AUTH. */
GN_MUST_CHECK enum gn_err gn_seal_keys_client(struct gn_seal_keys *keys, const struct gn_seal_keypair *client,
                                              const uint8_t epk[32], const struct gn_seal_net *net,
                                              const struct gn_id *responder);
GN_MUST_CHECK enum gn_err gn_seal_keys_server(struct gn_seal_keys *keys, const struct gn_seal_keypair *epoch,
                                              const uint8_t client_pk[32], const struct gn_seal_net *net,
                                              const struct gn_id *responder);
/* Computes the network tag, a SipHash-2-4 of the query's first 70 bytes that only members can create. */
void gn_seal_keys_net_tag(uint8_t tag[8], const struct gn_seal_net *net, const uint8_t *query);

/* Encrypts a QUERY or REPLY in place and appends the tag. The header, nonce and plaintext must already be written.
 * Returns the packet's length. */
size_t gn_seal_keys_close(uint8_t *packet, size_t text_len, const uint8_t key[32]);
/* Decrypts a QUERY or REPLY that gn_seal_wire_type has accepted. Returns GN_E_AUTH if authentication fails. */
GN_MUST_CHECK enum gn_err gn_seal_keys_open(uint8_t *plain, size_t *plain_len, struct gn_slice packet,
                                            const uint8_t key[32]);

#endif
