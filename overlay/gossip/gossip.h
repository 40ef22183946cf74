/* overlay/gossip/gossip.h - topics: messages that reach every subscriber. An input goes in, effects come out.
 *
 * Life: gn_gossip_new .. gn_gossip_free; borrows env. One engine per node, with all its topics. Threads: one at a time.
 * Purity: pure.
 *
 * Membership after HyParView (Leitao, Pereira, Rodrigues, DSN 2007), broadcast after Plumtree (the same, SRDS 2007),
 * with the parameters and frames of docs/reference/protocol.md, "Topics". A topic is known by its target: a hash of
 * network and name, under which its members find each other in the DHT.
 *
 * The driver carries whole frames between nodes, in order and without loss (a QUIC stream each way per peer), looks for
 * members when asked to, and says when a peer is gone. Everything else is in here.
 */
#ifndef GN_OVERLAY_GOSSIP_GOSSIP_H
#define GN_OVERLAY_GOSSIP_GOSSIP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "overlay/env.h"

#define GN_GOSSIP_MESSAGE_MAX 16384U /* bytes of a message; what is longer is shared as a file */
#define GN_GOSSIP_FRAME_MAX 40960U   /* no frame is longer */
#define GN_GOSSIP_ACTIVE_MAX 6U      /* neighbours per topic */
#define GN_GOSSIP_PASSIVE_MAX 30U    /* members that are known besides, per topic */
#define GN_GOSSIP_MEMBERS_MAX 20U    /* of a search in the DHT; more are not looked at */
#define GN_GOSSIP_TOPICS_MAX 256U

/* ---- Inputs ---- */

enum gn_gossip_input_type {
    GN_GOSSIP_IN_TIMER,       /* nothing but the time */
    GN_GOSSIP_IN_JOIN,        /* `topic`. EXISTS, FULL */
    GN_GOSSIP_IN_LEAVE,       /* `topic`. NOT_FOUND */
    GN_GOSSIP_IN_PUBLISH,     /* `data` to `topic`; DELIVER tells our own subscribers, too. NOT_FOUND: not joined.
                                 LIMIT: too long. AGAIN: the neighbours cannot take more now, try again soon */
    GN_GOSSIP_IN_FRAME,       /* `data` came from `peer`. Errors of class PEER: the frame was not taken */
    GN_GOSSIP_IN_DOWN,        /* `peer` cannot be reached, or its streams ended with an error */
    GN_GOSSIP_IN_FULL,        /* `peer` takes no more for now: messages are only announced to it */
    GN_GOSSIP_IN_ROOM,        /* and now it does again */
    GN_GOSSIP_IN_MEMBERS,     /* answer to SEARCH: `members` of `topic`, none if none were found */
    GN_GOSSIP_IN_NET_CHANGED, /* addresses, routes, or a resume from suspend */
};

struct gn_gossip_input {
    enum gn_gossip_input_type type;
    gn_time_us now;
    gn_wall_s wall;
    struct gn_id topic;
    struct gn_contact peer; /* FRAME: with the address that it sent from; DOWN, FULL, ROOM: the id counts */
    struct gn_slice data;
    const struct gn_contact *members;
    size_t members_len;
};

/* ---- Effects ---- */

enum gn_gossip_effect_type {
    GN_GOSSIP_FX_SEND,     /* `data` to `peer`: opens a stream if there is none */
    GN_GOSSIP_FX_CLOSE,    /* `peer` is not needed any more: end our stream when all is sent */
    GN_GOSSIP_FX_SEARCH,   /* look for members of `topic`, answer with MEMBERS */
    GN_GOSSIP_FX_ANNOUNCE, /* `on`: tell the DHT that we are a member of `topic`, and again before it forgets; or stop
                            */
    GN_GOSSIP_FX_DELIVER,  /* `message` to the subscribers of `topic` */
    GN_GOSSIP_FX_UP,       /* `peer` is a neighbour in `topic` from now on */
    GN_GOSSIP_FX_DOWN,     /* and not any more */
};

/* Messages of one publisher come in the order in which they were published. What is missing is waited for (2 s), then
 * passed over: `missed` says how many. One that comes after all is delivered as `late`. */
struct gn_gossip_message {
    struct gn_id id; /* BLAKE2b-256 */
    struct gn_id publisher;
    uint32_t session; /* of the publisher: when it joined, in seconds since 1970 */
    uint32_t number;  /* from 1 in each session */
    gn_wall_s at;     /* when it was published, by the publisher's clock */
    uint32_t missed;  /* messages of this publisher just before this one that did not come */
    uint8_t hops;     /* as the nodes on the way say */
    bool late;
    struct gn_slice data;
};

struct gn_gossip_effect {
    enum gn_gossip_effect_type type;
    bool on;
    struct gn_id topic;
    struct gn_contact peer;
    struct gn_slice data;
    struct gn_gossip_message message;
};

/* Effects in order, with the bytes that they point to. */
struct gn_gossip_outbox;
GN_MUST_CHECK enum gn_err gn_gossip_outbox_new(struct gn_gossip_outbox **out, const struct gn_alloc *alloc);
void gn_gossip_outbox_free(struct gn_gossip_outbox *box);
size_t gn_gossip_outbox_len(const struct gn_gossip_outbox *box);
/* Borrowed until the next step into this box, or gn_gossip_outbox_clear. */
struct gn_gossip_effect gn_gossip_outbox_at(const struct gn_gossip_outbox *box, size_t index);
void gn_gossip_outbox_clear(struct gn_gossip_outbox *box);

/* ---- The engine ---- */

struct gn_gossip_config {
    struct gn_id self;
    bool allow_private;    /* loopback and private addresses are peers like any other, exempt from diversity limits */
    uint32_t topics_max;   /* 0 = GN_GOSSIP_TOPICS_MAX */
    uint32_t cache_bytes;  /* of messages kept per topic, for those that missed them; 0 = 1 MiB */
    uint32_t keepalive_ms; /* 0 = 5,000 */
    uint32_t began;        /* seconds since 1970, later than at any start of this node before; 0: not known */
};

struct gn_gossip_counters {
    uint64_t published, received, delivered, duplicates, missed, late;
    uint64_t invalid, expired, malformed, limited; /* messages and frames that were refused */
    uint64_t grafts, prunes, announced, recovered; /* recovered: came because we asked */
    uint64_t links_up, links_lost, links_dropped, searches, rescues, banned;
    uint64_t effects_lost; /* no memory for them */
};

struct gn_gossip;

GN_MUST_CHECK enum gn_err gn_gossip_new(struct gn_gossip **out, const struct gn_gossip_config *config,
                                        const struct gn_env *env, gn_time_us now);
void gn_gossip_free(struct gn_gossip *g);
/* Takes one input, appends its effects. Errors are about the input, or NO_MEMORY; the engine stays usable. */
GN_MUST_CHECK enum gn_err gn_gossip_step(struct gn_gossip *g, struct gn_gossip_outbox *out,
                                         const struct gn_gossip_input *in);
/* Lengthens the timeouts on a slow network. `second` is the time that replaces one second; less than a second has no
 * effect. Once a neighbour's round-trip time is measured, the engine uses that measurement as well. */
void gn_gossip_set_patience(struct gn_gossip *g, gn_time_us second);
/* When an IN_TIMER must come at the latest; GN_TIME_NEVER if nothing waits. */
gn_time_us gn_gossip_deadline(const struct gn_gossip *g);

/* ---- Looking in (never changes anything) ---- */

struct gn_gossip_neighbour {
    struct gn_contact contact;
    gn_time_us srtt_us; /* 0 = unknown */
    bool eager;         /* messages go there at once; else they are announced */
    bool outbound;      /* we asked it */
    int score;
};

struct gn_gossip_topic_info {
    struct gn_id topic;
    size_t active, passive;
    size_t cached, cached_bytes; /* messages kept for others */
    uint64_t received, published, delivered, duplicates, missed;
};

/* False: not joined. */
bool gn_gossip_topic(const struct gn_gossip *g, struct gn_gossip_topic_info *out, const struct gn_id *topic);
/* Fills at most cap neighbours in a topic. Returns how many there are; 0 also when it is not joined. */
size_t gn_gossip_neighbours(const struct gn_gossip *g, const struct gn_id *topic, struct gn_gossip_neighbour *out,
                            size_t cap);
const struct gn_gossip_counters *gn_gossip_counters(const struct gn_gossip *g);
/* Walks all structures; true when they hold. Slow: for tests, fuzzing and simulation. */
bool gn_gossip_is_sound(const struct gn_gossip *g);

#endif
