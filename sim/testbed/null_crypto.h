/* sim/testbed/null_crypto.h - a fast stand-in for hashes and signatures that still detects tampering.
 *
 * Hashes and signatures are keyed with a secret that simulated nodes never see. A node that alters a record or
 * forges a signature is therefore detected, as it would be with Ed25519. This provides no security outside the
 * simulator.
 */
#ifndef GN_SIM_TESTBED_NULL_CRYPTO_H
#define GN_SIM_TESTBED_NULL_CRYPTO_H

#include <stdint.h>

#include "overlay/env.h"

struct gn_null_signer {
    uint64_t key;           /* The secret key of the simulated testbed. */
    const struct gn_id *id; /* Id of the signing node. The caller owns the id. */
};

/* Fills `out` with the stand-in functions. `signer` must outlive `out`. */
void gn_null_crypto_init(struct gn_crypto *out, struct gn_null_signer *signer);
/* Returns a keyed 64-bit hash of the pieces and their lengths. */
uint64_t gn_null_crypto_tag(uint64_t key, const struct gn_slice *pieces, size_t pieces_len);

#endif
