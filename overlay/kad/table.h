/* overlay/kad/table.h - the routing table: 256 k-buckets, wide at the top, of nodes that answered us.
 *
 * Life: caller's memory, gn_table_fini frees it; borrows the book. Threads: one owner. Purity: pure.
 * After Maymounkov and Mazieres, Kademlia (2002), section 2.2; bucket i holds nodes that share i leading bits with us.
 *
 * Only a node that answered one of our own queries enters. Which node stays in a full bucket: dead ones go first, then
 * every prefix below the bucket keeps a node, then the lower round-trip time wins; the loser waits in the replacement
 * cache. Per address group (/24, /48) at most 2 nodes in a bucket and 3 in the table; on a network of private addresses
 * those are exempt.
 */
#ifndef GN_OVERLAY_KAD_TABLE_H
#define GN_OVERLAY_KAD_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/rng.h"
#include "base/slice.h"
#include "base/time.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/bucket.h"
#include "overlay/kad/peer_lifetime.h"
#include "overlay/kad/suspects.h"

#define GN_KAD_K 16U
#define GN_TABLE_REPLACEMENTS 8U /* replacement cache of a bucket */
#define GN_TABLE_WIDEST 128U
#define GN_TABLE_PER_GROUP 3U
#define GN_TABLE_BUCKET_PER_GROUP 2U
#define GN_TABLE_MISSES_MAX 3U
#define GN_TABLE_REFRESH_S 600U
#define GN_TABLE_BACKOFF_MAX 3U /* doublings */

struct gn_table_counters {
    uint32_t added, replaced, dropped, refused_diversity;
};

struct gn_table {
    const struct gn_alloc *alloc;
    struct gn_book *book;
    struct gn_id self;
    bool allow_private;        /* private addresses are peers like any other */
    uint16_t refresh_s;        /* the range of a bucket is looked into so often, at first */
    bool exempt_private;       /* and no group of them is too large: the network is one of private addresses */
    struct gn_bucket *buckets; /* as far as the deepest one in use */
    unsigned buckets_len;
    unsigned buckets_cap;
    uint32_t len; /* entries in buckets */
    struct gn_bucket_clock clock;
    uint32_t heard_s;            /* last answer of any node */
    uint32_t checks_left;        /* entries with `check` */
    struct gn_lifetime life;     /* of nodes in buckets */
    uint32_t ping_interval_s;    /* what that means for gn_table_patience_s */
    struct gn_suspects suspects; /* entries and replacements with misses */
    bool counted;                /* `counters` have changed; the caller that takes them resets both */
    uint8_t cluster[128]; /* entries and replacements by the hash of their group: 4 bits each, 15 = at least so many */
    struct gn_table_counters counters;
};

/* Borrows alloc and book until gn_table_fini. allow_private sets exempt_private, too; a caller that knows better
 * changes it.
 */
void gn_table_init(struct gn_table *t, const struct gn_alloc *alloc, struct gn_book *book, const struct gn_id *self,
                   bool allow_private);
/* Drops all contacts. */
void gn_table_fini(struct gn_table *t);

/* Size of bucket `index`: 128, 64, 32, 16, 16, ... */
unsigned gn_table_bucket_cap(unsigned index);

/* `contact` (a live handle) answered a query of ours. rtt_us: 0 = not measurable. Enters it, or refreshes it and its
 * epoch key and address. True: it is in a bucket now. False: in the replacement cache, refused, or no memory. */
bool gn_table_answered(struct gn_table *t, gn_book_handle contact, gn_time_us rtt_us, gn_time_us now);
/* A query to this id was not answered. Misses count only apart from each other (2 s, then 8 s); the third drops the
 * entry, unless no node at all has answered since: then our own network is down. */
void gn_table_missed(struct gn_table *t, const struct gn_id *id, gn_time_us now);
/* Drops the node. False: it was not there. */
bool gn_table_forget(struct gn_table *t, const struct gn_id *id);
/* With contact 0: it is not in a bucket. The contact is borrowed until the next change. */
struct gn_table_entry gn_table_find(const struct gn_table *t, const struct gn_id *id);
/* The same, also in the replacement cache. */
struct gn_table_entry gn_table_find_any(const struct gn_table *t, const struct gn_id *id);
/* Entries of the bucket that this id belongs to. */
unsigned gn_table_bucket_len(const struct gn_table *t, const struct gn_id *id);
/* Fewer than k nodes share more bits with us than this id, it may be one of our neighbours. */
bool gn_table_is_near(const struct gn_table *t, const struct gn_id *id);
/* Would a node of this id and address, if it answered, find a place? For candidates: is a ping worth it? */
bool gn_table_wants(const struct gn_table *t, const struct gn_contact *c, gn_time_us now);
/* Answered within 1.5 times gn_table_patience_s and no open miss: may be handed on to others. */
bool gn_table_is_live(const struct gn_table *t, struct gn_table_entry e, gn_time_us now);
size_t gn_table_live_len(const struct gn_table *t, gn_time_us now);
/* At least `wanted` are live. Stops counting there. */
bool gn_table_has_live(const struct gn_table *t, size_t wanted, gn_time_us now);

enum gn_table_which {
    GN_TABLE_LIKELY, /* live, and not silent for longer than half of all nodes last here */
    GN_TABLE_LIVE,
    GN_TABLE_ANY,
};

struct gn_table_filter {
    const struct gn_id *target;
    const struct gn_id *except; /* left out; may be NULL */
    enum gn_table_which which;
    gn_time_us now;
};

/* Fills out with the handles of at most cap (1..128) nodes nearest to the target, nearest first. The handles are
 * borrowed until the next change of the table. */
size_t gn_table_closest(const struct gn_table *t, gn_book_handle *out, size_t cap,
                        const struct gn_table_filter *filter);

/* ---- Upkeep (kad/maintain.c) ---- */
/* Every entry wants a ping: the network changed. */
void gn_table_check_all(struct gn_table *t);
/* The next entry that is to be checked, which then no longer is; 0: none. */
gn_book_handle gn_table_next_check(struct gn_table *t);
/* For how long an entry may be silent before it is asked: refresh_s; up to four times that where nodes stay for days.
 */
uint32_t gn_table_ping_interval_s(const struct gn_table *t);
/* As if its nodes had been asked for days, and none had come or gone. */
void gn_table_warm_start(struct gn_table *t, struct gn_rng *rng, gn_time_us now);
/* Fills at most cap entries whose open miss may be checked again; the same ones until they answer or miss again. */
size_t gn_table_suspected(const struct gn_table *t, gn_book_handle *out, size_t cap, gn_time_us now);

/* For how long a node has to be silent to need a ping. */
struct gn_table_silence {
    uint32_t from_s; /* each entry has a moment of its own between these two */
    uint32_t until_s;
    gn_time_us now;
};

/* Fills at most cap entries without a miss whose moment has come, the nearest to us first; the same ones until they
 * answer or miss. */
size_t gn_table_silent(const struct gn_table *t, gn_book_handle *out, size_t cap,
                       const struct gn_table_silence *silence);
/* A lookup for target was made. */
void gn_table_touch(struct gn_table *t, const struct gn_id *target, gn_time_us now);
/* Index of a bucket whose range should be looked into: never yet, and it has less than k nodes; or not for ten minutes,
 * which become 20, 40, 80 as long as that shows no new node or the bucket is full. Not one of the last buckets that
 * have k nodes together: a lookup of our own id sees all of those. -1: none. */
int gn_table_idle_bucket(struct gn_table *t, gn_time_us now);
/* A random id in the range of bucket `index`. */
void gn_table_random_id(const struct gn_table *t, struct gn_id *out, unsigned index, struct gn_rng *rng);

/* Walks everything; true when places, sizes, limits and counts hold. For GN_CHECK_SLOW and tests. */
bool gn_table_is_sound(const struct gn_table *t);

/* ---- Snapshot ---- */
#define GN_TABLE_SAVE_MAX 256U
#define GN_TABLE_SAVE_BYTES (3U + GN_TABLE_SAVE_MAX * 83U)
/* Fills out (cap >= GN_TABLE_SAVE_BYTES) with the live nodes, best first: a node of every bucket before the second of
 * any, and in a bucket the one that has been there longest: it is the likeliest to be there tomorrow (Kademlia, section
 * 4.1). Returns the length. */
size_t gn_table_save(const struct gn_table *t, uint8_t *out, size_t cap, gn_time_us now);
/* Adds a peer that does not answer any more to the snapshot in `out`. When it is full, those take the last places, by
 * their rank: 0, 1, ... Returns the new length. */
size_t gn_table_save_missing(uint8_t *out, const struct gn_contact *c, size_t rank);
/* The contact of this number, if it is such a peer; gn_table_saved gives it without an address. */
bool gn_table_saved_missing(struct gn_contact *out, struct gn_slice snapshot, size_t index);
/* Reads contact number `index` of a snapshot. False: there is none, or the bytes are not a snapshot of version 1.
 * Addresses that must not be sent to are skipped by the caller. */
bool gn_table_saved(struct gn_contact *out, struct gn_slice snapshot, size_t index);

/* The bucket of this id will be looked into: as gn_prefetch. */
void gn_table_prefetch(const struct gn_table *t, const struct gn_id *id);
/* The same for the buckets that hold the k nearest to a target. */
void gn_table_prefetch_closest(const struct gn_table *t, const struct gn_id *target);

#endif
