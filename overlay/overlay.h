/* overlay/overlay.h - the DHT of one node, as a state machine that turns inputs into effects.
 *
 * The algorithm is Kademlia (Maymounkov and Mazieres, 2002) with the parameters of docs/protocol/dht.md. The
 * overlay performs no I/O and must be used by one thread at a time. The inputs and effects are described in
 * overlay/io.h.
 */
#ifndef GN_OVERLAY_OVERLAY_H
#define GN_OVERLAY_OVERLAY_H

#include "overlay/env.h"
#include "overlay/io.h"

struct gn_book;
struct gn_overlay_counters;

enum gn_overlay_mode {
    GN_MODE_AUTO,   /* Acts as a client until dial-backs prove that the node is reachable. */
    GN_MODE_CLIENT, /* Sends queries, but never enters the routing tables of other nodes. */
    GN_MODE_SERVER, /* Acts as a server from the start, without a reachability test. */
};

/* Flags that turn features off, mostly so that their benefit can be measured. */
enum gn_overlay_without {
    GN_WITHOUT_REGION = 1U << 0,        /* Store and look up values only on the 16 closest nodes. */
    GN_WITHOUT_ALARM = 1U << 1,         /* Do not detect Sybil clusters around a target. */
    GN_WITHOUT_OPTIMISM = 1U << 2,      /* Write only after the lookup has finished, and wait for all replies. */
    GN_WITHOUT_SWEEP = 1U << 3,         /* Run a separate lookup for every republished key. */
    GN_WITHOUT_KEY_TRANSFER = 1U << 4,  /* Do not fetch missing records from neighbours. */
    GN_WITHOUT_HANDOFF = 1U << 5,       /* Do not republish the records of other nodes. */
    GN_WITHOUT_SUBNET_LIMITS = 1U << 6, /* Apply no limits per subnet. A node sets this if its network has a key. */
};

/* Overrides for the Kademlia parameters. A zero field selects the default of docs/protocol/dht.md, which
 * usually adapts to the network. All nodes of a network should use the same values. */
struct gn_overlay_tuning {
    uint8_t k;           /* A lookup finishes when this many of the closest nodes have replied (1 to 40). */
    uint8_t alpha;       /* Number of concurrent queries in a lookup (1 to 16). */
    uint8_t replicas;    /* A value is written to exactly this many of the closest nodes (1 to 40). */
    uint32_t slow_us;    /* Soft timeout, after which a lookup queries another node. At most one second. */
    uint32_t timeout_us; /* Hard timeout of a datagram query. At most GN_TUNING_TIMEOUT_MAX. */
    /* Seconds between bucket refreshes, lookups of this node's own id, and pings of idle contacts (60 to 3,600). */
    uint16_t refresh_s;
};
/* Largest configurable query timeout. The transport accepts replies for only three seconds. */
#define GN_TUNING_TIMEOUT_MAX GN_MS(2900)

struct gn_overlay_config {
    struct gn_id self;
    struct gn_overlay_tuning tuning;
    enum gn_overlay_mode mode;
    /* Accept peers with loopback and private addresses. On a private network they are exempt from the limits on
     * nodes per subnet. */
    bool allow_private;
    uint64_t store_bytes_max;    /* Maximum size of the record store. 0 selects 64 MiB. */
    uint32_t keys_per_group_max; /* Maximum number of records from one /24 or /48. 0 selects 1,000. */
    /* Maximum number of provider records per key, at most 512. 0 selects 500. One /24 or /48 subnet may use an
     * eighth of them. */
    uint32_t providers_per_key_max;
    uint32_t lookups_max; /* Maximum number of concurrent operations. 0 selects 256. */
    uint8_t paths;        /* Number of disjoint lookup paths for writes and secure lookups, at most 8. 0 selects 4. */
    uint8_t without;      /* Bits of enum gn_overlay_without. */
    /* An address book that simulated nodes share, or NULL for a private one. It must outlive the overlay. */
    struct gn_book *book;
    /* Counters that simulated nodes share, or NULL for private counters. They must outlive the overlay. */
    struct gn_overlay_counters *counters;
};

/* Event counts since the overlay was created. */
struct gn_overlay_counters {
    uint64_t queries_sent, queries_received, replies_sent, replies_received, replies_late, replies_unknown;
    uint64_t timeouts_soft, timeouts_hard, retransmits;
    uint64_t lookups_started, lookups_done, lookups_failed;
    uint64_t stores_accepted, stores_refused, stores_quota, tokens_bad, records_bad;
    uint64_t contacts_added, contacts_replaced, contacts_dropped, contacts_refused_diversity;
    uint64_t rate_limited, malformed, outbox_full;
    uint64_t republished, expired;
    uint64_t probes_sent, probes_answered;
    uint64_t queries_for[GN_WHYS]; /* Queries and retransmissions, indexed by enum gn_query_why. */
    uint64_t density_alarms;       /* Lookups that detected a probable Sybil cluster around their target. */
};

/* One entry of the routing table. */
struct gn_peer_info {
    struct gn_contact contact;
    unsigned bucket;      /* Bucket index, which is the number of leading bits shared with this node's id. */
    bool live;            /* The peer has replied recently and has not timed out since. */
    bool replacement;     /* The peer is in the bucket's replacement cache. */
    gn_time_us srtt_us;   /* Smoothed round-trip time. 0 if unknown. */
    gn_time_us last_seen; /* Monotonic time of the last reply. */
    unsigned misses;
};

/* How well the node reaches its peers. */
struct gn_overlay_health {
    size_t responding;      /* Number of peers in the routing table whose latest query did not time out. */
    size_t notices_pending; /* Number of LEAVING notices that await a reply. */
    size_t unreached;       /* Number of silent nodes that peers named in the latest complete lookup. */
    bool is_cut_off; /* More than five nodes are unreached, and they are at least a third of the known servers. */
    /* The routing table is not empty, but every peer in it has timed out, or no peer has replied since a lookup
     * failed. */
    bool isolated;
    bool may_serve;   /* The node stores records for other machines, or may start to do so. */
    bool has_fetched; /* The node has fetched its share of the records from the peers that it knows. */
    uint32_t records_fetched;
    uint32_t declined;    /* Number of times that a supposed server has turned out to be a client. */
    bool is_private;      /* Every peer is in this node's private network (overlay/kad/reach/probe.h). */
    bool is_untranslated; /* No NAT separates this node from the peers outside its own IPv4 network. */
    bool is_narrow;       /* The limits per subnet are relaxed (overlay/kad/table/table.h). */
    gn_time_us heard_at;  /* Time of the latest reply from any peer, rounded down to a second. */
};

struct gn_overlay;

/* Creates an overlay and stores it in `out`. `config` is copied, and `env` must outlive the overlay. `now` is
 * monotonic time, and `wall` is in seconds since 1970. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_overlay_new(struct gn_overlay **out, const struct gn_overlay_config *config,
                                         const struct gn_env *env, gn_time_us now, gn_wall_s wall);
/* Frees the overlay, which may be NULL. Running operations end without a DONE event. */
void gn_overlay_free(struct gn_overlay *o);

/* Processes one input and appends the resulting effects to `out`. Returns an error if the input is rejected, for
 * example GN_E_INVALID for a bad command, GN_E_MALFORMED for a bad message, or GN_E_NO_MEMORY. Due timers run even
 * then, so the caller must always process the effects. The overlay remains usable after every error. */
GN_MUST_CHECK enum gn_err gn_overlay_step(struct gn_overlay *o, struct gn_outbox *out, const struct gn_input *in);

#define GN_OVERLAY_TABLE_BYTES 21251U /* Maximum length of a routing table snapshot. */
/* Writes a snapshot of the routing table to `out`, in the format of GN_STORE_SAVE_TABLE, and returns its length. `cap`
 * must be at least GN_OVERLAY_TABLE_BYTES. */
size_t gn_overlay_table(const struct gn_overlay *o, uint8_t *out, size_t cap);

/* Scales a timeout to the network's latency. Returns `timeout` unchanged if peers reply within about half a second,
 * and up to six times as much on a slower network. */
gn_time_us gn_overlay_stretch(const struct gn_overlay *o, gn_time_us timeout);

/* Returns the time at which the next GN_IN_TIMER input is due, or GN_TIME_NEVER if no timer is set. */
gn_time_us gn_overlay_deadline(const struct gn_overlay *o);

/* Adds a contact to the routing table as if it had just replied after `rtt_us`. A simulation uses this to start with
 * an established network. `contact` is a handle in the shared address book. */
void gn_overlay_assume(struct gn_overlay *o, uint32_t contact, gn_time_us rtt_us, gn_time_us now);
/* Sets the estimate of the network size, as if recent lookups had measured `nodes` DHT servers. */
void gn_overlay_assume_size(struct gn_overlay *o, uint32_t nodes, gn_time_us now);
/* Spreads the maintenance timers randomly, as if the node had been running for hours. This is meant for simulations. */
void gn_overlay_ripen(struct gn_overlay *o, gn_time_us now);
/* Works like gn_overlay_ripen, and also assumes that no node has joined or left during that time. */
void gn_overlay_ripen_calm(struct gn_overlay *o, gn_time_us now);

/* These functions prefetch an overlay into the CPU cache, for a driver that runs many overlays. Call
 * gn_overlay_prefetch first. Call gn_overlay_prefetch_parts a little later to load the structures that the overlay
 * points to. */
void gn_overlay_prefetch(const struct gn_overlay *o);
void gn_overlay_prefetch_parts(const struct gn_overlay *o);
/* Prefetches the data for a query from `from` for `target`, or for a reply if `target` is NULL. Call it after
 * gn_overlay_prefetch_parts. */
void gn_overlay_prefetch_for(const struct gn_overlay *o, const struct gn_id *from, const struct gn_id *target);

/* ---- Read-only inspection ---- */
/* Returns the overlay's counters, which each step updates. */
const struct gn_overlay_counters *gn_overlay_counters(const struct gn_overlay *o);
/* Returns the number of contacts in the routing table, excluding the replacement caches. */
size_t gn_overlay_peers_len(const struct gn_overlay *o);
/* Writes up to `cap` contacts to `out`, and returns the total number. The buckets are listed from farthest to
 * closest, followed by the replacement caches. */
size_t gn_overlay_peers(const struct gn_overlay *o, struct gn_peer_info *out, size_t cap);
/* Writes up to `cap` contacts of one bucket and its replacement cache to `out`, and returns their total number.
 * `bucket` must be less than gn_overlay_buckets_len. Bucket 0 is the farthest. */
size_t gn_overlay_bucket(const struct gn_overlay *o, unsigned bucket, struct gn_peer_info *out, size_t cap);
/* Works like gn_overlay_bucket, but writes pointers that are valid until the next step. `waiting` receives the
 * number of contacts in the replacement cache. */
size_t gn_overlay_contacts(const struct gn_overlay *o, unsigned bucket, const struct gn_contact **out, size_t cap,
                           size_t *waiting);
/* Returns the number of buckets up to the deepest bucket that has been used. */
unsigned gn_overlay_buckets_len(const struct gn_overlay *o);
/* Returns the name of a query purpose for reports and metrics, such as "user" or "liveness". */
const char *gn_overlay_why(enum gn_query_why why);
/* Returns true if the node currently acts as a DHT server. */
bool gn_overlay_is_server(const struct gn_overlay *o);
/* Returns the address at which a majority of peers sees this node. The family is GN_ADDR_NONE until three peers
 * agree. It is always GN_ADDR_NONE for a simulated node with shared state and a fixed mode. */
struct gn_addr gn_overlay_observed(const struct gn_overlay *o);
/* Returns true if the overlay would use the sender's contact in this query. Otherwise the driver can skip verifying
 * the contact's signature and leave gn_input_query.has_self false. */
bool gn_overlay_wants_sender(struct gn_overlay *o, const struct gn_contact *sender, struct gn_slice body);
/* Returns true if `addr` is an external address from GN_IN_SELF and dial-backs have proved that it is reachable. */
bool gn_overlay_is_proved(const struct gn_overlay *o, const struct gn_addr *addr);
/* Returns true if dial-backs have proved that any address of the node is reachable. A server may only presume that. */
bool gn_overlay_is_dialled_back(const struct gn_overlay *o);
/* Returns true if this node is a DHT server for peers with addresses like `peer`. A node that chooses its own mode
 * needs a successful dial-back in the address family of `peer`. */
bool gn_overlay_is_reachable_from(const struct gn_overlay *o, const struct gn_addr *peer);
/* Returns true if peers have reached this node at a public address without its help, whatever its configured mode. */
bool gn_overlay_is_public(const struct gn_overlay *o);
/* Returns true if this node is a DHT server only because it presumes that it is reachable (overlay/kad/reach/probe.h).
 */
bool gn_overlay_is_presumed(const struct gn_overlay *o);
void gn_overlay_health(const struct gn_overlay *o, struct gn_overlay_health *out);
/* Returns a counter of the peers that have announced their departure. The counter wraps around. */
unsigned gn_overlay_departures(const struct gn_overlay *o);
/* Returns the number of nodes in the network as estimated from recent lookups, or 0 if there is no estimate yet.
 * `samples`, which may be NULL, receives the number of lookups used. With 4 or more, the error is nearly always
 * below 20%. */
uint32_t gn_overlay_network_size(const struct gn_overlay *o, unsigned *samples);
/* Returns the number of running operations that were started by commands. */
size_t gn_overlay_ops_len(const struct gn_overlay *o);
struct gn_publish_stats;
/* Fills `out` with the state of republishing. The structure is defined in overlay/kad/publish/publish.h. */
void gn_overlay_publish_stats(const struct gn_overlay *o, struct gn_publish_stats *out);
/* Returns true if the invariants of the routing table and timers hold. This check is slow and is meant for tests,
 * fuzzing and simulation. */
bool gn_overlay_is_sound(const struct gn_overlay *o);

#endif
