/* overlay/kad/bucket.h - a k-bucket and its replacement cache: 12 bytes for each node.
 *
 * Life: zeroed memory is an empty bucket; gn_bucket_fini frees it. Threads: one owner. Purity: pure.
 *
 * One block has a column for each thing that is known of a node: first come the nodes of the bucket, then its
 * replacements. So a search reads only what it goes by, eight nodes at a time (overlay/kad/scan.h). All ids of a bucket
 * begin alike; a head is the 16 bits that follow, and most comparisons need no more. The table asks by name; how the
 * columns lie is known here alone.
 *
 * Times are kept as 16 bits of whole seconds since a moment that moves on, what lies 9 hours before it as 9 hours.
 */
#ifndef GN_OVERLAY_KAD_BUCKET_H
#define GN_OVERLAY_KAD_BUCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/rtt.h"

#define GN_BUCKET_HEAD_BITS 16U
#define GN_BUCKET_NOWHERE UINT32_MAX /* no place */

/* A node of the routing table, as a value. */
struct gn_table_entry {
    gn_book_handle contact; /* 0: none */
    uint32_t answered_s;    /* last answer */
    struct gn_rtt_kept rtt;
    uint8_t group;  /* 8 bits of a hash of the address group: most comparisons need no more */
    uint8_t misses; /* queries without answer since the last answer; more about them: overlay/kad/suspects.h */
    bool check;     /* to be pinged soon: the network changed */
};

struct gn_bucket_link {
    gn_book_handle contact : GN_BOOK_HANDLE_BITS;
    unsigned misses : 3;
    bool check : 1;
};

_Static_assert(sizeof(struct gn_bucket_link) == 4, "entries are most of what a node costs");

struct gn_bucket {
    struct gn_bucket_link *links; /* the first column, and the block; NULL before the first node */
    uint32_t due_s;               /* when another refresh is worth it */
    uint8_t len;                  /* nodes in the bucket */
    uint8_t cap;                  /* room for nodes and replacements */
    uint8_t len_at_refresh;       /* nodes when it was refreshed last */
    unsigned replacements_len : 4;
    unsigned backoff_steps : 2; /* refreshes in a row that found no new node */
    bool touched : 1;           /* there was a lookup in its range */
};

_Static_assert(sizeof(struct gn_bucket) == 16, "four to a line of the cache");

/* What the times of all buckets of a table count from. */
struct gn_bucket_clock {
    uint32_t base_s;
};

/* The bits of an id that the heads of bucket `index` have. */
static inline uint16_t gn_bucket_head(const struct gn_id *id, unsigned index)
{
    unsigned from = index + 1U, at = from / 8U;
    uint32_t bits = 0;

    if (from <= GN_BUCKET_HEAD_BITS) { /* nearly always */
        return (uint16_t)(gn_load_u32(id->b) >> (GN_BUCKET_HEAD_BITS - from));
    }
    for (unsigned i = 0; i < 3U; i++) {
        bits = bits << 8U | (at + i < GN_ID_BYTES ? id->b[at + i] : 0U);
    }
    return (uint16_t)(bits >> (8U - from % 8U));
}

/* ---- Columns; the bucket must have some node. For the functions below ---- */

static inline uint16_t *gn_bucket_heads(const struct gn_bucket *b)
{
    return (uint16_t *)(void *)(b->links + b->cap);
}

static inline uint16_t *gn_bucket_times(const struct gn_bucket *b)
{
    return gn_bucket_heads(b) + b->cap;
}

/* ---- One place ---- */

/* Nodes and replacements. */
static inline unsigned gn_bucket_held(const struct gn_bucket *b)
{
    return (unsigned)b->len + b->replacements_len;
}

static inline gn_book_handle gn_bucket_contact(const struct gn_bucket *b, unsigned at)
{
    return b->links[at].contact;
}

static inline unsigned gn_bucket_misses(const struct gn_bucket *b, unsigned at)
{
    return b->links[at].misses;
}

static inline uint32_t gn_bucket_answered_s(const struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at)
{
    return c->base_s + gn_bucket_times(b)[at];
}

static inline uint16_t gn_bucket_head_at(const struct gn_bucket *b, unsigned at)
{
    return gn_bucket_heads(b)[at];
}

/* The first `bits` bits of its id behind those that all of the bucket have. */
static inline unsigned gn_bucket_prefix(const struct gn_bucket *b, unsigned at, unsigned bits)
{
    return (unsigned)gn_bucket_heads(b)[at] >> (GN_BUCKET_HEAD_BITS - bits);
}

struct gn_table_entry gn_bucket_get(const struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at);
void gn_bucket_prefetch(const struct gn_bucket *b); /* its columns, as gn_prefetch */
/* `len` places from `from` on will be looked at: their contacts are fetched from memory. */
void gn_bucket_expect(const struct gn_bucket *b, const struct gn_book *book, unsigned from, unsigned len);
/* A number of its own that changes with each answer. */
uint32_t gn_bucket_jitter(const struct gn_bucket *b, unsigned at);
void gn_bucket_set_misses(struct gn_bucket *b, unsigned at, unsigned misses);
/* It is to be pinged soon, or not any more. Returns whether it was. */
bool gn_bucket_set_check(struct gn_bucket *b, unsigned at, bool check);

/* ---- Places come and go ---- */

void gn_bucket_fini(struct gn_bucket *b, const struct gn_alloc *alloc);
/* Makes room for one more, up to cap_max in all. */
GN_MUST_CHECK enum gn_err gn_bucket_reserve(struct gn_bucket *b, const struct gn_alloc *alloc, unsigned cap_max);
/* Instead of the node at this place. */
void gn_bucket_set(struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at, const struct gn_table_entry *e,
                   uint16_t head);
/* Behind the last node, or behind the last replacement. There must be room. */
void gn_bucket_add(struct gn_bucket *b, const struct gn_bucket_clock *c, const struct gn_table_entry *e, uint16_t head,
                   bool replacement);
/* Takes out the node or replacement at this place; the order of the others stays. */
struct gn_table_entry gn_bucket_take(struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at);
/* Lets the clock move on before `now_s` is more than its 16 bits, with the times of all its buckets. Returns now_s as
 * an answer of now will have it: a clock that jumps back makes nothing older. */
uint32_t gn_bucket_clock_set(struct gn_bucket_clock *c, struct gn_bucket *buckets, unsigned len, uint32_t now_s);

/* ---- Searches ---- */

/* The place of this id among the first `len`: nodes, then replacements. GN_BUCKET_NOWHERE: it is not there. */
unsigned gn_bucket_search(const struct gn_bucket *b, const struct gn_book *book, const struct gn_id *id, unsigned index,
                          unsigned len);
/* The first node from `from` on that has not answered after this moment; len: none. */
unsigned gn_bucket_next_silent(const struct gn_bucket *b, const struct gn_bucket_clock *c, uint32_t since_s,
                               unsigned from);
/* 8 bits that all addresses of a group (gn_addr_group) have in common. */
uint8_t gn_bucket_group_hash(uint64_t group);
/* Of the first `len`, those with an address of this group, without `except`. */
unsigned gn_bucket_count_group(const struct gn_bucket *b, const struct gn_book *book, unsigned len, uint64_t group,
                               const struct gn_id *except);

/* Which nodes gn_bucket_nearest_add takes. */
struct gn_bucket_wanted {
    const struct gn_id *self; /* whose buckets these are */
    const struct gn_id *target;
    const struct gn_id *except; /* may be NULL */
    bool any;                   /* also those that missed a query, or were silent for long */
    uint32_t since_s;           /* the others have answered since */
};

#define GN_BUCKET_NEAREST_MAX 128U

/* The nodes nearest to a target, while buckets are looked through. */
struct gn_bucket_nearest {
    const struct gn_book *book;
    const struct gn_bucket_clock *clock;
    struct gn_bucket_wanted wanted;
    uint64_t best[GN_BUCKET_NEAREST_MAX]; /* the distance, then the handle */
    uint32_t self_distance;               /* from us to the target */
    uint32_t except_distance;
    size_t cap;
    size_t len;
};

/* Begins an empty list of at most cap nodes. Borrows all that is given. */
void gn_bucket_nearest_init(struct gn_bucket_nearest *n, const struct gn_book *book,
                            const struct gn_bucket_clock *clock, const struct gn_bucket_wanted *wanted, size_t cap);
/* Looks through bucket `index`. `own`: it is the target's, and the first. */
void gn_bucket_nearest_add(struct gn_bucket_nearest *n, const struct gn_bucket *b, unsigned index, bool own);
/* Fills out, nearest first, and has their contacts fetched from memory. Returns how many. */
size_t gn_bucket_nearest_take(const struct gn_bucket_nearest *n, gn_book_handle *out);

/* Are places, heads and ids right for bucket `index`, and no id there twice? Slow. */
bool gn_bucket_is_sound(const struct gn_bucket *b, const struct gn_book *book, const struct gn_id *self,
                        unsigned index);

#endif
