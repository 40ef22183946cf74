/* overlay/kad/table/bucket.c - stores the entries of a k-bucket in columns, and searches them. */
#include "overlay/kad/table/bucket.h"

#include <string.h>

#include "base/check.h"
#include "base/prefetch.h"
#include "overlay/kad/table/scan.h"

/* The base of the 16-bit timestamps is advanced this many seconds before they would overflow. */
#define CLOCK_SLACK_S 60U

/* Bytes per entry in each of a bucket's arrays: contact handles, 16-bit id fragments, reply times, round-trip times
 * and subnet hashes. */
static const uint8_t widths[] = {sizeof(struct gn_bucket_link), sizeof(uint16_t), sizeof(uint16_t),
                                 sizeof(struct gn_rtt_kept), sizeof(uint8_t)};
#define NODE_BYTES \
    (sizeof(struct gn_bucket_link) + 2U * sizeof(uint16_t) + sizeof(struct gn_rtt_kept) + sizeof(uint8_t))

static struct gn_rtt_kept *rtts_of(const struct gn_bucket *b)
{
    return (struct gn_rtt_kept *)(void *)(gn_bucket_times(b) + b->cap);
}

static uint8_t *groups_of(const struct gn_bucket *b)
{
    return (uint8_t *)(rtts_of(b) + b->cap);
}

/* ---- Single entries ---- */

struct gn_table_entry gn_bucket_get(const struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at)
{
    GN_CHECK(at < gn_bucket_held(b));
    struct gn_bucket_link link = b->links[at];

    return (struct gn_table_entry){.contact = link.contact,
                                   .answered_s = gn_bucket_answered_s(b, c, at),
                                   .rtt = rtts_of(b)[at],
                                   .group = groups_of(b)[at],
                                   .misses = (uint8_t)link.misses,
                                   .check = link.check};
}

void gn_bucket_prefetch(const struct gn_bucket *b)
{
    gn_prefetch(b->links, b->cap * NODE_BYTES);
}

void gn_bucket_expect(const struct gn_bucket *b, const struct gn_book *book, unsigned from, unsigned len)
{
    for (unsigned i = 0; i < len; i++) {
        const gn_book_handle contact = b->links[from + i].contact;
        gn_book_prefetch(book, &contact, 1);
    }
}

uint32_t gn_bucket_jitter(const struct gn_bucket *b, unsigned at)
{
    uint32_t x = gn_bucket_heads(b)[at] ^ groups_of(b)[at] ^ gn_bucket_times(b)[at] * UINT32_C(0x85ebca6b);

    return x * UINT32_C(0x9e3779b1);
}

void gn_bucket_set_misses(struct gn_bucket *b, unsigned at, unsigned misses)
{
    GN_CHECK(at < b->len && misses < 8U);
    b->links[at].misses = misses & 7U;
}

bool gn_bucket_set_check(struct gn_bucket *b, unsigned at, bool check)
{
    GN_CHECK(at < b->len); /* Entries in the replacement cache are never pinged. */
    bool was = b->links[at].check;

    b->links[at].check = check;
    return was;
}

/* ---- Adding and removing entries ---- */

void gn_bucket_fini(struct gn_bucket *b, const struct gn_alloc *alloc)
{
    gn_alloc_free(alloc, b->links);
    *b = (struct gn_bucket){0};
}

enum gn_err gn_bucket_reserve(struct gn_bucket *b, const struct gn_alloc *alloc, unsigned cap_max)
{
    unsigned held = gn_bucket_held(b),
             /* Buckets grow in small steps, because they are most of a node's memory. */
        cap = b->cap + 4U + b->cap / 8U;
    size_t behind = NODE_BYTES;

    if (held < b->cap) {
        return GN_OK;
    }
    cap = cap < cap_max ? cap : cap_max;
    GN_CHECK(cap > held && cap <= UINT8_MAX);
    uint8_t *block = gn_alloc_resize(alloc, b->links, cap * NODE_BYTES);
    if (!block) {
        return GN_E_NO_MEMORY;
    }
    for (unsigned i = GN_ARRAY_LEN(widths); i-- > 0;) {
        /* Move the last column first, so that no column overwrites the next. */
        behind -= widths[i];
        memmove(block + cap * behind, block + b->cap * behind, (size_t)held * widths[i]);
    }
    b->links = (struct gn_bucket_link *)(void *)block;
    b->cap = (uint8_t)cap;
    return GN_OK;
}

/* Moves `count` entries from index `from` to index `to` in every column. */
static void move_bucket_nodes(struct gn_bucket *b, unsigned to, unsigned from, unsigned count)
{
    uint8_t *column = (uint8_t *)b->links;

    for (unsigned i = 0; count > 0 && i < GN_ARRAY_LEN(widths); i++) {
        memmove(column + (size_t)to * widths[i], column + (size_t)from * widths[i], (size_t)count * widths[i]);
        column += (size_t)b->cap * widths[i];
    }
}

void gn_bucket_set(struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at, const struct gn_table_entry *e,
                   uint16_t head)
{
    uint32_t since_s = e->answered_s > c->base_s ? e->answered_s - c->base_s : 0;

    /* The caller must have advanced the clock with gn_bucket_clock_set. */
    GN_CHECK(e->contact != 0 && since_s <= UINT16_MAX);
    GN_CHECK(at < gn_bucket_held(b));
    b->links[at] = (struct gn_bucket_link){
        .contact = e->contact & ((1U << GN_BOOK_HANDLE_BITS) - 1U), /* Every valid handle fits in this mask. */
        .misses = e->misses & 7U,
        .check = e->check,
    };
    gn_bucket_heads(b)[at] = head;
    gn_bucket_times(b)[at] = (uint16_t)since_s;
    rtts_of(b)[at] = e->rtt;
    groups_of(b)[at] = e->group;
}

void gn_bucket_add(struct gn_bucket *b, const struct gn_bucket_clock *c, const struct gn_table_entry *e, uint16_t head,
                   bool replacement)
{
    unsigned at = replacement ? gn_bucket_held(b) : b->len, behind = gn_bucket_held(b) - at;

    GN_CHECK(at + behind < b->cap);
    move_bucket_nodes(b, at + 1U, at, behind);
    if (replacement) {
        b->replacements_len++;
    } else {
        b->len++;
    }
    gn_bucket_set(b, c, at, e, head);
}

struct gn_table_entry gn_bucket_take(struct gn_bucket *b, const struct gn_bucket_clock *c, unsigned at)
{
    struct gn_table_entry e = gn_bucket_get(b, c, at);

    move_bucket_nodes(b, at, at + 1U, gn_bucket_held(b) - at - 1U);
    if (at < b->len) {
        b->len--;
    } else {
        b->replacements_len--;
    }
    return e;
}

static uint16_t shift_time(uint16_t time_s, uint32_t by_s)
{
    return time_s > by_s ? (uint16_t)(time_s - by_s) : 0;
}

uint32_t gn_bucket_clock_set(struct gn_bucket_clock *c, struct gn_bucket *buckets, unsigned len, uint32_t now_s)
{
    uint32_t since = now_s > c->base_s ? now_s - c->base_s : 0, by_s = since - UINT16_MAX / 2U;

    if (since <= UINT16_MAX - CLOCK_SLACK_S) {
        return c->base_s + since;
    }
    for (unsigned i = 0; i < len; i++) {
        unsigned held = gn_bucket_held(&buckets[i]);
        uint16_t *times = held > 0 ? gn_bucket_times(&buckets[i]) : NULL;

        for (unsigned j = 0; j < held; j++) {
            times[j] = shift_time(times[j], by_s);
        }
    }
    c->base_s += by_s;
    return now_s;
}

/* ---- Searches ---- */

static const struct gn_id *id_of(const struct gn_book *book, gn_book_handle h)
{
    return &gn_book_get(book, h)->id;
}

/* Returns the first index from `from` on whose entry has this id, or `len` if there is none. */
static unsigned next_of_id(const struct gn_bucket *b, const struct gn_book *book, const struct gn_id *id, uint16_t head,
                           unsigned len, unsigned from)
{
    const uint16_t *heads = len > 0 ? gn_bucket_heads(b) : NULL;
    unsigned at = gn_scan_find(heads, len, head, from);

    while (at < len && !gn_id_eq(id_of(book, b->links[at].contact), id)) {
        at = gn_scan_find(heads, len, head, at + 1U);
    }
    return at;
}

unsigned gn_bucket_search(const struct gn_bucket *b, const struct gn_book *book, const struct gn_id *id, unsigned index,
                          unsigned len)
{
    unsigned at = next_of_id(b, book, id, gn_bucket_head(id, index), len, 0);

    return at < len ? at : GN_BUCKET_NOWHERE;
}

unsigned gn_bucket_next_silent(const struct gn_bucket *b, const struct gn_bucket_clock *c, uint32_t since_s,
                               unsigned from)
{
    uint32_t last_s = since_s > c->base_s ? since_s - c->base_s : 0;

    if (b->len == 0 || since_s < c->base_s) {
        return b->len;
    }
    return gn_scan_most(gn_bucket_times(b), b->len, (uint16_t)(last_s < UINT16_MAX ? last_s : UINT16_MAX), from);
}

uint8_t gn_bucket_group_hash(uint64_t group)
{
    return (uint8_t)((group * UINT64_C(0x9e3779b97f4a7c15)) >> 56U);
}

unsigned gn_bucket_count_alike(const struct gn_bucket *b, const struct gn_book *book, unsigned len,
                               const struct gn_contact *c, enum gn_bucket_alike by)
{
    const uint64_t group = gn_addr_group(&c->addr);
    const uint8_t *groups = len > 0 ? groups_of(b) : NULL;
    uint8_t hash = gn_bucket_group_hash(group);
    unsigned n = 0;

    for (unsigned i = 0; i < len; i++) {
        const uint8_t *found = memchr(groups + i, hash, len - i);

        if (!found) {
            break;
        }
        i = (unsigned)(found - groups);
        const struct gn_contact *contact = gn_book_get(book, b->links[i].contact);

        n += (by == GN_BUCKET_SAME_IP ? gn_addr_same_ip(&contact->addr, &c->addr)
                                      : gn_addr_group(&contact->addr) == group) &&
             !gn_id_eq(&contact->id, &c->id);
    }
    return n;
}

/* ---- Closest nodes ---- */

/* The functions below use only the first 32 bits of the XOR distance, and treat id bits that the bucket does not
 * store as zero. This is enough for sorting, because nodes of different buckets differ in an earlier bit, and ties
 * are resolved with the full ids. */
static bool is_wanted(const struct gn_bucket_nearest *n, const struct gn_bucket *b, unsigned at)
{
    return n->wanted.any ||
           (gn_bucket_misses(b, at) == 0 && gn_bucket_answered_s(b, n->clock, at) >= n->wanted.since_s);
}

static bool is_nearer(const struct gn_bucket_nearest *n, uint64_t one, uint64_t other)
{
    if (one >> 32U != other >> 32U) {
        return one < other;
    }
    return gn_id_closer(n->wanted.target, id_of(n->book, (uint32_t)one), id_of(n->book, (uint32_t)other)) < 0;
}

/* Returns the distance of the farthest node in the result. */
static uint32_t last_of(const struct gn_bucket_nearest *n)
{
    return (uint32_t)(n->best[n->len - 1U] >> 32U);
}

/* Inserts a contact into the sorted result if it is close enough. Returns true if the contact was inserted. */
static bool consider_contact(struct gn_bucket_nearest *n, gn_book_handle contact, uint32_t distance)
{
    uint64_t one = (uint64_t)distance << 32U | contact;
    size_t at = n->len;

    if (distance == n->except_distance && n->wanted.except && gn_id_eq(id_of(n->book, contact), n->wanted.except)) {
        return false;
    }
    if (at < n->cap) {
        n->len++;
    } else if (!is_nearer(n, one, n->best[--at])) {
        return false;
    }
    for (; at > 0 && is_nearer(n, one, n->best[at - 1U]); at--) {
        n->best[at] = n->best[at - 1U];
    }
    n->best[at] = one;
    return true;
}

/* The position of one bucket's id range relative to the target. */
struct range {
    uint32_t nearest; /* The leading bits of the distance, which all nodes of the bucket share. */
    /* Bit position in the 32-bit distance of the 16 id bits that the bucket stores per node. 32 means that these
     * bits lie beyond the distance. */
    unsigned shift;
    uint16_t target;
};

static struct range range_of(const struct gn_bucket_nearest *n, unsigned index)
{
    struct range r = {.nearest = n->self_distance, .shift = 32U, .target = gn_bucket_head(n->wanted.target, index)};

    if (index < 31U) {
        r.shift = index + 1U;
        /* The bucket's nodes differ from the local id in bit `index`. */
        r.nearest = ((r.nearest >> (31U - index)) ^ 1U) << (31U - index);
    }
    return r;
}

static uint32_t distance_by_head(const struct range *r, uint16_t head)
{
    return r->nearest | (uint32_t)((uint64_t)(head ^ r->target) << 16U >> r->shift);
}

static uint32_t distance_of(const struct gn_bucket_nearest *n, const struct gn_id *id)
{
    unsigned index = gn_id_common_bits(n->wanted.self, id);
    struct range r = range_of(n, index);

    return distance_by_head(&r, gn_bucket_head(id, index));
}

/* Converts a maximum distance from the target into a maximum XOR distance on the 16 id bits that the bucket stores
 * per node. */
static uint16_t max_head_distance(const struct range *r, uint32_t distance)
{
    uint32_t behind = distance > r->nearest ? distance - r->nearest : 0;

    /* Buckets with a long common prefix hold few nodes, so their nodes need not be filtered by distance. */
    behind = r->shift <= 16U ? behind >> (16U - r->shift) : UINT16_MAX;
    return behind < UINT16_MAX ? (uint16_t)behind : UINT16_MAX;
}

/* Adds the bucket's nodes that are within `distance` of the target to the result. Once the result is full, only
 * nodes closer than its farthest node are added. */
static void consider_bucket(struct gn_bucket_nearest *n, const struct gn_bucket *b, unsigned index, uint32_t distance)
{
    const uint16_t *heads = b->len > 0 ? gn_bucket_heads(b) : NULL;
    struct range r = range_of(n, index);
    uint16_t near = max_head_distance(&r, n->len < n->cap ? distance : last_of(n));

    for (unsigned i = 0; i < b->len; i++) {
        i = near < UINT16_MAX ? gn_scan_near(heads, b->len, r.target, near, i) : i;
        if (i < b->len && is_wanted(n, b, i) &&
            consider_contact(n, b->links[i].contact, distance_by_head(&r, heads[i])) && n->len == n->cap) {
            near = max_head_distance(&r, last_of(n));
        }
    }
}

/* Searches the bucket that contains the target. Ids are uniformly distributed, so the first pass skips nodes beyond
 * the expected distance. If that finds too few nodes, a second pass considers all of them. */
static void consider_own(struct gn_bucket_nearest *n, const struct gn_bucket *b, unsigned own)
{
    uint64_t len = b->len, wanted = n->cap * 7U / 4U;

    if (own < 31U && len > wanted) {
        consider_bucket(n, b, own, (uint32_t)((UINT32_MAX >> (own + 1U)) * wanted / len));
    }
    if (n->len < n->cap) {
        n->len = 0;
        consider_bucket(n, b, own, UINT32_MAX);
    }
}

void gn_bucket_nearest_init(struct gn_bucket_nearest *n, const struct gn_book *book,
                            const struct gn_bucket_clock *clock, const struct gn_bucket_wanted *wanted, size_t cap)
{
    GN_CHECK(cap > 0 && cap <= GN_BUCKET_NEAREST_MAX);
    n->book = book; /* The fields are set one by one to avoid clearing the large `best` array. */
    n->clock = clock;
    n->wanted = *wanted;
    n->self_distance = gn_load_u32(wanted->self->b) ^ gn_load_u32(wanted->target->b);
    n->except_distance = wanted->except ? distance_of(n, wanted->except) : 0;
    n->cap = cap;
    n->len = 0;
}

void gn_bucket_nearest_add(struct gn_bucket_nearest *n, const struct gn_bucket *b, unsigned index, bool own)
{
    if (own) {
        GN_CHECK(n->len == 0);
        consider_own(n, b, index);
    } else {
        consider_bucket(n, b, index, UINT32_MAX);
    }
}

size_t gn_bucket_nearest_take(const struct gn_bucket_nearest *n, gn_book_handle *out)
{
    for (size_t i = 0; i < n->len; i++) {
        out[i] = (gn_book_handle)n->best[i];
    }
    gn_book_prefetch(n->book, out, n->len);
    return n->len;
}

/* ---- Invariants ---- */

bool gn_bucket_is_sound(const struct gn_bucket *b, const struct gn_book *book, const struct gn_id *self, unsigned index)
{
    /* Bitmap with one bit per 10-bit fragment of the ids seen so far. It avoids most searches for duplicate ids. */
    uint64_t seen[16] = {0};
    unsigned held = gn_bucket_held(b);

    for (unsigned i = 0; i < held; i++) {
        const struct gn_id *id = id_of(book, b->links[i].contact);
        uint16_t head = gn_bucket_heads(b)[i];
        bool first = (seen[head % 1024U / 64U] >> head % 64U & 1U) == 0;

        seen[head % 1024U / 64U] |= UINT64_C(1) << head % 64U;
        if (gn_id_common_bits(self, id) != index || head != gn_bucket_head(id, index) ||
            (!first && next_of_id(b, book, id, head, held, 0) != i)) {
            return false;
        }
    }
    return held <= b->cap;
}
