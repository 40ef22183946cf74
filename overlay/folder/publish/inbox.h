/* overlay/folder/publish/inbox.h - holds the inputs from the space in memory until a transaction has stored their
 * effects. */
#ifndef GN_OVERLAY_FOLDER_PUBLISH_INBOX_H
#define GN_OVERLAY_FOLDER_PUBLISH_INBOX_H

#include "overlay/folder/publish/groups.h"

enum gn_folder_input {
    GN_FOLDER_INPUT_ADD,       /* The data is a valid batch, which is the only input with an origin. */
    GN_FOLDER_INPUT_REMOVE,    /* The data is a key. */
    GN_FOLDER_INPUT_REVOKE,    /* The data is a key. */
    GN_FOLDER_INPUT_PUBLISHED, /* The data is a key. */
    GN_FOLDER_INPUT_RETAIN,    /* The data is an array of keys. */
    GN_FOLDER_INPUT_REPUBLISH, /* The space is empty, and needs all batches. */
    GN_FOLDER_INPUT_SYNCED,
};

/* Appends a copy of an input. Returns false if there is no memory. */
bool gn_folder_inbox_push(struct gn_buffer *inbox, const struct gn_alloc *alloc, enum gn_folder_input input,
                          struct gn_slice data, struct gn_folder_origin origin);
/* Passes all inputs to `groups`, and returns true if one was GN_FOLDER_INPUT_SYNCED. The caller clears the inbox after
 * the commit. Passing the same inputs again does no harm. */
bool gn_folder_inbox_deliver(const struct gn_buffer *inbox, struct gn_folder_groups *groups);

#endif
