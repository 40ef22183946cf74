/* transport/seal/seal_clock.h - estimates the network time from the clocks of peers.
 *
 * Each address group has one vote, and so does the local clock if it is plausible. The time with the most votes wins
 * (Marzullo's algorithm). Without a quorum the local clock is used, and epoch records of any age are accepted,
 * because a wrong local clock would reject all of them. A node reports only its own clock to peers, never the
 * estimate.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_CLOCK_H
#define GN_TRANSPORT_SEAL_SEAL_CLOCK_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/time.h"
#include "transport/seal/seal.h"

#define GN_SEAL_CLOCK_VOICES 16U
#define GN_SEAL_CLOCK_VOICE_US GN_HOURS(3) /* A peer's report of the time is ignored after this long. */
#define GN_SEAL_CLOCK_QUORUM 3U /* Minimum number of peers in different subnets that must agree on the time. */
/* Minimum number of peers that must agree on the time if all of them have private addresses. */
#define GN_SEAL_CLOCK_QUORUM_PRIVATE 2U
/* Interval at which peers are asked for the time once enough of them have agreed on it. */
#define GN_SEAL_CLOCK_ASK_US GN_SECONDS(30)
#define GN_SEAL_CLOCK_SLACK_S INT64_C(30)           /* Assumed error of a correct clock, in seconds. */
#define GN_SEAL_CLOCK_AGREE_S INT64_C(60)           /* Two clocks agree if they differ by at most this many seconds. */
#define GN_SEAL_CLOCK_LATEST UINT64_C(253402300799) /* The latest accepted time, which is the end of the year 9999. */

struct gn_seal_voice {
    uint64_t group;
    /* Lower and upper bound of the peer's clock in seconds, relative to the local monotonic clock including time
     * spent suspended. */
    int64_t from, to;
    gn_time_us heard_at;
    /* True if the peer reported its time. False if the time was only inferred from the creation time of its
     * short-lived key. */
    bool exact;
    bool is_private;
};

struct gn_seal_clock {
    bool on;              /* If false, the local clock is always trusted. */
    bool has_network_key; /* Each IP address has a vote. */
    struct gn_seal_voice voices[GN_SEAL_CLOCK_VOICES];
    uint32_t len;
    /* Total time for which the machine was suspended. Monotonic time plus this value is called steady time. */
    gn_time_us slept;
    gn_time_us heard_at; /* Time at which a peer last reported its clock. */
    /* The most recent result of comparing the local clock with the peers' clocks that has already been applied. */
    struct gn_seal_time told;
    /* True if the result of comparing the local clock with the peers' clocks has changed and has not been applied
     * yet. */
    bool turned;
    /* The following fields cache the comparison of the local clock with the peers' clocks, and the inputs that it
     * was computed from. */
    bool judged;
    int64_t own; /* The local wall clock minus the monotonic clock (including time spent suspended), in seconds. */
    gn_time_us judged_at;
    gn_time_us jumped_at; /* When the local clock was last set by more than GN_SEAL_CLOCK_AGREE_S. */
    bool
        is_outdated; /* The local clock is wrong only by reports from before that jump. All clocks may have been set. */
    struct gn_seal_time verdict;
    /* The time on which the peers agree minus the monotonic clock (including time spent suspended), in seconds. It
     * is used if the local clock is wrong. */
    int64_t agreed;
};

/* Records the time `told` that a peer reported in a reply. */
void gn_seal_clock_hear(struct gn_seal_clock *c, const struct gn_addr *from, uint64_t told, gn_time_us now);
/* Estimates a peer's clock from `number`, the creation time of its short-lived key, and records the estimate. The
 * estimate is more precise if that key is the peer's current key. */
void gn_seal_clock_hear_epoch(struct gn_seal_clock *c, const struct gn_addr *from, uint64_t number, bool is_current,
                              gn_time_us now);
/* Returns true if the next query should request the time. */
bool gn_seal_clock_wants(const struct gn_seal_clock *c, gn_time_us now);
/* Compares the local clock with the times that peers have reported. The result is valid until the next call. */
const struct gn_seal_time *gn_seal_clock_judge(struct gn_seal_clock *c, gn_time_us now, gn_wall_s wall);
/* Returns the time on which the peers agree if the local clock is known to be wrong. Otherwise returns `wall`. */
gn_wall_s gn_seal_clock_wall(struct gn_seal_clock *c, gn_time_us now, gn_wall_s wall);
/* Returns true if a short-lived key with the creation time `number` could be in use now. If too few peers agree on
 * the time, every value is accepted. While their reports are outdated, the local clock counts too. */
bool gn_seal_clock_accepts(struct gn_seal_clock *c, uint64_t number, gn_time_us now, gn_wall_s wall);
/* Returns true if a key with the creation time `number` is too old to replace a key with the creation time `known`.
 * A `known` time far in the future is disregarded, because it came from a wrong clock. */
bool gn_seal_clock_is_older(struct gn_seal_clock *c, uint64_t number, uint64_t known, gn_time_us now, gn_wall_s wall);

#endif
