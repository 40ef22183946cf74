/* overlay/kad/lookup.h - the iterative lookup: a shortlist by distance, a few queries at a time, until the k closest
 * that live have answered.
 *
 * Life: embedded in an operation; gn_lookup_end drops what it holds. Threads: one owner. Purity: pure.
 * After Maymounkov and Mazieres, Kademlia (2002), section 2.3.
 *
 * A node waits in the shortlist (NEW), is asked (ASKED, takes one of alpha places), may turn SLOW (the place is free,
 * the end still waits for it), LATE (the end does not wait any more, but see `exact`) and DEAD; it can answer from each
 * of these but the last. No endpoint is asked twice, except: one retransmission to each of the three closest, a stream
 * after the answer "too big", and another address for a node that was dead at the first one (a malicious node may have
 * named that).
 *
 * Disjoint paths (S/Kademlia, Baumgart and Mies 2007): the nodes of our table are dealt out to `paths` searches. A node
 * is asked by one of them and its contacts belong to that one alone, so that a malicious node spoils its own path; each
 * has its share of the shortlist and of the places, and its own end. What they find is one list. Reach: all nodes
 * nearer than that are asked, however many they are: a region, not a number (docs/design/dht.md, "Hostile
 * nodes").
 */
#ifndef GN_OVERLAY_KAD_LOOKUP_H
#define GN_OVERLAY_KAD_LOOKUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "overlay/io.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/rpc.h"
#include "overlay/msg/msg.h"

struct gn_kad;

#define GN_LOOKUP_NODES 64U       /* bound of the shortlist, and of the nodes that one lookup asks */
#define GN_LOOKUP_NODES_WIDE 248U /* the same with a region or several paths */
#define GN_LOOKUP_PATHS 4U        /* of a lookup that must not be led astray */
#define GN_LOOKUP_PATHS_MAX 8U
#define GN_LOOKUP_PER_GROUP 2U
#define GN_LOOKUP_PER_CELL 4U
#define GN_LOOKUP_ALPHA 6U
#define GN_LOOKUP_ALPHA_LARGE 9U
#define GN_LOOKUP_ALPHA_HIGH_CHURN 4U
#define GN_LOOKUP_ALPHA_BACKGROUND 3U
#define GN_LOOKUP_ALPHA_FAST 10U
#define GN_LOOKUP_ALPHA_PATH 2U /* of each of several paths; in the background one */
/* A GET begins with three where the nearest answers within 10 ms: waiting for a second round costs less there than
 * three queries, each of them a key agreement if the peer is new. */
#define GN_LOOKUP_ALPHA_NEAR 3U
#define GN_LOOKUP_NEAR_US GN_MS(10)
/* Round trips that were measured while many nodes of one machine or office began together say little of today. */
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

/* What a node that answered has to do with the record that is read or written (kad/op.c). */
enum gn_lookup_holds {
    GN_LOOKUP_HOLDS_UNKNOWN,
    GN_LOOKUP_HOLDS_NOTHING,
    GN_LOOKUP_HOLDS_BEST,  /* the record that is the best so far */
    GN_LOOKUP_HOLDS_OLDER, /* one that is not as good */
    GN_LOOKUP_WRITES,      /* its query of the lookup carries the record */
    GN_LOOKUP_TOKEN_ASKED, /* a (new) write token is asked for */
    GN_LOOKUP_PUT_SENT,
    GN_LOOKUP_SETTLED, /* acknowledged, refused or gone */
};

#define GN_LOOKUP_NO_SLOT 0xffU

struct gn_lookup_node {
    uint64_t mark_key[2];   /* for its marks (gn_msg_face): each query names most nodes of the list */
    gn_book_handle contact; /* 0: the place is free */
    uint32_t distance;      /* first 32 bits of the distance */
    uint32_t call;          /* handle, or 0 */
    uint8_t state;          /* enum gn_lookup_state */
    uint8_t holds;          /* enum gn_lookup_holds */
    uint8_t from;           /* slot of the node that named it; NO_SLOT: our table */
    uint8_t depth;          /* 1 = from our table */
    uint8_t group;          /* 8 bits of a hash of the address group: most comparisons need no more */
    uint8_t path;           /* which asks it; until then, which heard of it first */
    uint8_t known_by;       /* paths that heard of it, a bit each */
    uint8_t rtt_steps;      /* its round-trip time in steps of GN_LOOKUP_PACE_US, where goal.quick asks for that */
    bool has_token : 1;
    bool resent : 1;
    bool moved : 1; /* was tried at another address before */
    bool by_stream : 1;
    bool token_renewed : 1; /* a second token was asked for */
    bool busy : 1;          /* it answered without having looked */
};

struct gn_lookup_goal {
    struct gn_id target;
    uint8_t method;      /* FIND_NODE, GET, GET_PROVIDERS */
    uint8_t kind;        /* of GET */
    uint8_t alpha_first; /* places until the first answer or silence, of each path; 0 = alpha */
    uint8_t alpha;
    uint8_t wanted; /* so many of the closest must have answered; 0 = k */
    uint8_t why;    /* enum gn_query_why */
    bool want_token;
    bool is_side;   /* its calls belong to GN_CALL_SIDE */
    bool farther;   /* all of the list are asked, not only until k have answered */
    bool exact;     /* the nearest node is wanted, not some of the nearest: it is waited for until it is dead */
    bool crawls;    /* each node within reach is asked for its own neighbours: then all of them become known */
    uint8_t paths;  /* 0 and 1: one */
    uint32_t reach; /* first 32 bits of the distance within which every node is asked; 0: only the k closest */
    uint32_t cell;  /* a power of two: the list takes few nodes of each range of distances as wide as that; 0: all */
    uint32_t sure;  /* nearer than this is one of the k closest in all likelihood: asked at once, beside the alpha */
    uint32_t quick; /* farther than this the first queries go to those that answer soonest; 0: to the nearest */
    struct gn_slice
        record;      /* a lookup that writes: nodes nearer than `writes` get this record with the query; borrowed */
    uint32_t writes; /* first 32 bits of the distance; 0: none */
    uint32_t writes_nearest; /* the same for nodes that are among the k nearest of the list */
    gn_op_id explain;        /* 0: no hop events */
    uint32_t op;             /* handle that the calls carry */
};

struct gn_lookup {
    struct gn_lookup_goal goal;
    gn_time_us began;
    uint8_t *order;               /* slots, nearest first; in the memory of `nodes` */
    struct gn_lookup_node *nodes; /* owned; NULL: there was no memory, or it is over */
    uint64_t groups[4];           /* a bit for each hash of an address group that came in */
    uint8_t cap;
    uint8_t len;
    uint8_t gaps;        /* free slots below those in use */
    uint8_t in_flight;   /* nodes in state ASKED */
    uint8_t concurrency; /* how many may be */
    uint8_t next_path;   /* path that asks first the next time */
    uint8_t started;     /* a bit for each path that has had an answer or a silence */
    uint8_t writing;     /* nodes whose query carries the record, and that have not answered */
    uint8_t written;     /* queries that carried it */
    bool starved;        /* a query could not be sent now: call gn_lookup_pump again soon */
    uint8_t hops_max;
    uint16_t queries, answers, timeouts;
    uint8_t (*tokens)[GN_MSG_TOKEN_BYTES]; /* write tokens by slot; owned; NULL before the first */
};

/* Begins with the nearest of our table; asks none yet. Without memory there is none to ask: `nodes` is NULL. */
void gn_lookup_start(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup_goal *goal);
/* Begins at the end: these have answered already, without contacts or tokens. False: there is no memory. */
bool gn_lookup_start_known(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup_goal *goal,
                           const gn_book_handle *nodes, size_t len);
/* The nearest of our table answers within GN_LOOKUP_NEAR_US. */
bool gn_lookup_is_near(const struct gn_kad *k, const struct gn_id *target);
/* When it is over, but fewer than k have answered and the list is full, a few malicious nodes may have filled it with
 * nodes that do not exist: those of our table that had to make room for them come back, once. */
void gn_lookup_refill(struct gn_kad *k, struct gn_lookup *l);
/* Names a node from outside (bootstrap). */
void gn_lookup_offer(struct gn_kad *k, struct gn_lookup *l, const struct gn_contact *c);
/* Takes over the nodes that have answered another lookup, and makes room for that. */
void gn_lookup_join(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup *other);
/* Asks as many as there are places. */
void gn_lookup_pump(struct gn_kad *k, struct gn_lookup *l);
/* The query to the node in `slot` carried the record, and its answer or its end has come: now it counts no longer as
 * written to. False: it did not carry it. */
bool gn_lookup_end_write(struct gn_lookup *l, unsigned slot);
/* Of the nodes whose query carried the record, all that have not answered are late. */
bool gn_lookup_is_writing_late(const struct gn_lookup *l);
/* The node in `slot` is too old to write and look at once: it is asked again, and no other is written to that way. */
void gn_lookup_without_writes(struct gn_lookup *l, unsigned slot);
/* The node in `slot` answered: takes its contacts and token. `has_value` is for the trace. */
void gn_lookup_answered(struct gn_kad *k, struct gn_lookup *l, unsigned slot, const struct gn_call *call,
                        const struct gn_msg_reply *reply, bool has_value);
/* The same node again, on a stream. False: it cannot be asked. */
bool gn_lookup_by_stream(struct gn_kad *k, struct gn_lookup *l, unsigned slot);
/* Its call became slow, late or dead. */
void gn_lookup_stalled(struct gn_kad *k, struct gn_lookup *l, unsigned slot, const struct gn_call *call);
/* It sent something false: as dead. */
void gn_lookup_invalid_reply(struct gn_kad *k, struct gn_lookup *l, unsigned slot);
/* The k closest that live have answered (on each path), and all within reach; or no node is left to ask. */
bool gn_lookup_is_finished(const struct gn_lookup *l);
/* No answer is being waited for. */
bool gn_lookup_is_quiet(const struct gn_lookup *l);
/* One of the k nearest that answered was too busy to say whether it has the value. */
bool gn_lookup_is_unsure(const struct gn_lookup *l);
/* Returns true if a node among the k closest is late but has not timed out, so the caller must not report "not found"
 * yet. If fewer than k/2 nodes have replied, the timeouts of those late calls are also extended. */
bool gn_lookup_await_late(struct gn_kad *k, const struct gn_lookup *l);
/* Fills the slots of the nearest nodes that answered, at most cap, nearest first. */
size_t gn_lookup_closest(const struct gn_lookup *l, uint8_t *slots, size_t cap);
/* Keeps the write token of the node in `slot`; without memory it has none. */
void gn_lookup_set_token(struct gn_kad *k, struct gn_lookup *l, unsigned slot, const uint8_t token[GN_MSG_TOKEN_BYTES]);
/* Lets go of contacts and calls; a second time is harmless. */
void gn_lookup_end(struct gn_kad *k, struct gn_lookup *l);

#endif
