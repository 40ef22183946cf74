/* overlay/kad/table/table.h - the routing table of Kademlia (Maymounkov and Mazieres 2002, section 2.2).
 *
 * Bucket i holds the nodes that share exactly i leading bits with the local id. The first buckets are larger than k,
 * which saves hops. A node enters the table only after it has replied to a query.
 *
 * A full bucket evicts dead nodes first. Otherwise it keeps a node in every sub-range of its ids, and then prefers
 * low round-trip times. The node that loses moves to the bucket's replacement cache.
 *
 * One address group (/24 or /48) may have 2 nodes in a bucket and 3 in the table. A table with fewer than k
 * subnets is narrow, and these limits would starve it. They then apply to each IP address, and a subnet may have k
 * nodes in a bucket. These surplus nodes yield to nodes of other subnets, and are removed when the table reaches k
 * subnets. Only this node's own subnet keeps its surplus nodes, so that a data centre remains a complete DHT when it
 * loses the rest of the network. That subnet has no limit for each IP address, because a server may run many nodes.
 * There are no limits with a network key, or for private addresses on a private network.
 */
#ifndef GN_OVERLAY_KAD_TABLE_TABLE_H
#define GN_OVERLAY_KAD_TABLE_TABLE_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/rng.h"
#include "base/slice.h"
#include "base/time.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/table/bucket.h"
#include "overlay/kad/table/peer_lifetime.h"
#include "overlay/kad/table/suspects.h"

#define GN_KAD_K 16U
#define GN_TABLE_REPLACEMENTS 8U /* Capacity of each bucket's replacement cache. */
#define GN_TABLE_WIDEST 128U
#define GN_TABLE_PER_GROUP 3U
#define GN_TABLE_BUCKET_PER_GROUP 2U
#define GN_TABLE_MISSES_MAX 3U
#define GN_TABLE_REFRESH_S 600U
#define GN_TABLE_BACKOFF_MAX 3U /* The refresh interval of a bucket doubles at most this many times. */

struct gn_table_counters {
    uint32_t added, replaced, dropped, refused_diversity;
};

struct gn_table {
    const struct gn_alloc *alloc;
    struct gn_book *book;
    struct gn_id self;
    bool allow_private; /* Peers with private addresses are accepted. */
    uint16_t refresh_s; /* Initial interval between refreshes of a bucket. */
    /* Private addresses are exempt from the limits on nodes per subnet, because the whole network is private. */
    bool exempt_private;
    bool has_network_key;      /* All addresses are exempt from the limits on nodes per subnet. */
    uint16_t subnets;          /* Number of nonzero counts in `cluster`, which approximates the number of subnets. */
    struct gn_bucket *buckets; /* The buckets. The array ends at the last bucket in use. */
    unsigned buckets_len;
    unsigned buckets_cap;
    uint32_t len; /* Number of entries, excluding the replacement caches. */
    struct gn_bucket_clock clock;
    uint32_t heard_s;        /* Time of the last reply from any peer. */
    uint32_t checks_left;    /* Number of entries whose `check` flag is set. */
    struct gn_lifetime life; /* Estimates the lifetime of the peers in the buckets. */
    /* The ping interval that is derived from the peer lifetime in `life`, before it is raised to at least refresh_s. */
    uint32_t ping_interval_s;
    struct gn_suspects suspects; /* The entries and replacements that have timed out since their last reply. */
    bool counted;                /* `counters` has changed. The code that collects the counters resets both fields. */
    bool has_surplus;            /* The table may hold nodes beyond the limits of their subnet. */
    uint64_t own_groups[2];      /* The subnets of this node's preferred IPv4 and IPv6 addresses, or 0. */
    /* For each 8-bit subnet hash, a 4-bit count of the entries and replacements that have it. The counts saturate at
     * 15. */
    uint8_t cluster[128];
    struct gn_table_counters counters;
};

/* Initialises an empty table. `alloc` and `book` must outlive it. `allow_private` is also the initial value of
 * `exempt_private`. */
void gn_table_init(struct gn_table *t, const struct gn_alloc *alloc, struct gn_book *book, const struct gn_id *self,
                   bool allow_private);
/* Releases all contacts and frees the table's memory. */
void gn_table_fini(struct gn_table *t);

/* Returns the capacity of a bucket: 128, 64 and 32 for the first three, and 16 for the rest. */
unsigned gn_table_bucket_cap(unsigned index);

/* Inserts or updates a node that has replied to a query. `rtt_us` is 0 if there is no measurement. Returns true if
 * the node is now in a bucket, and false if it is in the replacement cache or was not added. */
bool gn_table_answered(struct gn_table *t, gn_book_handle contact, gn_time_us rtt_us, gn_time_us now);
/* Records a timeout of a node. A second timeout is counted only if 2 s have passed since the first, and a third only
 * if 8 s have passed since the second. The third removes the entry, unless no peer at all has replied since the
 * first. */
void gn_table_missed(struct gn_table *t, const struct gn_id *id, gn_time_us now);
/* Removes a node. Returns false if the node was not in the table. */
bool gn_table_forget(struct gn_table *t, const struct gn_id *id);
/* Returns a node's entry, whose `contact` is 0 if the node is not in a bucket. The handle is valid until the table
 * changes. */
struct gn_table_entry gn_table_find(const struct gn_table *t, const struct gn_id *id);
/* Works like gn_table_find, but also searches the replacement cache. */
struct gn_table_entry gn_table_find_any(const struct gn_table *t, const struct gn_id *id);
/* Returns the number of entries in the bucket for this id. */
unsigned gn_table_bucket_len(const struct gn_table *t, const struct gn_id *id);
/* Returns true if `id` may be one of the k nodes closest to the local id. That is the case if the buckets that are
 * closer than the bucket of `id` hold fewer than k entries. */
bool gn_table_is_near(const struct gn_table *t, const struct gn_id *id);
/* Returns true if the table could use this contact, so that pinging it is worthwhile. */
bool gn_table_wants(const struct gn_table *t, const struct gn_contact *c, gn_time_us now);
/* Returns true if an entry may be returned to other nodes. It must have replied within 1.5 ping intervals and not
 * have timed out since. */
bool gn_table_is_live(const struct gn_table *t, struct gn_table_entry e, gn_time_us now);
size_t gn_table_live_len(const struct gn_table *t, gn_time_us now);
/* Returns true if at least `wanted` entries are live. */
bool gn_table_has_live(const struct gn_table *t, size_t wanted, gn_time_us now);

/* Returns true if the number of nodes in the subnet of `addr` is not limited at all. */
bool gn_table_is_exempt(const struct gn_table *t, const struct gn_addr *addr);
/* Returns true if the table has fewer than k subnets. */
bool gn_table_is_narrow(const struct gn_table *t);
bool gn_table_is_own_subnet(const struct gn_table *t, const struct gn_addr *addr);
/* Returns true if the subnet of `addr` may have surplus nodes. */
bool gn_table_admits_surplus(const struct gn_table *t, const struct gn_addr *addr);
/* Returns true if the subnet of `addr` is exempt, or if the table is narrow and the subnet has surplus nodes or this
 * node's public address. Such a subnet may be most of the network, so it needs more than one subnet's share of queries
 * and storage. */
bool gn_table_relies_on(const struct gn_table *t, const struct gn_addr *addr);

enum gn_table_which {
    GN_TABLE_LIKELY, /* Live entries that have been idle for less than the median peer lifetime. */
    GN_TABLE_LIVE,
    GN_TABLE_ANY,
};

struct gn_table_filter {
    const struct gn_id *target;
    const struct gn_id *except; /* A node to leave out, or NULL. */
    enum gn_table_which which;
    gn_time_us now;
};

/* Writes the handles of up to `cap` (1 to 128) nodes to `out`, closest to the target first, and returns their
 * number. The handles are valid until the table changes. */
size_t gn_table_closest(const struct gn_table *t, gn_book_handle *out, size_t cap,
                        const struct gn_table_filter *filter);

/* ---- Maintenance (maintain.c) ---- */
/* Flags every entry for a ping, after a network change. */
void gn_table_check_all(struct gn_table *t);
/* Returns the next entry that is flagged for a ping, and clears its flag. Returns 0 if there is none. */
gn_book_handle gn_table_next_check(struct gn_table *t);
/* Returns the idle time after which an entry is pinged. It is refresh_s, or up to four times as long if peers rarely
 * leave. */
uint32_t gn_table_ping_interval_s(const struct gn_table *t);
/* Sets the lifetime estimate and the refresh times as if the network had been stable for days. */
void gn_table_warm_start(struct gn_table *t, struct gn_rng *rng, gn_time_us now);
/* Writes up to `cap` entries that have timed out and are due for a retry to `out`, and returns their number. An
 * entry is returned again until it replies or times out. */
size_t gn_table_suspected(const struct gn_table *t, gn_book_handle *out, size_t cap, gn_time_us now);

/* The range of idle times after which entries are pinged. */
struct gn_table_silence {
    uint32_t from_s; /* Each entry is pinged after its own idle time, which lies between `from_s` and `until_s`. */
    uint32_t until_s;
    gn_time_us now;
};

/* Writes up to `cap` idle entries that are due for a ping to `out`, closest first, and returns their number. An
 * entry is returned again until it replies or times out. */
size_t gn_table_silent(const struct gn_table *t, gn_book_handle *out, size_t cap,
                       const struct gn_table_silence *silence);
/* Gives each entry a random time of its last reply, as if idle entries had been pinged for hours according to
 * `silence`. No entry is overdue afterwards. The simulator uses this for a warm start. */
void gn_table_spread_replies(struct gn_table *t, struct gn_rng *rng, const struct gn_table_silence *silence);
/* Records a lookup of `target`, which postpones the refresh of its bucket. */
void gn_table_touch(struct gn_table *t, const struct gn_id *target, gn_time_us now);
/* Returns the index of a bucket that needs a refresh, or -1. A bucket needs one if its interval has passed, or if it
 * has fewer than k nodes and was never looked up. The interval grows from 10 to 80 minutes while refreshes find no
 * new node. The buckets of the k closest nodes are skipped, because the self-lookup covers them. */
int gn_table_idle_bucket(struct gn_table *t, gn_time_us now);
/* Generates a random id in the range of bucket `index`. */
void gn_table_random_id(const struct gn_table *t, struct gn_id *out, unsigned index, struct gn_rng *rng);

/* Returns true if the table's invariants hold. This check is slow and is meant for tests and GN_CHECK_SLOW. */
bool gn_table_is_sound(const struct gn_table *t);

/* ---- Snapshot ---- */
#define GN_TABLE_SAVE_MAX 256U
#define GN_TABLE_SAVE_BYTES (3U + GN_TABLE_SAVE_MAX * 83U)
/* Writes a snapshot of the live entries to `out`, and returns its length. `cap` must be at least
 * GN_TABLE_SAVE_BYTES. The buckets are interleaved, each with its oldest entry first, because old nodes are the most
 * likely to stay (Kademlia, section 4.1). */
size_t gn_table_save(const struct gn_table *t, uint8_t *out, size_t cap, gn_time_us now);
/* Appends a lost peer to the snapshot in `out`, and returns the new length. In a full snapshot, the peer overwrites
 * the entry that is `rank` positions from the end. */
size_t gn_table_save_missing(uint8_t *out, const struct gn_contact *c, size_t rank);
/* Reads entry `index` of a snapshot if it is a lost peer. gn_table_saved returns such an entry without its address. */
bool gn_table_saved_missing(struct gn_contact *out, struct gn_slice snapshot, size_t index);
/* Reads entry `index` of a snapshot. Returns false if there is no such entry or the snapshot is invalid. The caller
 * must check that the address is usable. */
bool gn_table_saved(struct gn_contact *out, struct gn_slice snapshot, size_t index);

/* Prefetches the bucket for this id into the CPU cache. */
void gn_table_prefetch(const struct gn_table *t, const struct gn_id *id);
/* Prefetches the buckets that hold the k nodes closest to `target`. */
void gn_table_prefetch_closest(const struct gn_table *t, const struct gn_id *target);

#endif
