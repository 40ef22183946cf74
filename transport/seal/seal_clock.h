/* transport/seal/seal_clock.h - estimates the network time from the clocks of peers.
 *
 * Each address group has one vote, and so does the local clock if it is plausible. The time with the most votes wins
 * (Marzullo's algorithm). Without a quorum the local clock is used, and epoch records of any age are accepted,
 * because a wrong local clock would reject all of them. A node reports only its own clock to peers, never the
 * estimate.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_CLOCK_H
#define GN_TRANSPORT_SEAL_SEAL_CLOCK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/time.h"
#include "transport/seal/seal.h"

#define GN_SEAL_CLOCK_VOICES 16U
#define GN_SEAL_CLOCK_VOICE_US GN_HOURS(3)          /* A vote expires after this long. */
#define GN_SEAL_CLOCK_QUORUM 3U                     /* Peers in different address groups that must agree. */
#define GN_SEAL_CLOCK_QUORUM_PRIVATE 2U             /* The quorum if all peers have private addresses. */
#define GN_SEAL_CLOCK_ASK_US GN_SECONDS(30)         /* Interval between time requests once the time is known. */
#define GN_SEAL_CLOCK_SLACK_S INT64_C(30)           /* Assumed error of a correct clock, in seconds. */
#define GN_SEAL_CLOCK_AGREE_S INT64_C(60)           /* Two clocks agree if they differ by at most this many seconds. */
#define GN_SEAL_CLOCK_LATEST UINT64_C(253402300799) /* The latest accepted time, which is the end of the year 9999. */

struct gn_seal_voice {
    uint64_t group;
    int64_t from, to; /* Bounds of the peer's clock minus the local steady time, in seconds. */
    gn_time_us heard_at;
    bool exact; /* True if the peer reported its time, and false if only its epoch number is known. */
    bool is_private;
};

struct gn_seal_clock {
    bool on; /* If false, the local clock is always trusted. */
    struct gn_seal_voice voices[GN_SEAL_CLOCK_VOICES];
    uint32_t len;
    gn_time_us slept;         /* Time spent suspended. Steady time is monotonic time plus this value. */
    gn_time_us heard_at;      /* Time at which a peer last reported its clock. */
    struct gn_seal_time told; /* The last result that the seal has acted on. */
    bool turned;              /* True if the result has changed since the seal acted on it. */
    /* The cached result and the inputs for which it is valid. */
    bool judged;
    int64_t own; /* The local wall clock minus the steady time. */
    gn_time_us judged_at;
    struct gn_seal_time verdict;
    int64_t agreed; /* The network time minus the steady time, if the local clock is wrong. */
};

/* Records the time `told` that a peer reported in a reply. */
void gn_seal_clock_hear(struct gn_seal_clock *c, const struct gn_addr *from, uint64_t told, gn_time_us now);
/* Records the bounds on a peer's clock that follow from its epoch number. The bounds are tighter if the key is the
 * peer's current key. */
void gn_seal_clock_hear_epoch(struct gn_seal_clock *c, const struct gn_addr *from, uint64_t number, bool is_current,
                              gn_time_us now);
/* Returns true if the next query should request the time. */
bool gn_seal_clock_wants(const struct gn_seal_clock *c, gn_time_us now);
/* Compares the local clock with the votes. The result is valid until the next call. */
const struct gn_seal_time *gn_seal_clock_judge(struct gn_seal_clock *c, gn_time_us now, gn_wall_s wall);
/* Returns the network time if the local clock is known to be wrong, and otherwise `wall`. */
gn_wall_s gn_seal_clock_wall(struct gn_seal_clock *c, gn_time_us now, gn_wall_s wall);
/* Returns true if an epoch with this number could be in use now. Without a quorum, every number is accepted. */
bool gn_seal_clock_accepts(struct gn_seal_clock *c, uint64_t number, gn_time_us now, gn_wall_s wall);
/* Returns true if epoch `number` is too old to replace `known`. A `known` number far in the future is disregarded,
 * because it came from a wrong clock. */
bool gn_seal_clock_is_older(struct gn_seal_clock *c, uint64_t number, uint64_t known, gn_time_us now, gn_wall_s wall);

#endif
