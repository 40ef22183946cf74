/* overlay/kad/address_book.h - the contact book: interned contacts behind 32-bit handles, counted by reference.
 *
 * Life: caller's memory, gn_book_fini frees everything. Threads: one owner. Purity: pure.
 *
 * A contact never changes: a new epoch key or address is another contact with another handle. That is why many nodes
 * of one simulation can share a book: what one of them believes about a peer never leaks into another. What a node
 * measured itself (round-trip time, last answer, misses) is in its routing table.
 */
#ifndef GN_OVERLAY_KAD_ADDRESS_BOOK_H
#define GN_OVERLAY_KAD_ADDRESS_BOOK_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/check.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/prefetch.h"

typedef uint32_t gn_book_handle; /* 0 = no contact */
#define GN_BOOK_HANDLE_BITS 28U  /* the others are free for the code that keeps handles */

/* What is looked at most often stands in front of the id: one line of the cache for both. */
struct gn_book_entry {
    uint32_t refs;       /* 0: the place is free */
    gn_book_handle next; /* of the same chain, or the next free place */
    struct gn_contact contact;
};

/* Places come in chunks (of 16; of 256 in the book of a simulation) and never move; a handle is a place + 1. No
 * generations as in base/slab.h: the keeper of a handle holds a reference, and 8 bytes a contact are a tenth of a
 * table.
 */
struct gn_book {
    const struct gn_alloc *alloc;
    struct gn_book_entry **chunks;
    uint32_t *index; /* first handle of each hash chain */
    uint32_t index_cap;
    uint32_t chunk_bits; /* of a place that say where in its chunk it is */
    uint32_t chunks_len;
    uint32_t chunks_cap;
    uint32_t used; /* places ever taken */
    uint32_t len;
    uint32_t limit;
    gn_book_handle free; /* first free place */
    uint64_t factors[8]; /* of the hash */
};

/* limit: the greatest number of contacts; handles allow 2^28 - 1. hash_key: strangers choose ids, so it should be
 * secret. Borrows alloc. */
void gn_book_init(struct gn_book *b, const struct gn_alloc *alloc, const uint8_t hash_key[16], uint32_t limit);
void gn_book_fini(struct gn_book *b);

/* Copies `c`, or finds the equal one; the handle holds one reference more. FULL, NO_MEMORY: *out is 0. */
GN_MUST_CHECK enum gn_err gn_book_take(struct gn_book *b, gn_book_handle *out, const struct gn_contact *c);
/* One reference more. h may be 0. */
gn_book_handle gn_book_hold(struct gn_book *b, gn_book_handle h);
/* One reference less; the last one ends the contact. h may be 0. */
void gn_book_drop(struct gn_book *b, gn_book_handle h);
/* Borrowed while a reference is held. h must be alive. */
static inline const struct gn_contact *gn_book_get(const struct gn_book *b, gn_book_handle h)
{
    GN_CHECK(h - 1U < b->used); /* 0 is beyond all */
    const struct gn_book_entry *entry = &b->chunks[(h - 1U) >> b->chunk_bits][(h - 1U) & ((1U << b->chunk_bits) - 1U)];
    GN_CHECK(entry->refs > 0);
    return &entry->contact;
}
uint32_t gn_book_len(const struct gn_book *b);

/* In a book of many thousands nearly every look at a contact waits for memory. A caller that says beforehand which
 * contacts it will look at waits for all of them at once. */
static inline void gn_book_prefetch(const struct gn_book *b, const gn_book_handle *handles, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (handles[i] - 1U < b->used) {
            gn_prefetch(
                &b->chunks[(handles[i] - 1U) >> b->chunk_bits][(handles[i] - 1U) & ((1U << b->chunk_bits) - 1U)],
                sizeof(struct gn_book_entry));
        }
    }
}
/* The same for gn_book_take. */
void gn_book_expect(const struct gn_book *b, const struct gn_contact *contacts, size_t len);

#endif
