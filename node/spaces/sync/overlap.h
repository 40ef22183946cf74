/* node/spaces/sync/overlap.h - detects a sync that repeats the entries which a concurrent sync delivers first.
 *
 * The member that sends the duplicates is postponed. The other sync must be at least half as fast, so a slow member
 * cannot delay a fast member. Pushes do not count, because steady writes could then keep every sync from finishing.
 */
#ifndef GN_NODE_SPACES_SYNC_OVERLAP_H
#define GN_NODE_SPACES_SYNC_OVERLAP_H

#include "node/spaces/members/members.h"

/* The recent bytes of one sync. */
struct gn_overlap_sample {
    uint64_t stored, duplicate;
    uint64_t total_before; /* The value of gn_overlap.total when the sample started. */
};

/* The state of one space. The struct starts zeroed. */
struct gn_overlap {
    uint64_t total;                         /* The bytes that all syncs have stored. */
    const struct gn_overlap_sample *leader; /* The running sync that has stored the latest entry, or NULL. */
    struct gn_overlap_delay {
        struct gn_id member;
        const struct gn_overlap_sample *leader;
        gn_time_us until;
    } delays[GN_MEMBERS_MAX];
    size_t next;
};

void gn_overlap_start_sample(const struct gn_overlap *o, struct gn_overlap_sample *sync);
void gn_overlap_stored(struct gn_overlap *o, struct gn_overlap_sample *sync, size_t bytes);
/* Counts an item that the replica had already. Returns true if `member` is now postponed, so its sync must end. */
bool gn_overlap_duplicate(struct gn_overlap *o, struct gn_overlap_sample *sync, size_t bytes,
                          const struct gn_id *member);
/* Releases the members that wait for `sync`. Call this function before the sample is freed. */
void gn_overlap_end(struct gn_overlap *o, const struct gn_overlap_sample *sync);
bool gn_overlap_is_postponed(const struct gn_overlap *o, const struct gn_id *member);

#endif
