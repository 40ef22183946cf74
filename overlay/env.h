/* overlay/env.h - the services that the overlay uses during a step: memory, cryptography, random numbers and the
 * log.
 *
 * Every service returns immediately. There is deliberately no clock, socket or file here, so that a run can be
 * replayed. The driver (the code that calls the step function) fills in the structure and must keep it valid for as
 * long as the overlay exists.
 */
#ifndef GN_OVERLAY_ENV_H
#define GN_OVERLAY_ENV_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/id.h"
#include "base/log.h"
#include "base/rng.h"
#include "base/slice.h"

/* Cryptographic functions. A real node uses libsodium. A simulator may supply cheaper functions that still detect
 * tampering. */
struct gn_crypto {
    /* Writes the BLAKE2b-256 hash of the concatenated pieces to `out`. `key` may be NULL for an unkeyed hash. */
    void (*hash)(void *ctx, struct gn_id *out, const uint8_t key[32], const struct gn_slice *pieces, size_t pieces_len);
    /* Signs `message` with this node's Ed25519 key (RFC 8032). */
    void (*sign)(void *ctx, uint8_t sig[64], struct gn_slice message);
    /* Returns true if `sig` is a valid signature of `message` by the node `signer`. */
    bool (*verify)(void *ctx, const uint8_t sig[64], struct gn_slice message, const struct gn_id *signer);
    void *ctx;
};

struct gn_env {
    const struct gn_alloc *alloc;
    const struct gn_crypto *crypto;
    struct gn_rng *rng; /* A random number generator that no other node shares. */
    const struct gn_log *log;
};

#endif
