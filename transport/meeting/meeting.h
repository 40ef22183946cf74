/* transport/meeting/meeting.h - lets nodes behind NAT find each other through the BitTorrent Mainline DHT.
 *
 * A node publishes a record and polls a mailbox (listener.h). A peer that knows the node's id or code reads the record,
 * and writes to the mailbox to arrange hole punching (call.h). Members of a private network learn each other's ids from
 * a member list (member_list.h), and nodes of a public network find relays among volunteers (volunteers.h).
 *
 * This is a pure state machine, which only one thread may use at a time. After every other function that takes a
 * non-const meeting, the owner calls gn_meeting_tick soon.
 */
#ifndef GN_TRANSPORT_MEETING_MEETING_H
#define GN_TRANSPORT_MEETING_MEETING_H

#include "transport/meeting/call.h"
#include "transport/meeting/listener.h"

/* Maximum number of peers that are called concurrently. Further peers wait until a call is no longer needed. */
#define GN_MEETING_CALLS_MAX 24U

struct gn_meeting;

enum gn_meeting_role {
    GN_MEETING_NODE,  /* Callers find the node by its id. */
    GN_MEETING_HOST,  /* Callers find the node by `code`. */
    GN_MEETING_GUEST, /* The node searches for the host of `code`, and cannot be found itself. */
};

struct gn_meeting_config {
    const struct gn_alloc *alloc;
    const struct gn_meeting_calls *calls; /* The callbacks and `ctx` must outlive the meeting. */
    void *ctx;
    struct gn_meeting_identity self;
    uint8_t net_id[16];
    uint8_t rng_seed[32];
    enum gn_meeting_role role;
    struct gn_id code;    /* The topic of a code, from gn_handshake_channel_key. */
    bool may_search;      /* Allows port searches. */
    bool has_member_list; /* The network has a key. */
    bool is_public;       /* The node searches for volunteers. */
};

struct gn_meeting_status {
    struct gn_meeting_endpoint endpoint;
    struct gn_mainline_stats mainline;
    struct gn_meeting_listener_status listener;
    struct gn_meeting_call_status code; /* A guest's call to the host of its code. */
    uint64_t calls;                     /* Number of calls that have been created. */
    size_t members;                     /* Number of other members in the member list. */
    size_t volunteers;                  /* Number of volunteers that the latest lookup has found. */
    bool lacks_volunteers;              /* That lookup has ended without a result. */
    bool needs_dht;                     /* Mainline cannot bring the two sides of the code together. */
    struct gn_id wakeup;                /* The key that a guest looks up in the DHT to wake its host, or zero. */
    bool is_volunteer;                  /* This node is announced as a volunteer. */
};

/* Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_meeting_new(struct gn_meeting **out, const struct gn_meeting_config *config,
                                         gn_time_us now);
void gn_meeting_free(struct gn_meeting *m); /* `m` may be NULL. */
/* Returns the Mainline client, so that the owner can set its families and bootstrap addresses, and save its nodes. */
struct gn_mainline *gn_meeting_client(const struct gn_meeting *m);

/* Sends the packets that are due, and returns the time of the next call, which is at most one second away. */
gn_time_us gn_meeting_tick(struct gn_meeting *m, gn_time_us now, gn_wall_s wall);
/* Returns true if `datagram` is the response of a Mainline node. */
bool gn_meeting_receive(struct gn_meeting *m, struct gn_slice datagram, const struct gn_addr *from, gn_time_us now);
/* Returns true if `probe` belongs to one of the meeting's hole punching attempts. */
bool gn_meeting_receive_probe(struct gn_meeting *m, const uint8_t probe[GN_PUNCH_BYTES], const struct gn_addr *from,
                              gn_time_us now);
/* Works like `meet` in struct gn_traversal_calls. A call starts when the search is one second old. Only the callback
 * `demand` runs. */
enum gn_traversal_meeting gn_meeting_want(struct gn_meeting *m, const struct gn_id *peer, gn_time_us search,
                                          gn_time_us now);
/* Lifts the limits that failed calls to `peer` have caused, because the user has explicitly asked for a connection. */
void gn_meeting_renew(struct gn_meeting *m, const struct gn_id *peer);
/* Returns true if the call to `peer` serves a waiting user, or is waiting for a peer that has no mailbox. */
bool gn_meeting_needs_probes(const struct gn_meeting *m, const struct gn_id *peer);
/* Charges the allowance for a packet that the node has sent to a silent peer. */
void gn_meeting_count_retry(struct gn_meeting *m, size_t bytes);
/* Reports a lookup of the providers of `key` at this node. A volunteer may then wake the host of a code (wakeup.h). */
void gn_meeting_count_lookup(struct gn_meeting *m, const struct gn_id *key);
/* Checks the public address and publishes the record again, because the machine's network has changed. */
void gn_meeting_network_changed(struct gn_meeting *m, gn_time_us now);
void gn_meeting_status(const struct gn_meeting *m, struct gn_meeting_status *out);

#endif
