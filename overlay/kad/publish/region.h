/* overlay/kad/publish/region.h - caches all nodes of one region of the key space, so that republishing needs one lookup
 * per region.
 *
 * The key space is divided by prefix into regions of 16 to 32 nodes. The lookup for the first key finds every node
 * in the region and 20 nodes beyond it, which include the 16 closest nodes of any other key in the region. A node
 * caches one region at a time, for a few minutes. The design is based on the provide sweep of go-libp2p-kad-dht (2025),
 * which uses several lookups per region.
 */
#ifndef GN_OVERLAY_KAD_PUBLISH_REGION_H
#define GN_OVERLAY_KAD_PUBLISH_REGION_H

#include <stdint.h>

#include "overlay/kad/lookup/lookup.h"

#define GN_REGION_NODES 96U
#define GN_REGION_KEEP_US GN_MINUTES(3)

struct gn_kad;

struct gn_region {
    struct gn_id center;
    uint32_t reach;
    unsigned bits; /* Length of the prefix that all keys of the region share. */
    gn_time_us until;
    bool filling; /* The lookup of the region is still running. */
    uint32_t len;
    /* The nodes that were found in the region. The cache holds a reference to each contact. */
    gn_book_handle nodes[GN_REGION_NODES];
    bool has_token[GN_REGION_NODES];
    uint8_t tokens[GN_REGION_NODES][GN_MSG_TOKEN_BYTES];
};

/* Returns the length in bits of the key prefix that defines a region, or 0 if the network size is unknown. */
unsigned gn_region_bits(const struct gn_kad *k);
/* Replaces the cache with an empty region around `center`. Returns the distance that its lookup must cover, or 0 if
 * memory runs out or the network size is unknown. */
uint32_t gn_region_begin(struct gn_kad *k, const struct gn_id *center);
/* Fills the cache from the region's finished lookup. */
void gn_region_fill(struct gn_kad *k, const struct gn_lookup *l);
/* Returns true if the lookup of the region that contains `target` is still running. */
bool gn_region_is_awaited(const struct gn_kad *k, const struct gn_id *target);
/* Initialises `l` as a finished lookup from the cached nodes and their valid write tokens. Returns false, leaving
 * `l` empty, if the cache may lack some of the target's 16 closest nodes. */
bool gn_region_serve(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup_goal *goal);
void gn_region_drop(struct gn_kad *k);

#endif
