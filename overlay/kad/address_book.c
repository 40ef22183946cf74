/* overlay/kad/address_book.c - interns contacts in a hash table whose chains are linked by handles. */
#include "overlay/kad/address_book.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/slice.h"

#define CHUNK_BITS 4U
#define CHUNK_BITS_LARGE 8U
/* An address book that may hold more contacts than this is assumed to be shared by simulated nodes, and allocates
 * larger chunks. */
#define LARGE 65536U
/* With this many contacts or more, the hash table is kept sparse, because each step along a chain is a cache miss. */
#define SPARSE 8192U
#define INDEX_FIRST 64U
#define EXPECTED_MAX 16U /* The maximum number of contacts in a reply. */
#define LIMIT_MAX ((UINT32_C(1) << GN_BOOK_HANDLE_BITS) - 1U)

void gn_book_init(struct gn_book *b, const struct gn_alloc *alloc, const uint8_t hash_key[16], uint32_t limit)
{
    memset(b, 0, sizeof *b);
    b->alloc = alloc;
    b->limit = limit < LIMIT_MAX ? limit : LIMIT_MAX;
    b->chunk_bits = limit > LARGE ? CHUNK_BITS_LARGE : CHUNK_BITS;
    for (size_t i = 0; i < GN_ARRAY_LEN(b->factors); i++) {
        uint8_t number = (uint8_t)i;
        b->factors[i] = gn_hash_short(hash_key, &number, 1);
    }
}

void gn_book_fini(struct gn_book *b)
{
    for (uint32_t i = 0; i < b->chunks_len; i++) {
        gn_alloc_free(b->alloc, b->chunks[i]);
    }
    gn_alloc_free(b->alloc, b->chunks);
    gn_alloc_free(b->alloc, b->index);
    b->chunks = NULL;
    b->chunks_len = 0;
    b->chunks_cap = 0;
    b->index = NULL;
    b->index_cap = 0;
    b->used = 0;
    b->len = 0;
    b->free = 0;
}

static struct gn_book_entry *entry_at(const struct gn_book *b, gn_book_handle h)
{
    return &b->chunks[(h - 1U) >> b->chunk_bits][(h - 1U) & ((1U << b->chunk_bits) - 1U)];
}

static struct gn_book_entry *live_entry(const struct gn_book *b, gn_book_handle h)
{
    GN_CHECK(h != 0 && h <= b->used);
    struct gn_book_entry *entry = entry_at(b, h);
    GN_CHECK(entry->refs > 0);
    return entry;
}

static enum gn_err add_chunk(struct gn_book *b)
{
    if (GN_ARRAY_RESERVE(b->alloc, &b->chunks, &b->chunks_cap, b->chunks_len + 1U, 4U, UINT32_MAX)) {
        return GN_E_NO_MEMORY;
    }
    struct gn_book_entry *entries = gn_alloc_zeroed(b->alloc, (size_t)1 << b->chunk_bits, sizeof *entries);
    if (!entries) {
        return GN_E_NO_MEMORY;
    }
    b->chunks[b->chunks_len++] = entries;
    return GN_OK;
}

static enum gn_err allocate_slot(struct gn_book *b, gn_book_handle *out)
{
    if (b->free != 0) {
        *out = b->free;
        b->free = entry_at(b, *out)->next;
    } else if (b->used == b->limit) {
        return GN_E_FULL;
    } else {
        if (b->used == b->chunks_len << b->chunk_bits) {
            enum gn_err err = add_chunk(b);

            if (err != GN_OK) {
                return err;
            }
        }
        *out = ++b->used;
    }
    b->len++;
    return GN_OK;
}

/* Returns the hash chain of an id. The hash is multilinear with secret factors, so two chosen ids collide with
 * probability 2^-32 (Carter and Wegman 1979; Lemire and Kaser 2014). It is ten times faster than SipHash, which
 * matters because every contact in a reply is looked up. */
static uint32_t *chain_of(const struct gn_book *b, const struct gn_id *id)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < GN_ARRAY_LEN(b->factors); i++) {
        sum += b->factors[i] * gn_load_u32(id->b + 4U * i);
    }
    return &b->index[(sum >> 32U) & (b->index_cap - 1U)];
}

static bool contact_eq(const struct gn_contact *x, const struct gn_contact *y)
{
    return gn_id_eq(&x->id, &y->id) && memcmp(x->epk, y->epk, sizeof x->epk) == 0 && gn_addr_eq(&x->addr, &y->addr);
}

/* Doubles the number of hash chains. Contacts are reinserted in handle order, so the result is deterministic. */
static enum gn_err grow_index(struct gn_book *b)
{
    uint32_t cap = b->index_cap ? b->index_cap * 2U : INDEX_FIRST;
    uint32_t *index = gn_alloc_zeroed(b->alloc, cap, sizeof *index);

    if (!index) {
        return GN_E_NO_MEMORY;
    }
    gn_alloc_free(b->alloc, b->index);
    b->index = index;
    b->index_cap = cap;
    for (gn_book_handle h = 1; h <= b->used; h++) {
        struct gn_book_entry *entry = entry_at(b, h);

        if (entry->refs == 0) {
            continue;
        }
        uint32_t *chain = chain_of(b, &entry->contact.id);

        entry->next = *chain;
        *chain = h;
    }
    return GN_OK;
}

enum gn_err gn_book_take(struct gn_book *b, gn_book_handle *out, const struct gn_contact *c)
{
    *out = 0;
    if (b->len >= (b->len < SPARSE ? b->index_cap : b->index_cap / 4U)) {
        enum gn_err err = grow_index(b);

        if (err != GN_OK && b->index_cap == 0) {
            return err; /* Only the first allocation is essential. A later failure merely lengthens the chains. */
        }
    }
    uint32_t *chain = chain_of(b, &c->id);
    for (gn_book_handle h = *chain; h != 0; h = live_entry(b, h)->next) {
        if (contact_eq(&live_entry(b, h)->contact, c)) {
            *out = gn_book_hold(b, h);
            return GN_OK;
        }
    }
    enum gn_err err = allocate_slot(b, out);
    if (err != GN_OK) {
        return err;
    }
    struct gn_book_entry *entry = entry_at(b, *out);
    GN_CHECK(entry->refs == 0);
    entry->contact = *c;
    entry->refs = 1;
    entry->next = *chain;
    *chain = *out;
    return GN_OK;
}

gn_book_handle gn_book_hold(struct gn_book *b, gn_book_handle h)
{
    if (h != 0) {
        live_entry(b, h)->refs++;
    }
    return h;
}

void gn_book_drop(struct gn_book *b, gn_book_handle h)
{
    if (h == 0) {
        return;
    }
    struct gn_book_entry *entry = live_entry(b, h);
    if (--entry->refs > 0) {
        return;
    }
    uint32_t *at = chain_of(b, &entry->contact.id);
    while (*at != h) {
        GN_CHECK(*at != 0);
        at = &live_entry(b, *at)->next;
    }
    *at = entry->next;
    entry->next = b->free;
    b->free = h;
    b->len--;
}

void gn_book_expect(const struct gn_book *b, const struct gn_contact *contacts, size_t len)
{
    const uint32_t *chains[EXPECTED_MAX];

    len = b->index_cap == 0 ? 0 : len < EXPECTED_MAX ? len : EXPECTED_MAX;
    for (size_t i = 0; i < len; i++) {
        chains[i] = chain_of(b, &contacts[i].id);
        gn_prefetch(chains[i], 1);
    }
    for (size_t i = 0; i < len; i++) {
        gn_book_prefetch(b, chains[i], 1);
    }
}

uint32_t gn_book_len(const struct gn_book *b)
{
    return b->len;
}
