/* overlay/spaces/whole.h - marks the entries of a batch, and decides when a receiver holds and stores them.
 *
 * A replica is whole if, for each marked entry, it has the entry of the same batch or a later one for every other key
 * of that batch. The union of two whole states is whole. A delivery therefore carries a whole state, and its receiver
 * stores the parts of batches in one commit at the end. No member needs to know which keys a batch had.
 *
 * The mark replaces two bytes of an entry's salt, which members of 0.9.0 keep and ignore. One in 20,000 of their own
 * entries looks marked by chance, which only delays that entry. See docs/protocol/spaces.md, "Whole batches".
 */
#ifndef GN_OVERLAY_SPACES_WHOLE_H
#define GN_OVERLAY_SPACES_WHOLE_H

#include "overlay/spaces/group.h"

enum gn_kv_mark {
    GN_KV_UNMARKED,
    GN_KV_MARK_ONE_GROUP, /* The entry's whole batch was signed in the entry's group. */
    GN_KV_MARK_SPREAD,    /* The batch starts a group, and may have entries in further groups. */
    GN_KV_MARK_RENEWAL,   /* The entry repeats the value of a marked entry with another expiry. */
};

/* Sets or removes the mark of `e`, whose salt must be filled already. */
void gn_kv_whole_set_mark(struct gn_kv_entry *e, enum gn_kv_mark mark);
/* Returns GN_KV_UNMARKED for an entry of format 1. Does not use the slices of `e`. */
enum gn_kv_mark gn_kv_whole_mark(const struct gn_kv_entry *e);

/* The marked entries of an item that do not prove their batch to be whole. Bit i of a set refers to entry i. */
struct gn_kv_parts {
    uint64_t writes;         /* The entries whose batch may have entries outside the item. */
    uint64_t renewals;       /* The entries with GN_KV_MARK_RENEWAL. */
    uint64_t author;         /* The author of one of the `writes`. */
    uint64_t spread_version; /* The version of the entries with GN_KV_MARK_SPREAD, or 0 if there are none. */
};
struct gn_kv_parts gn_kv_whole_find_parts(const struct gn_kv_item *item);
/* Works like gn_kv_whole_find_parts for an encoded item. An invalid item has no parts. */
struct gn_kv_parts gn_kv_whole_find_encoded_parts(struct gn_slice item);

/* ---- The receiver's decision ---- */

enum gn_kv_route {
    GN_KV_BY_CONVERSATION, /* The items up to GIVEN contain everything that the receiver lacks. */
    GN_KV_BY_SHORTCUT,     /* A gossip message or a push contains the sender's latest batches. */
    GN_KV_BY_TURN,         /* A turn carries the groups of some keys, regardless of their batches. */
};

/* The state of one delivery. */
struct gn_kv_delivery {
    enum gn_kv_route route;
    bool is_first_sync; /* The replica is incomplete, so it promises nothing. */
    bool has_room;      /* The arriving item fits into the memory for held items. */
    bool has_spilled;   /* An earlier decision was GN_KV_SPILL. */
    bool is_cut;        /* The delivery lacks items, or an earlier decision was GN_KV_REFUSE. */
};

enum gn_kv_arrival {
    GN_KV_ARRIVES_WHOLE,   /* An item that adds no part of a batch to the replica. */
    GN_KV_ARRIVES_PART,    /* An item with a new entry whose batch may have entries elsewhere. */
    GN_KV_ARRIVES_RENEWAL, /* An item that renews the write of a batch, which the replica lacks. */
    GN_KV_ARRIVES_END,     /* The delivery has ended, and all of its items have been verified. */
};

enum gn_kv_action {
    GN_KV_STORE,  /* Store the item now. */
    GN_KV_HOLD,   /* Keep the item in memory. */
    GN_KV_SPILL,  /* Report the replica as behind, and store the held items and the item. */
    GN_KV_REFUSE, /* Leave the item to a conversation. */
    GN_KV_COMMIT, /* Store all held items in one commit. */
    GN_KV_DROP,   /* Discard the held items. */
};
enum gn_kv_action gn_kv_whole_decide(const struct gn_kv_delivery *d, enum gn_kv_arrival arrival);

#endif
