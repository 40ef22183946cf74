/* transport/seal/seal_context.h - the state that the initiator and the responder share. */
#ifndef GN_TRANSPORT_SEAL_SEAL_CONTEXT_H
#define GN_TRANSPORT_SEAL_SEAL_CONTEXT_H

#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/log.h"
#include "base/rng.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/seal/seal.h"
#include "transport/seal/seal_clock.h"
#include "transport/seal/seal_epoch.h"
#include "transport/seal/seal_hidden.h"
#include "transport/seal/seal_keys.h"

struct gn_seal_context {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_rng rng;
    struct gn_seal_net net;
    struct gn_seal_epochs epochs;
    struct gn_seal_clock clock;
    struct gn_seal_hidden hidden;
    bool has_network_key;
    gn_time_us now; /* The monotonic time that the caller passed to the function that is running. */
    gn_wall_s wall; /* The machine's wall clock at the monotonic time wall_at. */
    gn_time_us wall_at;
    struct gn_seal_counters counters;
    uint8_t hash_key[16];                  /* Hash key for tables whose keys come from untrusted peers. */
    uint8_t scratch[GN_SEAL_DATAGRAM_MAX]; /* Holds the received plaintext or the outgoing packet. */
};

/* Returns the current wall clock, extrapolated from the last value that the caller supplied. */
static inline gn_wall_s gn_seal_context_wall(const struct gn_seal_context *c)
{
    return c->wall + gn_time_sub(c->now, c->wall_at) / GN_SECONDS(1);
}

/* A received datagram with its source and arrival time. */
struct gn_seal_arrival {
    const struct gn_addr *from;
    struct gn_slice bytes;
    gn_time_us now;
    gn_wall_s wall;
};

#endif
