/* overlay/kad/lookup/lookup.h - the iterative node lookup of Kademlia (Maymounkov and Mazieres 2002, section 2.3).
 *
 * A lookup keeps a shortlist sorted by distance. It queries alpha nodes at a time until the k closest live nodes
 * have replied. A node in the shortlist passes through these states, and its reply is accepted until it is DEAD:
 *
 *   NEW     not queried yet
 *   ASKED   queried, and counts towards alpha
 *   SLOW    no longer counts towards alpha, but the lookup waits for it
 *   LATE    the lookup may finish without it (but see `exact`)
 *   DEAD    timed out, or sent an invalid reply
 *
 * A node is normally queried once. The exceptions are retransmissions, a repetition on a stream after TOO_BIG, and
 * one attempt at a second address, because a malicious node may have supplied the first.
 *
 * A lookup can use disjoint paths (S/Kademlia, Baumgart and Mies 2007). The starting contacts are divided among the
 * paths. Each node is queried by one path, and the contacts that it returns belong to that path, so a malicious node
 * misleads only one path. Each path has its own share of the shortlist and of alpha, and must finish by itself.
 *
 * The shortlist has at most two nodes of one subnet. If the subnet may have surplus nodes (table.h), that limit applies
 * to each IP address outside this node's own subnet, and the nodes after the two closest of a subnet are surplus. A
 * surplus node never evicts or replaces a node that is not surplus, so one subnet cannot keep a lookup from reaching
 * the others.
 *
 * A lookup can also have a reach. It then queries all nodes within that distance, however many there are
 * (docs/design/dht.md, "Hostile nodes").
 */
#ifndef GN_OVERLAY_KAD_LOOKUP_LOOKUP_H
#define GN_OVERLAY_KAD_LOOKUP_LOOKUP_H

#include <stddef.h>
#include <stdint.h>

#include "overlay/io.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/rpc.h"
#include "overlay/msg/msg.h"

struct gn_kad;

/* Capacity of the shortlist, which also limits the number of nodes that a lookup queries. */
#define GN_LOOKUP_NODES 64U
/* Capacity of the shortlist when a lookup covers a whole region of the key space or uses several disjoint paths. */
#define GN_LOOKUP_NODES_WIDE 248U
#define GN_LOOKUP_PATHS 4U /* Default number of disjoint paths for writes and secure lookups. */
#define GN_LOOKUP_PATHS_MAX 8U
#define GN_LOOKUP_PER_GROUP 2U
#define GN_LOOKUP_PER_CELL 4U
#define GN_LOOKUP_ALPHA 6U
#define GN_LOOKUP_ALPHA_LARGE 9U
#define GN_LOOKUP_ALPHA_HIGH_CHURN 4U
#define GN_LOOKUP_ALPHA_BACKGROUND 3U
#define GN_LOOKUP_ALPHA_FAST 10U
#define GN_LOOKUP_ALPHA_PATH 2U /* Concurrent queries per disjoint path. Background lookups use 1. */
/* Initial number of concurrent queries of a GET, if the closest contact's round-trip time is within
 * GN_LOOKUP_NEAR_US. A second round is then cheaper than three more queries, each of which may need a key agreement. */
#define GN_LOOKUP_ALPHA_NEAR 3U
#define GN_LOOKUP_NEAR_US GN_MS(10)
/* Replaces GN_LOOKUP_NEAR_US on a private network. It is higher because round-trip times there are often measured
 * while many nodes start together. */
#define GN_LOOKUP_NEAR_PRIVATE_US GN_MS(100)
#define GN_LOOKUP_RTT_STEP_US GN_MS(8)

enum gn_lookup_state {
    GN_LOOKUP_NEW,
    GN_LOOKUP_ASKED,
    GN_LOOKUP_SLOW,
    GN_LOOKUP_LATE,
    GN_LOOKUP_ANSWERED,
    GN_LOOKUP_DEAD,
};

/* The state of a node with respect to the record that an operation reads or writes (op.h). */
enum gn_lookup_holds {
    GN_LOOKUP_HOLDS_UNKNOWN,
    GN_LOOKUP_HOLDS_NOTHING,
    GN_LOOKUP_HOLDS_BEST,  /* The node has the best record found so far. */
    GN_LOOKUP_HOLDS_OLDER, /* The node has an older record than the best so far. */
    GN_LOOKUP_WRITES,      /* The pending lookup query to the node carries the record. */
    GN_LOOKUP_TOKEN_ASKED, /* A request for a write token is pending. */
    GN_LOOKUP_PUT_SENT,
    GN_LOOKUP_PUT_DEFERRED, /* The write waits until this node has the resources to send it. */
    GN_LOOKUP_SETTLED,      /* The write was acknowledged, was refused or timed out. */
};

#define GN_LOOKUP_NO_SLOT 0xffU

struct gn_lookup_node {
    /* Precomputed input for the node's 16-bit fingerprint. It is cached because every query lists the fingerprints
     * of most of the shortlist. */
    uint64_t mark_key[2];
    gn_book_handle contact; /* The node's contact, or 0 if this shortlist entry is free. */
    uint32_t distance;      /* The first 32 bits of the distance to the target. */
    uint32_t call;          /* Handle of the query that awaits this node's reply, or 0. */
    uint8_t state;          /* A value of enum gn_lookup_state. */
    uint8_t holds;          /* A value of enum gn_lookup_holds. */
    /* Shortlist index of the node that returned this contact, or GN_LOOKUP_NO_SLOT if the contact came from the
     * routing table. */
    uint8_t from;
    uint8_t depth; /* Number of lookup hops that led to this node. A contact from the routing table has depth 1. */
    uint8_t group; /* An 8-bit hash of the node's subnet (/24 or /48). Most subnet comparisons need only this hash. */
    /* Index of the disjoint lookup path that queried the node. Until the node is queried, it is the path that first
     * learned of it. */
    uint8_t path;
    uint8_t known_by;  /* Bit mask of the paths that have learned of the node. */
    uint8_t rtt_steps; /* Round-trip time in units of GN_LOOKUP_RTT_STEP_US. Set only if goal.quick is nonzero. */
    bool has_token : 1;
    bool resent : 1;
    bool is_surplus : 1; /* The shortlist has GN_LOOKUP_PER_GROUP closer nodes of the same subnet. */
    bool moved : 1;      /* The node has already been tried at another address. */
    bool by_stream : 1;
    bool token_renewed : 1; /* A second write token has been requested. */
    bool busy : 1;          /* The node replied BUSY, so it did not check its store. */
    bool is_client : 1;     /* The node replied CLIENT, so the lookup passes over it as if it were dead. */
};

struct gn_lookup_goal {
    struct gn_id target;
    uint8_t method;      /* GN_MSG_FIND_NODE, GN_MSG_GET or GN_MSG_GET_PROVIDERS. */
    uint8_t kind;        /* The kind of record that a GET requests. */
    uint8_t alpha_first; /* Concurrent queries per path until the first reply or timeout. 0 selects `alpha`. */
    uint8_t alpha;
    uint8_t wanted; /* Number of closest nodes that must reply. 0 selects k. */
    uint8_t why;    /* A value of enum gn_query_why. */
    bool want_token;
    /* This is an auxiliary lookup that searches around a suspected Sybil cluster (sybil_lookup.h). Its queries have
     * the owner GN_CALL_SIDE. */
    bool is_side;
    bool farther; /* Query up to GN_LOOKUP_NODES nodes instead of stopping after k replies. */
    /* The lookup must find the single closest node, so it waits until the query to that node has fully timed out. */
    bool exact;
    bool crawls;    /* Query each node within `reach` for its own id, which discovers every node of the region. */
    uint8_t paths;  /* Number of disjoint paths. 0 is treated as 1. */
    uint32_t reach; /* Every node within this 32-bit distance is queried. 0 queries only the k closest. */
    /* Distances to the target are divided into intervals of this width, and the shortlist takes at most
     * GN_LOOKUP_PER_CELL nodes from each. A power of two, or 0 for no limit. */
    uint32_t cell;
    /* Nodes within this distance of the target are very likely among the k closest, so they are queried even beyond
     * the concurrency limit. */
    uint32_t sure;
    /* While all known nodes are beyond this distance, the first queries go to the fastest nodes. 0 disables this. */
    uint32_t quick;
    /* A record that is attached to the queries to nodes that are likely to store it. It must outlive the lookup. */
    struct gn_slice record;
    uint32_t writes; /* Nodes within this 32-bit distance get `record` with their query. 0 disables this. */
    /* Nodes within this distance also get `record` with their query, but only if they are among the k closest of the
     * shortlist. */
    uint32_t writes_nearest;
    /* The operation id under which each step of the lookup is reported as a GN_OPEV_HOP event, or 0 for no events. */
    gn_op_id explain;
    uint32_t op; /* Handle of the operation to which the lookup's queries belong. */
};

struct gn_lookup {
    struct gn_lookup_goal goal;
    gn_time_us began;
    /* Indexes into `nodes`, sorted by distance to the target, closest first. The array shares the allocation of
     * `nodes`. */
    uint8_t *order;
    struct gn_lookup_node *nodes; /* The shortlist. NULL if the allocation failed or the lookup has ended. */
    uint64_t groups[4]; /* Bitmap of the 8-bit subnet hashes of the nodes that have been added to the shortlist. */
    uint8_t cap;
    uint8_t len;
    uint8_t gaps;        /* Number of shortlist entries that were freed by eviction and not reused yet. */
    uint8_t in_flight;   /* Number of nodes in the state GN_LOOKUP_ASKED. */
    uint8_t concurrency; /* Current limit for `in_flight`. */
    uint8_t next_path;   /* The disjoint lookup path that may send the next query. The paths take turns. */
    uint8_t started;     /* Bit mask of the paths that have had a reply or a timeout. */
    uint8_t writing;     /* Number of pending queries that carry the record. */
    uint8_t written;     /* Total number of queries that carried the record. */
    bool starved;        /* A query could not be sent, so gn_lookup_pump must be called again soon. */
    uint8_t hops_max;
    uint16_t queries, answers, timeouts;
    uint32_t slowest_us; /* The longest time that a reply has taken, including any write to the peer's disk. */
    bool has_hurried;    /* gn_lookup_hurry has marked a node as late. */
    uint64_t skipped;    /* A bitmap by id of the nodes that replies named, but that have failed recently. */
    /* The write token of each shortlist entry. Allocated when the first token arrives. */
    uint8_t (*tokens)[GN_MSG_TOKEN_BYTES];
};

/* Fills the shortlist from the routing table, without sending queries. If memory runs out, `l->nodes` is NULL. */
void gn_lookup_start(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup_goal *goal);
/* Creates a finished lookup in which the given nodes count as having replied. Returns false if memory runs out. */
bool gn_lookup_start_known(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup_goal *goal,
                           const gn_book_handle *nodes, size_t len);
/* Returns true if the contact closest to the target has a short round-trip time (GN_LOOKUP_NEAR_US). */
bool gn_lookup_is_near(const struct gn_kad *k, const struct gn_id *target);
/* Refills the shortlist from the routing table if the lookup finished with a full shortlist and fewer than k
 * replies. This happens at most once. Malicious nodes may have filled the list with nodes that do not exist. */
void gn_lookup_refill(struct gn_kad *k, struct gn_lookup *l);
/* Adds a contact that the lookup did not find itself, such as a contact from a bootstrap node. */
void gn_lookup_offer(struct gn_kad *k, struct gn_lookup *l, const struct gn_contact *c);
/* Enlarges the shortlist and adds the nodes that replied to another lookup. */
void gn_lookup_join(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup *other);
/* Sends as many queries as the concurrency limit allows. */
void gn_lookup_pump(struct gn_kad *k, struct gn_lookup *l);
/* Records that a query that carried the record has finished. Returns false if the query to `slot` did not carry the
 * record. */
bool gn_lookup_end_write(struct gn_lookup *l, unsigned slot);
/* Returns true if every pending query that carries the record is late. */
bool gn_lookup_is_writing_late(const struct gn_lookup *l);
/* Handles a reply from the node in `slot` by adding its contacts and saving its token. `has_value` is only reported
 * in the hop event. */
void gn_lookup_answered(struct gn_kad *k, struct gn_lookup *l, unsigned slot, const struct gn_call *call,
                        const struct gn_msg_reply *reply, bool has_value);
/* Repeats the query to a node on a stream. Returns false if that was already tried. */
bool gn_lookup_by_stream(struct gn_kad *k, struct gn_lookup *l, unsigned slot);
/* Handles a lookup query whose reply is overdue or that has timed out. */
void gn_lookup_stalled(struct gn_kad *k, struct gn_lookup *l, unsigned slot, const struct gn_call *call);
/* Once `percent` of the k closest nodes have replied quickly, marks each node as late that has been silent for 50%
 * longer than both the slowest reply and its own round trip. Returns the time of the next call, or GN_TIME_NEVER. */
gn_time_us gn_lookup_hurry(struct gn_kad *k, struct gn_lookup *l, unsigned percent);
/* Handles a query that this node lacked the resources to send. The node in `slot` counts as not queried yet. */
void gn_lookup_unsent(struct gn_lookup *l, unsigned slot);
/* Handles an invalid reply by marking the node as dead. */
void gn_lookup_invalid_reply(struct gn_kad *k, struct gn_lookup *l, unsigned slot);
/* Returns true if every path of the lookup has finished. A path has finished when its k closest live nodes and all
 * nodes within goal.reach have replied, or when no node is left to query. */
bool gn_lookup_is_finished(const struct gn_lookup *l);
/* Returns true if no query is pending, apart from late queries. */
bool gn_lookup_is_quiet(const struct gn_lookup *l);
/* Returns true if one of the k closest nodes replied BUSY, so it may have the value after all. */
bool gn_lookup_is_unsure(const struct gn_lookup *l);
/* Estimates the number of nodes that the replies named, but that do not respond to this node. */
unsigned gn_lookup_unreached(const struct gn_lookup *l);
/* Returns true if the reply of one of the k closest nodes is overdue but has not timed out, so the caller must not
 * report "not found" yet. If fewer than k/2 nodes have replied, the timeouts of those queries are also extended. */
bool gn_lookup_await_late(struct gn_kad *k, const struct gn_lookup *l);
/* Fills `slots` with the shortlist indexes of up to `cap` nodes that have replied, closest first. Returns their
 * number. */
size_t gn_lookup_closest(const struct gn_lookup *l, uint8_t *slots, size_t cap);
/* Saves the write token of the node in `slot`. If memory runs out, the node is left without a token. */
void gn_lookup_set_token(struct gn_kad *k, struct gn_lookup *l, unsigned slot, const uint8_t token[GN_MSG_TOKEN_BYTES]);
/* Releases the lookup's contacts, pending queries and memory. It is safe to call this function twice. */
void gn_lookup_end(struct gn_kad *k, struct gn_lookup *l);

#endif
