/* transport/meeting/env.h - the state that the meeting modules share, their callbacks to the node, and their handle for
 * one key in the Mainline DHT. */
#ifndef GN_TRANSPORT_MEETING_ENV_H
#define GN_TRANSPORT_MEETING_ENV_H

#include "transport/mainline/mainline.h"
#include "transport/meeting/items.h"
#include "transport/nat/punch_attempt.h"
#include "transport/traversal/trace.h"

/* Facts about the node that change while it runs. */
struct gn_meeting_node {
    struct gn_nat_candidates candidates; /* The node's addresses, including private ones, and its relays. */
    bool is_reachable;                   /* Callers reach the node directly or through a relay, without its mailbox. */
    bool seeks_relay;                    /* The node has no relay, but is about to contact one. */
    bool has_network;                    /* The node is in touch with a publicly reachable peer. */
    bool may_volunteer;                  /* The node is to be announced as a volunteer. */
    uint16_t port;                       /* The local UDP port. */
};

/* The node's need for a path to a peer. */
enum gn_meeting_demand {
    GN_MEETING_FOR_UPKEEP, /* At most a space, a folder or a topic is waiting for the peer. */
    GN_MEETING_FOR_USER,   /* A command, a download or a stream is waiting for the peer. */
    GN_MEETING_CONNECTED,
};

/* Callbacks to the node. They must not call any function of transport/meeting. */
struct gn_meeting_calls {
    /* Sends one datagram from the node's port. A `ttl` of 0 selects the default TTL. */
    void (*send)(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram);
    /* Requests a call of gn_mainline_set_bootstrap, because no known Mainline node responds. */
    void (*bootstrap)(void *ctx);
    /* Fills the zeroed `out`. `own` has the addresses that Mainline nodes report. */
    void (*describe)(void *ctx, struct gn_meeting_node *out, const struct gn_meeting_endpoint *own);
    /* Passes the encoded addresses and relays from a peer's record to the search for that peer. */
    void (*record)(void *ctx, const struct gn_id *peer, struct gn_slice candidates);
    /* Reports that hole punching has opened a path to the peer. */
    void (*path)(void *ctx, const struct gn_contact *peer, bool is_caller);
    /* Returns true if the user has named the peer. Only then may the peer take part in a port search. */
    bool (*is_named)(void *ctx, const struct gn_id *peer);
    enum gn_meeting_demand (*demand)(void *ctx, const struct gn_id *peer);
    /* Works like its namesake in struct gn_punch_calls. */
    bool (*ports)(void *ctx, const struct gn_punch_request *request);
    /* Adds a step to the trace. `addr` and `why` may be NULL, and `why` is a string literal. */
    void (*note)(void *ctx, enum gn_traversal_what what, const struct gn_id *peer, const struct gn_addr *addr,
                 const char *why);
    /* Requests a connection to a member from the member list. */
    void (*member)(void *ctx, const struct gn_id *peer);
    /* Requests that the node joins the network through the volunteer at `addr`, if that address responds. */
    void (*volunteer)(void *ctx, const struct gn_addr *addr);
    /* Requests that the node stops retrying the silent volunteer at `addr`. */
    void (*forget)(void *ctx, const struct gn_addr *addr);
};

struct gn_meeting_env {
    const struct gn_alloc *alloc;
    struct gn_rng *rng;
    const struct gn_meeting_calls *calls;
    void *ctx;
    struct gn_mainline *mainline;
    struct gn_meeting_identity self;
    uint8_t net_id[16];
    gn_time_us budget_full_at; /* Time at which the budget that all calls share has recovered completely. */
    gn_time_us paid_at;        /* Time at which the daily allowance has covered all background traffic so far. */
    /* meeting.c updates the following fields before it calls a module. */
    gn_time_us now;
    gn_wall_s wall;
    struct gn_meeting_endpoint endpoint;
    struct gn_meeting_node node;
};

/* One key in the Mainline DHT. The owner zeroes the struct, and sets the first two fields. */
struct gn_meeting_slot {
    /* Receives the slot's GN_MAINLINE_ITEM and GN_MAINLINE_DONE events. */
    void (*on_event)(void *owner, const struct gn_mainline_event *ev);
    void *owner;
    struct gn_mainline_target *target; /* NULL while the slot is closed. */
    struct gn_meeting_keys keys;
    uint64_t day;
};

/* All traffic of a node for which no user is waiting shares an allowance of under 10 MB a day. */
enum gn_meeting_allowance {
    GN_MEETING_AMPLE,
    GN_MEETING_LOW,   /* The mailbox is polled less often. */
    GN_MEETING_SPENT, /* Only those polls and the checks of the public address continue. */
};

enum gn_meeting_allowance gn_meeting_allowance(const struct gn_meeting_env *env);
void gn_meeting_charge(struct gn_meeting_env *env, uint64_t bytes);
void gn_meeting_refund(struct gn_meeting_env *env, uint64_t bytes);

/* Closes the slot, and opens it for another item. Returns false if there is no memory or no free target. */
bool gn_meeting_slot_open(struct gn_meeting_slot *slot, const struct gn_meeting_env *env, enum gn_meeting_kind kind,
                          const struct gn_id *topic, uint64_t day);
void gn_meeting_slot_close(struct gn_meeting_slot *slot, const struct gn_meeting_env *env);
/* Returns true if the slot is open and runs no operation. */
bool gn_meeting_slot_is_idle(const struct gn_meeting_slot *slot);
void gn_meeting_slot_put(const struct gn_meeting_slot *slot, const struct gn_meeting_env *env, struct gn_slice value,
                         bool cas);
/* Sets *day to the even (`parity` 0) or odd (1) day that a peer's clock may show now. Returns false if there is no such
 * day. Both days exist only near midnight. */
bool gn_meeting_current_day(uint64_t *day, gn_wall_s wall, unsigned parity);

#endif
