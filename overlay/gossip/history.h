/* overlay/gossip/history.h - remembers the message ids of a topic's last ten minutes, and caches the messages.
 *
 * Messages get consecutive positions in their order of arrival. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_HISTORY_H
#define GN_OVERLAY_GOSSIP_HISTORY_H

#include "base/list.h"
#include "overlay/gossip/core.h"

/* A reference-counted message in wire format. It is freed when the history and all other users have released it. */
struct gn_gossip_kept {
    struct gn_list_node node; /* Entry in the history's cache list. */
    /* List node with which order.c queues the message while an earlier message is missing. The wait ends at `due`. */
    struct gn_list_node waiting;
    gn_time_us due;
    gn_time_us arrived; /* Time at which this node received or published the message. */
    struct gn_id id;
    uint32_t uses;
    uint32_t len;
    uint8_t frame[]; /* The encoded MESSAGE frame. */
};

/* The history entry of one message. The fields `knows`, `owed`, `by` and `asked` are maintained by tree.c. */
struct gn_gossip_seen {
    uint64_t id;                 /* The first 8 bytes of the message id. */
    struct gn_gossip_kept *kept; /* The cached message, or NULL after it has been evicted. */
    uint32_t at;                 /* Time of publication in seconds since 1970. */
    uint16_t knows;              /* Bit mask of the links whose peer already has the message. */
    uint16_t owed;               /* Bit mask of the links that did not get the message because their stream was full. */
    uint8_t by;                  /* Index of the link on which the message first arrived. */
    bool asked;                  /* The message had to be requested with GRAFT. */
};

struct gn_gossip_history;

GN_MUST_CHECK enum gn_err gn_gossip_history_new(struct gn_gossip_history **out, const struct gn_gossip_core *core);
/* Frees the history. The caller must first release all messages that it holds. */
void gn_gossip_history_free(struct gn_gossip_history *h);

/* Returns the history entry for a message id, or NULL if the message was never seen or has expired. */
struct gn_gossip_seen *gn_gossip_history_find(const struct gn_gossip_history *h, uint64_t id);
/* These two functions return the position of the oldest message and the position after the newest message. */
uint64_t gn_gossip_history_first(const struct gn_gossip_history *h);
uint64_t gn_gossip_history_end(const struct gn_gossip_history *h);
struct gn_gossip_seen *gn_gossip_history_at(const struct gn_gossip_history *h, uint64_t position);
/* Reports the number and total size of the cached messages. */
void gn_gossip_history_size(const struct gn_gossip_history *h, size_t *messages, size_t *bytes);

/* Records a message that has not been seen before, and caches a copy of its frame. Returns NULL if memory runs out. */
struct gn_gossip_kept *gn_gossip_history_keep(struct gn_gossip_history *h, const struct gn_gossip_frame *f,
                                              const struct gn_id *id, struct gn_slice frame);
void gn_gossip_history_hold(struct gn_gossip_kept *m);
void gn_gossip_history_release(const struct gn_gossip_history *h, struct gn_gossip_kept *m);
/* Forgets messages that are older than GN_GOSSIP_KEPT_S. */
void gn_gossip_history_expire(struct gn_gossip_history *h);
/* Clears the bits in `links` from the `knows` and `owed` masks of every message. */
void gn_gossip_history_forget_links(struct gn_gossip_history *h, uint16_t links);

/* Fills `out` with one checksum of message ids per minute. Only minutes that began after this node joined are
 * included, because a member is not sent older messages. */
void gn_gossip_history_sums(const struct gn_gossip_history *h, struct gn_gossip_window *out);
/* Finds the cached messages that a peer may lack, judging by its per-minute checksums `w`. Writes their ids to
 * `ids`, newest first, and returns their number. `ids` must have space for GN_GOSSIP_IDS_MAX ids. Messages that a
 * link in `links` already has are omitted. The current minute, and the minutes that began before this node joined,
 * are compared only if `all` is true. */
size_t gn_gossip_history_differences(const struct gn_gossip_history *h, uint8_t *ids, const struct gn_gossip_window *w,
                                     uint16_t links, bool all);

bool gn_gossip_history_is_sound(const struct gn_gossip_history *h);

#endif
