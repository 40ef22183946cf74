/* overlay/kad/address_book.h - the address book, which interns contacts behind reference-counted 32-bit handles.
 *
 * Contacts are immutable, so a new epoch key or address gets a new handle. This lets all nodes of a simulation share
 * one book without seeing each other's knowledge. A node's own measurements of a peer are kept in its routing table.
 */
#ifndef GN_OVERLAY_KAD_ADDRESS_BOOK_H
#define GN_OVERLAY_KAD_ADDRESS_BOOK_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/check.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/prefetch.h"

typedef uint32_t gn_book_handle; /* A reference to a contact in the address book. 0 means no contact. */
/* A handle uses only this many of its 32 bits, so callers may store other data in the remaining 4 bits. */
#define GN_BOOK_HANDLE_BITS 28U

/* One interned contact. The frequently used fields precede the id, so that they share a cache line with it. */
struct gn_book_entry {
    uint32_t refs;       /* Reference count. 0 marks a free entry. */
    gn_book_handle next; /* The next entry in the hash chain or in the free list. */
    struct gn_contact contact;
};

/* Entries are allocated in chunks and never move. A handle is the slot index plus 1. Unlike base/slab.h, there are
 * no generation counters, because every user of a handle holds a reference and the counters would add 10% to the
 * memory. */
struct gn_book {
    const struct gn_alloc *alloc;
    struct gn_book_entry **chunks;
    uint32_t *index; /* The first handle of each hash chain. */
    uint32_t index_cap;
    uint32_t chunk_bits; /* Base-2 logarithm of the number of entries per chunk. */
    uint32_t chunks_len;
    size_t chunks_cap;
    uint32_t used; /* Number of entries that have ever been used. */
    uint32_t len;
    uint32_t limit;
    gn_book_handle free; /* Head of the list of free entries. */
    uint64_t factors[8]; /* Secret factors of the hash function. */
};

/* Initialises a book for up to `limit` contacts (at most 2^28 - 1). `hash_key` should be secret, because peers
 * choose their ids. `alloc` must outlive the book. */
void gn_book_init(struct gn_book *b, const struct gn_alloc *alloc, const uint8_t hash_key[16], uint32_t limit);
void gn_book_fini(struct gn_book *b);

/* Interns a copy of `c` and returns a new reference in `out`. On GN_E_FULL or GN_E_NO_MEMORY, `out` is set to 0. */
GN_MUST_CHECK enum gn_err gn_book_take(struct gn_book *b, gn_book_handle *out, const struct gn_contact *c);
/* Adds a reference and returns `h`, which may be 0. */
gn_book_handle gn_book_hold(struct gn_book *b, gn_book_handle h);
/* Drops a reference, and frees the contact if it was the last. `h` may be 0. */
void gn_book_drop(struct gn_book *b, gn_book_handle h);
/* Returns the contact of a valid handle. The pointer remains valid while a reference is held. */
static inline const struct gn_contact *gn_book_get(const struct gn_book *b, gn_book_handle h)
{
    GN_CHECK(h - 1U < b->used); /* Handle 0 wraps around and also fails this check. */
    const struct gn_book_entry *entry = &b->chunks[(h - 1U) >> b->chunk_bits][(h - 1U) & ((1U << b->chunk_bits) - 1U)];
    GN_CHECK(entry->refs > 0);
    return &entry->contact;
}
uint32_t gn_book_len(const struct gn_book *b);

/* Prefetches contacts into the CPU cache. In a large book nearly every access is a cache miss, and prefetching
 * overlaps the misses. */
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
/* Prefetches the hash chains that gn_book_take will search for these contacts. */
void gn_book_expect(const struct gn_book *b, const struct gn_contact *contacts, size_t len);

#endif
