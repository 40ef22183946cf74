/* node/spaces/replica/prefix_changes.h - the sorted change numbers of the keys that have one prefix.
 *
 * A watch from cursor 0 visits only these changes, instead of all changes of its space. A key that is written during
 * the listing gets a number above `through`, so the watch finds that key among the later changes.
 */
#ifndef GN_NODE_SPACES_REPLICA_PREFIX_CHANGES_H
#define GN_NODE_SPACES_REPLICA_PREFIX_CHANGES_H

#include "node/spaces/replica/store.h"

#define GN_PREFIX_CHANGES_MAX 262144U

struct gn_prefix_changes {
    const struct gn_alloc *alloc;
    uint64_t *numbers; /* The numbers up to `through`. */
    size_t len, cap;
    size_t next;      /* The owner's position in `numbers`. */
    uint64_t through; /* The last durable change at the start. */
    uint64_t newest;  /* The highest number that the listing has seen. */
    uint64_t lost;    /* The value of gn_spaces_store_lost at the start. */
    bool is_listed, is_ready;
    size_t last_len;
    uint8_t last[GN_SPACE_KEY_MAX]; /* The last listed key. */
};

/* Returns NULL if there is no memory. */
struct gn_prefix_changes *gn_prefix_changes_new(const struct gn_alloc *alloc, const struct gn_spaces_store *store);
void gn_prefix_changes_free(struct gn_prefix_changes *p); /* `p` may be NULL. */
/* Lists more keys, and adds their number to `*work`. Sets `is_listed` after the last key, and `is_ready` when the
 * listed entries are also on disk. Returns false after an error or beyond GN_PREFIX_CHANGES_MAX keys. */
bool gn_prefix_changes_step(struct gn_prefix_changes *p, size_t *work, struct gn_replica *r, struct gn_slice prefix);

#endif
