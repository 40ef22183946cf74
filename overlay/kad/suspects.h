/* overlay/kad/suspects.h - when nodes of the routing table that did not answer are to be asked again.
 *
 * Life: zeroed memory is an empty list; gone from memory when the last one is. Threads: one owner. Purity: pure.
 *
 * Few nodes are suspected at any time: what is known of those alone is not kept in each entry.
 */
#ifndef GN_OVERLAY_KAD_SUSPECTS_H
#define GN_OVERLAY_KAD_SUSPECTS_H

#include <stdint.h>

#include "base/alloc.h"
#include "overlay/kad/address_book.h"

struct gn_suspect {
    gn_book_handle contact; /* borrowed from the entry */
    uint32_t retry_s;       /* not to be asked again before */
    uint32_t missed_s;      /* the first miss */
};

struct gn_suspects {
    struct gn_suspect *list;
    uint16_t len;
    uint16_t cap;
};

/* NULL: it is not suspected. */
struct gn_suspect *gn_suspects_find(const struct gn_suspects *d, gn_book_handle contact);
/* For one that is not suspected yet. NULL: no memory. Borrowed until the next change. */
struct gn_suspect *gn_suspects_add(struct gn_suspects *d, const struct gn_alloc *alloc, gn_book_handle contact);
void gn_suspects_remove(struct gn_suspects *d, const struct gn_alloc *alloc, gn_book_handle contact);

#endif
