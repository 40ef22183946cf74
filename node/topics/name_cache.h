/* node/topics/name_cache.h - remembers the hashes of a few recent topic names, so that a burst hashes each name once.
 *
 * A zeroed struct is an empty cache. A full cache replaces its oldest name.
 */
#ifndef GN_NODE_TOPICS_NAME_CACHE_H
#define GN_NODE_TOPICS_NAME_CACHE_H

#include "base/id.h"
#include "base/slice.h"

struct gn_name_cache {
    struct gn_name_cache_entry {
        struct gn_id hash;
        uint8_t len;
        uint8_t name[UINT8_MAX];
    } entries[4];
    unsigned oldest;
};

/* Fills `hash`, or returns false if the name is not cached. */
bool gn_name_cache_find(const struct gn_name_cache *c, struct gn_id *hash, struct gn_slice name);
/* Copies the name and its hash. A name that is empty or longer than 255 bytes is not cached. */
void gn_name_cache_add(struct gn_name_cache *c, struct gn_slice name, const struct gn_id *hash);

#endif
