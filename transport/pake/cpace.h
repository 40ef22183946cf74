/* transport/pake/cpace.h - the password-authenticated key exchange CPace, with ristretto255 and SHA-512.
 *
 * This is the initiator-responder form of draft-irtf-cfrg-cpace. Both sides derive the same key only if they use the
 * same password, channel identifier and session id. A peer can test one password per exchange, and an eavesdropper can
 * test none. The functions do no I/O and are thread-safe.
 */
#ifndef GN_TRANSPORT_PAKE_CPACE_H
#define GN_TRANSPORT_PAKE_CPACE_H

#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_CPACE_SCALAR_BYTES 32U
#define GN_CPACE_SHARE_BYTES 32U
#define GN_CPACE_KEY_BYTES 64U

/* The inputs of one exchange. The draft's names are in parentheses. */
struct gn_cpace_input {
    struct gn_slice password;       /* (PRS) */
    struct gn_slice channel;        /* The channel identifier, which names both parties (CI). */
    struct gn_slice session;        /* The session id (sid). */
    struct gn_slice initiator_data; /* Associated data of the initiator (ADa). */
    struct gn_slice responder_data; /* Associated data of the responder (ADb). */
    bool is_initiator;
};

struct gn_cpace {
    uint8_t scalar[GN_CPACE_SCALAR_BYTES]; /* The secret scalar. */
    uint8_t share[GN_CPACE_SHARE_BYTES];   /* The public share to send to the peer. */
};

/* Computes this side's share. `random` must be secret, uniformly random and used only once. Returns GN_E_CRYPTO if the
 * share would be the identity element, which has a negligible probability. */
GN_MUST_CHECK enum gn_err gn_cpace_start(struct gn_cpace *out, const struct gn_cpace_input *in,
                                         const uint8_t random[GN_CPACE_SCALAR_BYTES]);
/* Derives the intermediate session key (ISK) from the peer's share, and erases the scalar. Returns GN_E_AUTH if the
 * share is not a valid point, or is the identity element. The caller must still confirm that the peer has the key. */
GN_MUST_CHECK enum gn_err gn_cpace_finish(struct gn_cpace *c, uint8_t key[GN_CPACE_KEY_BYTES],
                                          const struct gn_cpace_input *in,
                                          const uint8_t peer_share[GN_CPACE_SHARE_BYTES]);

#endif
