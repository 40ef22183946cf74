/* overlay/gossip/history.h - the last ten minutes of a topic: which messages were seen, and those kept for others.
 *
 * Life: gn_gossip_history_new .. gn_gossip_history_free; borrows core. Threads, Purity: as overlay/gossip/gossip.h.
 * For overlay/gossip alone.
 *
 * Messages are numbered as they come: those that are remembered have the positions first .. end - 1.
 */
#ifndef GN_OVERLAY_GOSSIP_HISTORY_H
#define GN_OVERLAY_GOSSIP_HISTORY_H

#include "base/list.h"
#include "overlay/gossip/core.h"

/* One message, as it travels. Lives until the history and everyone who holds it has let it go. */
struct gn_gossip_kept {
    struct gn_list_node node;    /* the history's */
    struct gn_list_node waiting; /* order.c's: it waits for an earlier one, until: */
    gn_time_us due;
    struct gn_id id;
    uint32_t uses;
    uint32_t len;
    uint8_t frame[]; /* a MESSAGE */
};

/* `knows`, `by` and `asked` are notes of tree.c. */
struct gn_gossip_seen {
    uint64_t id;                 /* the first 8 bytes */
    struct gn_gossip_kept *kept; /* NULL: not any more */
    uint32_t at;                 /* when it was published */
    uint16_t knows;              /* links whose peer has it: nothing to tell them */
    uint16_t owed;               /* links that did not get it because their stream was full */
    uint8_t by;                  /* the link that it came by first */
    bool asked;                  /* we had to ask for it */
};

struct gn_gossip_history;

GN_MUST_CHECK enum gn_err gn_gossip_history_new(struct gn_gossip_history **out, const struct gn_gossip_core *core);
/* Messages that others hold stay until gn_gossip_history_release: call that before. */
void gn_gossip_history_free(struct gn_gossip_history *h);

/* NULL: never seen, or forgotten. */
struct gn_gossip_seen *gn_gossip_history_find(const struct gn_gossip_history *h, uint64_t id);
/* Position of the oldest message, and the one after the newest. */
uint64_t gn_gossip_history_first(const struct gn_gossip_history *h);
uint64_t gn_gossip_history_end(const struct gn_gossip_history *h);
struct gn_gossip_seen *gn_gossip_history_at(const struct gn_gossip_history *h, uint64_t position);
/* Fills what is kept for others. */
void gn_gossip_history_size(const struct gn_gossip_history *h, size_t *messages, size_t *bytes);

/* A message that is not there yet: keeps it, in one piece with its frame. NULL: no memory. */
struct gn_gossip_kept *gn_gossip_history_keep(struct gn_gossip_history *h, const struct gn_gossip_frame *f,
                                              const struct gn_id *id, struct gn_slice frame);
void gn_gossip_history_hold(struct gn_gossip_kept *m);
void gn_gossip_history_release(const struct gn_gossip_history *h, struct gn_gossip_kept *m);
/* Forgets what is too old. */
void gn_gossip_history_expire(struct gn_gossip_history *h);
/* Takes the links in `links` out of what every message notes. */
void gn_gossip_history_forget_links(struct gn_gossip_history *h, uint16_t links);

/* Fills the sums of whole minutes since we joined: what was said before is not for us. */
void gn_gossip_history_sums(const struct gn_gossip_history *h, struct gn_gossip_window *out);
/* Fills the ids of messages that a peer with these sums may lack, none that a link in `links` knows, newest first; room
 * for GN_GOSSIP_IDS_MAX. `all`: of the minute that runs, too. Returns how many. */
size_t gn_gossip_history_differences(const struct gn_gossip_history *h, uint8_t *ids, const struct gn_gossip_window *w,
                                     uint16_t links, bool all);

bool gn_gossip_history_is_sound(const struct gn_gossip_history *h);

#endif
