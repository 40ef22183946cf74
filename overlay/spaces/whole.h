/* overlay/spaces/whole.h - marks the entries of a batch, so that every member shows that batch whole.
 *
 * The mark replaces two bytes of an entry's salt, which members of 0.9.0 keep and ignore. One in 20,000 of their own
 * entries looks marked by chance, which only delays that entry. See docs/protocol/spaces.md, "Whole batches".
 */
#ifndef GN_OVERLAY_SPACES_WHOLE_H
#define GN_OVERLAY_SPACES_WHOLE_H

#include "overlay/spaces/entry.h"

enum gn_kv_mark {
    GN_KV_UNMARKED,
    GN_KV_MARK_ONE_GROUP, /* The entry's whole batch was signed in the entry's group. */
    GN_KV_MARK_SPREAD,    /* The batch may have entries in other groups. */
    GN_KV_MARK_RENEWAL,   /* The entry repeats the value of a marked entry with another expiry. */
};

/* Sets or removes the mark of `e`, whose salt must be filled already. */
void gn_kv_whole_set_mark(struct gn_kv_entry *e, enum gn_kv_mark mark);
/* Returns GN_KV_UNMARKED for an entry of format 1. Does not use the slices of `e`. */
enum gn_kv_mark gn_kv_whole_mark(const struct gn_kv_entry *e);

#endif
