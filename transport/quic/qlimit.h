/* transport/quic/qlimit.h - keeps a sender within a rate limit that the path has announced.
 *
 * A relay enforces its limit with a token bucket and drops the excess. The sender runs the same bucket with a small
 * margin, so that the relay never has to drop a packet.
 */
#ifndef GN_QUIC_QLIMIT_H
#define GN_QUIC_QLIMIT_H

#include <stdint.h>

#include "base/addr.h"
#include "base/time.h"

struct gn_qengine;

/* A token bucket that models a path's rate limit. A zeroed struct means that the path has no limit. */
struct gn_qlimit {
    uint64_t rate;        /* The permitted rate in bytes per second. */
    gn_time_us tolerance; /* The time that an empty bucket takes to fill. */
    gn_time_us full_at;   /* The time at which the bucket will be full again. */
};

/* Sets the limit to `rate` bytes per second after an initial `burst` of bytes, of which `spent` bytes are already
 * used. A rate of 0 removes the limit. */
void gn_qlimit_init(struct gn_qlimit *l, uint32_t rate, uint32_t burst, uint32_t spent, gn_time_us now);
/* Takes `bytes` from the bucket. If the bucket has fewer, the debt delays the next packet. */
void gn_qlimit_sent(struct gn_qlimit *l, uint64_t bytes, gn_time_us now);
/* Returns the earliest time at which more data may be sent, possibly in the past. */
gn_time_us gn_qlimit_send_at(const struct gn_qlimit *l);

/* Calls gn_qlimit_init on `out` if the relayed path to `remote` has announced a limit. */
typedef void (*gn_qlimit_lookup_fn)(void *owner, struct gn_qlimit *out, const struct gn_addr *remote, gn_time_us now);
/* Sets the function that the endpoint calls to learn the limits of relayed paths. NULL removes the function. */
void gn_qlimit_set_lookup(struct gn_qengine *q, gn_qlimit_lookup_fn lookup, void *owner);

#endif
