/* overlay/kad/table/bucket.h - a k-bucket and its replacement cache, at 12 bytes per node.
 *
 * A zeroed structure is an empty bucket. One memory block holds a column for each attribute. In each column, the
 * bucket's nodes precede the replacement cache. A search therefore reads only the column that it needs, eight entries
 * at a time (scan.h).
 *
 * All ids in a bucket share a prefix. The 16 bits after that prefix are called the head, and they decide most
 * comparisons.
 *
 * Times are stored as 16-bit seconds since a base that advances. Times older than about 9 hours may be rounded up to
 * the base.
 */
#ifndef GN_OVERLAY_KAD_TABLE_BUCKET_H
#define GN_OVERLAY_KAD_TABLE_BUCKET_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/rtt.h"

#define GN_BUCKET_HEAD_BITS 16U
#define GN_BUCKET_NOWHERE UINT32_MAX /* An index that means "not found". */

/* An unpacked copy of a routing table entry. */
struct gn_table_entry {
    gn_book_handle contact; /* The node's contact, or 0 if the routing table has no such entry. */
    uint32_t answered_s;    /* Time of the node's last reply. */
    struct gn_rtt_kept rtt;
    uint8_t group;  /* An 8-bit hash of the node's subnet (/24 or /48). Most subnet comparisons need only this hash. */
    uint8_t misses; /* Number of timeouts since the last reply. The retry times are kept in suspects.h. */
    bool check;     /* The node should be pinged soon, for example after a network change. */
};

struct gn_bucket_link {
    gn_book_handle contact : GN_BOOK_HANDLE_BITS;
    unsigned misses : 3;
    bool check : 1;
};

static_assert(sizeof(struct gn_bucket_link) == 4,
              "a routing table entry must stay small, because these entries dominate a node's memory");

struct gn_bucket {
    /* The array of contact handles, which is also the start of the bucket's memory block. NULL until a node is
     * added. */
    struct gn_bucket_link *links;
    uint32_t due_s;         /* Time at which the next refresh is due. */
    uint8_t len;            /* Number of nodes, excluding the replacement cache. */
    uint8_t cap;            /* Allocated capacity for nodes and replacements together. */
    uint8_t len_at_refresh; /* Number of nodes at the last refresh. */
    unsigned replacements_len : 4;
    unsigned backoff_steps : 2; /* Number of consecutive refreshes that found no new node. */
    bool touched : 1;           /* A lookup has searched the part of the id space that this bucket covers. */
};

static_assert(sizeof(struct gn_bucket) <= 16, "four buckets must fit into one cache line");

/* The time base that all buckets of a routing table share. */
struct gn_bucket_clock {
    uint32_t base_s;
};

/* Returns the 16 bits of `id` that follow the common prefix of bucket `index`. These bits are called the head. */
static inline uint16_t gn_bucket_head(const struct gn_id *id, unsigned index)
{
    unsigned from = index + 1U, at = from / 8U;
    uint32_t bits = 0;

    if (from <= GN_BUCKET_HEAD_BITS) { /* This is by far the most common case. */
        return (uint16_t)(gn_load_u32(id->b) >> (GN_BUCKET_HEAD_BITS - from));
    }
    for (unsigned i = 0; i < 3U; i++) {
        bits = bits << 8U | (at + i < GN_ID_BYTES ? id->b[at + i] : 0U);
    }
    return (uint16_t)(bits >> (8U - from % 8U));
}

/* ---- Column accessors, which require a non-empty bucket ---- */

static inline uint16_t *gn_bucket_heads(const struct gn_bucket *b)
{
    return (uint16_t *)(void *)(b->links + b->cap);
}

static inline uint16_t *gn_bucket_times(const struct gn_bucket *b)
{
    return gn_bucket_heads(b) + b->cap;
}

/* ---- Single entries ---- */

/* Returns the number of entries, including the replacement cache. */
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

/* Returns the first `bits` bits of an entry's id after the bucket's common prefix. */
static inline unsigned gn_bucket_prefix(const struct gn_bucket *b, unsigned at, unsigned bits)
{
    return (unsigned)gn_bucket_heads(b)[at] >> (GN_BUCKET_HEAD_BITS - bits);
}

struct gn_table_entry gn_bucket_get(const struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at);
void gn_bucket_prefetch(const struct gn_bucket *b); /* Prefetches the bucket's arrays into the CPU cache. */
/* Prefetches the contacts of `len` entries, starting at index `from`. */
void gn_bucket_expect(const struct gn_bucket *b, const struct gn_book *book, unsigned from, unsigned len);
/* Returns a pseudo-random number for an entry. The number changes with each reply from the node. */
uint32_t gn_bucket_jitter(const struct gn_bucket *b, unsigned at);
void gn_bucket_set_misses(struct gn_bucket *b, unsigned at, unsigned misses);
/* Sets or clears the flag that requests a ping for an entry. Returns the previous value. */
bool gn_bucket_set_check(struct gn_bucket *b, unsigned at, bool check);

/* ---- Adding and removing entries ---- */

void gn_bucket_fini(struct gn_bucket *b, const struct gn_alloc *alloc);
/* Ensures that there is capacity for one more entry, growing to at most `cap_max` entries. */
GN_MUST_CHECK enum gn_err gn_bucket_reserve(struct gn_bucket *b, const struct gn_alloc *alloc, unsigned cap_max);
/* Overwrites the entry at index `at`. */
void gn_bucket_set(struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at, const struct gn_table_entry *e,
                   uint16_t head);
/* Appends an entry to the bucket or to its replacement cache. The caller must have reserved capacity. */
void gn_bucket_add(struct gn_bucket *b, const struct gn_bucket_clock *c, const struct gn_table_entry *e, uint16_t head,
                   bool replacement);
/* Removes and returns the entry at index `at`. The other entries keep their order. */
struct gn_table_entry gn_bucket_take(struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at);
/* Advances the time base, and adjusts all buckets, if `now_s` would no longer fit in 16 bits. Returns the timestamp
 * to store for the current time, which is never before the base. */
uint32_t gn_bucket_clock_set(struct gn_bucket_clock *c, struct gn_bucket *buckets, unsigned len, uint32_t now_s);

/* ---- Searches ---- */

/* Returns the index of an id among the first `len` entries, or GN_BUCKET_NOWHERE. */
unsigned gn_bucket_search(const struct gn_bucket *b, const struct gn_book *book, const struct gn_id *id, unsigned index,
                          unsigned len);
/* Returns the first index from `from` on whose node has not replied after `since_s`, or b->len if there is none. */
unsigned gn_bucket_next_silent(const struct gn_bucket *b, const struct gn_bucket_clock *c, uint32_t since_s,
                               unsigned from);
/* Returns an 8-bit hash of a subnet, as returned by gn_addr_group. */
uint8_t gn_bucket_group_hash(uint64_t group);

enum gn_bucket_alike { GN_BUCKET_SAME_SUBNET, GN_BUCKET_SAME_IP };

/* Counts the nodes other than `c` among the first `len` entries that share its subnet or its IP address. */
unsigned gn_bucket_count_alike(const struct gn_bucket *b, const struct gn_book *book, unsigned len,
                               const struct gn_contact *c, enum gn_bucket_alike by);

/* The filter that gn_bucket_nearest_add applies. */
struct gn_bucket_wanted {
    const struct gn_id *self; /* Id of the node that owns the buckets. */
    const struct gn_id *target;
    const struct gn_id *except; /* A node to leave out, or NULL. */
    bool any;                   /* Also accept nodes that have timed out or have been idle for long. */
    uint32_t since_s;           /* Unless `any` is set, a node must have replied at or after this time. */
};

#define GN_BUCKET_NEAREST_MAX 128U

/* The state of a search for the nodes closest to a target. */
struct gn_bucket_nearest {
    const struct gn_book *book;
    const struct gn_bucket_clock *clock;
    struct gn_bucket_wanted wanted;
    /* The closest nodes so far, closest first. Each element has the distance in its upper 32 bits and the contact
     * handle in its lower 32 bits. */
    uint64_t best[GN_BUCKET_NEAREST_MAX];
    uint32_t self_distance; /* Distance between the local id and the target. */
    uint32_t except_distance;
    size_t cap;
    size_t len;
};

/* Starts a search for up to `cap` nodes. The book, the clock and the ids in `wanted` must outlive the search. */
void gn_bucket_nearest_init(struct gn_bucket_nearest *n, const struct gn_book *book,
                            const struct gn_bucket_clock *clock, const struct gn_bucket_wanted *wanted, size_t cap);
/* Searches bucket `index`. `own` marks the bucket that contains the target, which must be searched first. */
void gn_bucket_nearest_add(struct gn_bucket_nearest *n, const struct gn_bucket *b, unsigned index, bool own);
/* Writes the result to `out`, closest first, and prefetches the contacts. Returns the number of nodes. */
size_t gn_bucket_nearest_take(const struct gn_bucket_nearest *n, gn_book_handle *out);

/* Returns true if all entries belong in bucket `index`, their stored id bits are correct, and no id occurs twice.
 * This check is slow. */
bool gn_bucket_is_sound(const struct gn_bucket *b, const struct gn_book *book, const struct gn_id *self,
                        unsigned index);

#endif
