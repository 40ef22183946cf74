/* overlay/kad/table/suspects.h - the retry times of suspects, which are routing table entries that have timed out.
 *
 * Few entries are suspects at any time, so a separate list is smaller than extra fields in every entry. A zeroed
 * structure is an empty list, and the list's memory is freed when it becomes empty.
 */
#ifndef GN_OVERLAY_KAD_TABLE_SUSPECTS_H
#define GN_OVERLAY_KAD_TABLE_SUSPECTS_H

#include <stdint.h>

#include "base/alloc.h"
#include "overlay/kad/address_book.h"

struct gn_suspect {
    /* The node that has timed out. The routing table entry holds the reference to this contact. */
    gn_book_handle contact;
    uint32_t retry_s;  /* Earliest time at which the node is pinged again. */
    uint32_t missed_s; /* Time of the first timeout. */
};

struct gn_suspects {
    struct gn_suspect *list;
    uint16_t len;
    uint16_t cap;
};

/* Returns the list entry of a contact, or NULL if the contact is not in the list of timed-out nodes. */
struct gn_suspect *gn_suspects_find(const struct gn_suspects *d, gn_book_handle contact);
/* Adds a contact that is not in the list of timed-out nodes yet. Returns a pointer that is valid until the list
 * changes, or NULL if memory runs out. */
struct gn_suspect *gn_suspects_add(struct gn_suspects *d, const struct gn_alloc *alloc, gn_book_handle contact);
void gn_suspects_remove(struct gn_suspects *d, const struct gn_alloc *alloc, gn_book_handle contact);

#endif
