/* node/spaces/members/clocks.h - compares the local wall clock with the clocks of a space's members.
 *
 * Only these functions change the two value types below, which start zeroed.
 */
#ifndef GN_NODE_SPACES_MEMBERS_CLOCKS_H
#define GN_NODE_SPACES_MEMBERS_CLOCKS_H

#include "overlay/spaces/session.h"
#include "overlay/spaces/writers.h"

struct gn_host;

struct gn_member_clock {
    bool is_known;
    int64_t booted_ms;   /* The member's wall clock minus this machine's uptime, as in gn_os_clock_booted_ms. */
    struct gn_id signer; /* The writer that signed the time. A time that agrees needs no signature. */
};

/* The votes on whether the local clock is wrong. */
struct gn_clocks_tally {
    size_t agreeing, slow, fast;
    int64_t slow_ms, fast_ms; /* The offsets of the last slow clock and the last fast clock. */
};

/* Records the time from a HELLO or CLOCK event. Returns false if that time is not accepted. */
bool gn_clocks_record(struct gn_member_clock *clock, const struct gn_kv_event *event);
/* Adds a member's vote. A clock that agrees always counts. A clock that disagrees counts only for a reachable writer,
 * so that a read-only or offline member cannot block local writes. */
void gn_clocks_count(struct gn_clocks_tally *tally, const struct gn_member_clock *clock, bool is_reachable,
                     const struct gn_kv_writers *writers);
/* Returns the offset in milliseconds of a majority of slow (negative) or fast (positive) clocks, or else 0. */
int64_t gn_clocks_majority_offset(const struct gn_clocks_tally *tally, struct gn_host *host);
/* Returns 1 if the clock is more than `ms_ahead` ahead of the local clock, and -1 if it is not. Returns 0 unless a
 * valid writer has signed the time. */
int gn_clocks_vote_ahead(const struct gn_member_clock *clock, const struct gn_kv_writers *writers, int64_t ms_ahead);
/* Returns true if the clock agrees with the local clock. */
bool gn_clocks_agrees(const struct gn_member_clock *clock);
/* Returns true if the clock agrees with the local clock, and the member's key `writer` is valid. */
bool gn_clocks_is_shared(const struct gn_member_clock *clock, const struct gn_kv_writers *writers,
                         const struct gn_id *writer);

#endif
