/* overlay/overlay.h - the peer-to-peer core of one node: an input goes in, effects come out.
 *
 * Life: gn_overlay_new .. gn_overlay_free; borrows env. Threads: one at a time. Purity: pure.
 * Kademlia after Maymounkov and Mazieres (2002) with the parameters of docs/reference/protocol.md.
 */
#ifndef GN_OVERLAY_OVERLAY_H
#define GN_OVERLAY_OVERLAY_H

#include "overlay/env.h"
#include "overlay/io.h"

struct gn_book;
struct gn_overlay_counters;

enum gn_overlay_mode {
    GN_MODE_AUTO,   /* client until enough dial-backs prove that others reach us */
    GN_MODE_CLIENT, /* asks, is never in a table */
    GN_MODE_SERVER, /* answers, from the start (by configuration, or on a private network) */
};

/* What a node does without: for measuring what each is worth (docs/design, tests/bench/bench_growth.c). */
enum gn_overlay_without {
    GN_WITHOUT_REGION = 1U << 0,       /* values go to the 16 closest, and are looked for there */
    GN_WITHOUT_ALARM = 1U << 1,        /* a cluster around a target is not noticed */
    GN_WITHOUT_OPTIMISM = 1U << 2,     /* a put writes when its lookup is over, and ends when all have answered */
    GN_WITHOUT_SWEEP = 1U << 3,        /* every key that is published again has a lookup of its own */
    GN_WITHOUT_KEY_TRANSFER = 1U << 4, /* neighbours are not asked for the values that we are to hold */
};

/* What others of this trade set by hand. Zero: as it is in docs/reference/protocol.md, where most adapts to the
 * network. All nodes of a network should have the same. */
struct gn_overlay_tuning {
    uint8_t k;           /* a lookup ends when so many of the closest have answered; 1 .. 16 */
    uint8_t alpha;       /* queries of a lookup at once; 1 .. 16 */
    uint8_t replicas;    /* a value is written to so many of the closest, and to no others; 1 .. 16 */
    uint32_t slow_us;    /* the place of a query in its lookup is free after this; at most a second */
    uint32_t timeout_us; /* a datagram query is dead after this; at most GN_TUNING_TIMEOUT_MAX */
    uint16_t refresh_s;  /* buckets, neighbours and silent contacts are looked at so often; a minute to an hour */
};
#define GN_TUNING_TIMEOUT_MAX GN_MS(2900) /* late answers are wanted for three seconds */

struct gn_overlay_config {
    struct gn_id self;
    struct gn_overlay_tuning tuning;
    enum gn_overlay_mode mode;
    bool allow_private; /* loopback and private addresses are peers like any other, exempt from diversity limits */
    uint64_t store_bytes_max;       /* 0 = 64 MiB */
    uint32_t keys_per_group_max;    /* 0 = 1,000 per writer /24 or /48 */
    uint32_t providers_per_key_max; /* 0 = 500; at most 512, an eighth per /24 or /48 */
    uint32_t lookups_max;           /* 0 = 256 operations at once */
    uint8_t paths;                  /* disjoint paths of writes and of secure lookups; 0 = 4, at most 8 */
    uint8_t without;                /* enum gn_overlay_without */
    struct gn_book *book; /* overlay/kad/address_book.h; NULL = its own. A simulation's nodes share one (borrowed) */
    struct gn_overlay_counters *counters; /* the same */
};

/* Since the start, each later a metric. */
struct gn_overlay_counters {
    uint64_t queries_sent, queries_received, replies_sent, replies_received, replies_late, replies_unknown;
    uint64_t timeouts_soft, timeouts_hard, retransmits;
    uint64_t lookups_started, lookups_done, lookups_failed;
    uint64_t stores_accepted, stores_refused, stores_quota, tokens_bad, records_bad;
    uint64_t contacts_added, contacts_replaced, contacts_dropped, contacts_refused_diversity;
    uint64_t rate_limited, malformed, outbox_full;
    uint64_t republished, expired;
    uint64_t probes_sent, probes_answered;
    uint64_t queries_for[GN_WHYS]; /* queries_sent and retransmits by purpose */
    uint64_t density_alarms;       /* lookups whose target is crowded by more nodes than there should be */
};

struct gn_peer_info {
    struct gn_contact contact;
    unsigned bucket;      /* common leading bits with us */
    bool live;            /* answered lately and no open miss: see gn_table_is_live */
    bool replacement;     /* in the replacement cache, not in the bucket */
    gn_time_us srtt_us;   /* 0 = unknown */
    gn_time_us last_seen; /* monotonic, of the last answer */
    unsigned misses;
};

struct gn_overlay;

GN_MUST_CHECK enum gn_err gn_overlay_new(struct gn_overlay **out, const struct gn_overlay_config *config,
                                         const struct gn_env *env, gn_time_us now, gn_wall_s wall);
void gn_overlay_free(struct gn_overlay *o);

/* Takes one input, appends its effects. Errors are about the input (INVALID command, MALFORMED body: counted, nothing
 * changed) or FATAL ones (NO_MEMORY: the input was not taken). The overlay stays usable after every error. */
GN_MUST_CHECK enum gn_err gn_overlay_step(struct gn_overlay *o, struct gn_outbox *out, const struct gn_input *in);

/* Fills out (cap >= GN_OVERLAY_TABLE_BYTES) with a snapshot of the table, as GN_STORE_SAVE_TABLE would keep it: for the
 * driver's exit. Returns its length. */
#define GN_OVERLAY_TABLE_BYTES 21251U
size_t gn_overlay_table(const struct gn_overlay *o, uint8_t *out, size_t cap);

/* Returns `timeout` if the peers reply within about half a second, and up to six times as much on a slower network. */
gn_time_us gn_overlay_stretch(const struct gn_overlay *o, gn_time_us timeout);

/* When a GN_IN_TIMER must come at the latest; GN_TIME_NEVER if nothing waits. */
gn_time_us gn_overlay_deadline(const struct gn_overlay *o);

/* Takes a contact for one that has just answered within rtt_us: for a simulation that begins with a grown network. It
 * is a handle of the book that the nodes share. */
void gn_overlay_assume(struct gn_overlay *o, uint32_t contact, gn_time_us rtt_us, gn_time_us now);
/* The node has been up for hours: its upkeep is due at random moments, not all at once. For the same simulation. */
void gn_overlay_ripen(struct gn_overlay *o, gn_time_us now);
/* And no node came or went meanwhile. */
void gn_overlay_ripen_calm(struct gn_overlay *o, gn_time_us now);

/* A hint for the processor's cache, for a driver of many overlays that knows which one comes next: fetches what a step
 * needs first and, when that has come, what it points to. Changes nothing. */
void gn_overlay_prefetch(const struct gn_overlay *o);
void gn_overlay_prefetch_parts(const struct gn_overlay *o);
/* After these: what a query of `from` for `target` needs, or (target NULL) its reply. */
void gn_overlay_prefetch_for(const struct gn_overlay *o, const struct gn_id *from, const struct gn_id *target);

/* ---- Looking in (never changes anything) ---- */
const struct gn_overlay_counters *gn_overlay_counters(const struct gn_overlay *o);
size_t gn_overlay_peers_len(const struct gn_overlay *o); /* in buckets, without replacements */
/* Fills at most cap entries, buckets from far to near, then replacements. Returns how many there are in all. */
size_t gn_overlay_peers(const struct gn_overlay *o, struct gn_peer_info *out, size_t cap);
/* The same of one bucket that there is, 0 being the farthest; and how many there are. */
size_t gn_overlay_bucket(const struct gn_overlay *o, unsigned bucket, struct gn_peer_info *out, size_t cap);
/* Only their contacts, of at most cap; *waiting: so many of all are in the replacement cache. Borrowed until the next
 * step. */
size_t gn_overlay_contacts(const struct gn_overlay *o, unsigned bucket, const struct gn_contact **out, size_t cap,
                           size_t *waiting);
unsigned gn_overlay_buckets_len(const struct gn_overlay *o);
/* The word for it in reports and metrics: "user", "liveness", ... */
const char *gn_overlay_why(enum gn_query_why why);
bool gn_overlay_is_server(const struct gn_overlay *o);
/* The address that a majority of peers sees us at; family NONE before three agree, and always for a node that shares
 * its book and is a server from the start. */
struct gn_addr gn_overlay_observed(const struct gn_overlay *o);
/* Would a step with this query do anything with its sender, if that is who it says? Only then its signature needs to be
 * verified for gn_input_query.has_self. */
bool gn_overlay_wants_sender(struct gn_overlay *o, const struct gn_contact *sender, struct gn_slice body);
/* Is this an outer address of GN_IN_SELF, and have dial-backs proved that strangers reach us there? */
bool gn_overlay_is_proved(const struct gn_overlay *o, const struct gn_addr *addr);
/* How many nodes the network has, as our last lookups tell; 0: not known yet. *samples (may be NULL): from so many
 * lookups; with 4 or more it is right within a fifth nearly always. */
uint32_t gn_overlay_network_size(const struct gn_overlay *o, unsigned *samples);
size_t gn_overlay_ops_len(const struct gn_overlay *o);
/* Is any of our own announcements behind, and by how much? See overlay/kad/publish.h. */
struct gn_publish_stats;
void gn_overlay_publish_stats(const struct gn_overlay *o, struct gn_publish_stats *out);
/* Walks all structures; true when they hold. Slow: for tests, fuzzing and simulation. */
bool gn_overlay_is_sound(const struct gn_overlay *o);

#endif
