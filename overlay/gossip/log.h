/* overlay/gossip/log.h - the frames of one feed, sorted by their numbers.
 *
 * A log does not own its frames, and the numbers of its frames do not overlap. A zeroed struct is an empty log, and an
 * empty log has no memory. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_LOG_H
#define GN_OVERLAY_GOSSIP_LOG_H

#include "overlay/gossip/core.h"

/* A cached MESSAGE or BATCH frame. */
struct gn_gossip_kept {
    struct gn_list_node node; /* The entry in a list of frames that may be evicted. */
    struct gn_gossip_feed *feed;
    struct gn_id id;
    gn_time_us arrived;
    uint64_t offset;       /* The cost of the feed's earlier frames. It is set when the frame is delivered. */
    uint32_t posts_before; /* The posts of this node in those frames. */
    uint32_t number, end;  /* The number of the first message, and the number after the last message. */
    uint32_t len;
    bool is_repeat; /* The local subscribers have received these messages in an earlier session. */
    uint8_t frame[] __attribute__((counted_by(len)));
};

struct gn_gossip_log {
    struct gn_gossip_kept **slots;
    size_t first, len, cap; /* The frames occupy `len` slots from the slot `first` on. */
    uint64_t cost;
};

/* Returns the part of the budget, and of a credit, that the frame uses. */
static inline size_t gn_gossip_kept_cost(const struct gn_gossip_kept *m)
{
    return m->len + GN_GOSSIP_FRAME_COST;
}

/* Returns the value by which a note identifies the frame. */
static inline uint32_t gn_gossip_kept_check(const struct gn_gossip_kept *m)
{
    return gn_load_u32(m->id.b) | 1U;
}

/* Returns the frame that contains the message `number`, or else the first later frame, or else NULL. */
struct gn_gossip_kept *gn_gossip_log_find(const struct gn_gossip_log *log, uint32_t number);
/* These three functions return NULL if there is no such frame. */
struct gn_gossip_kept *gn_gossip_log_at(const struct gn_gossip_log *log, size_t index);
struct gn_gossip_kept *gn_gossip_log_first(const struct gn_gossip_log *log);
struct gn_gossip_kept *gn_gossip_log_last(const struct gn_gossip_log *log);
/* Adds a frame that overlaps no other frame. Returns GN_E_NO_MEMORY on failure. */
enum gn_err gn_gossip_log_insert(struct gn_gossip_log *log, const struct gn_alloc *alloc, struct gn_gossip_kept *m);
/* Removes and returns the first frame. The log must not be empty. */
struct gn_gossip_kept *gn_gossip_log_pop(struct gn_gossip_log *log, const struct gn_alloc *alloc);
bool gn_gossip_log_is_sound(const struct gn_gossip_log *log);

#endif
