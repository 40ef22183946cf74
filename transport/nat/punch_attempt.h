/* transport/nat/punch_attempt.h - the schedule of one side of a hole punching attempt.
 *
 * The owner has exchanged a secret and addresses with the peer, through a relay or through Mainline. The attempt probes
 * those addresses, and starts a fallback after 1.5 s without a response:
 *
 * - If the ports of exactly one router vary, the node behind that router holds many ports open, and the other node
 *   probes random ports.
 * - Some routers change their port after an unsolicited packet, and each further probe between the same two ports
 *   prolongs that state. Between stable ports, the initiator therefore opens a spare port, whose number both sides
 *   derive from the secret. The other side probes the spare port. If the initiator's router has not preserved that
 *   number, the other side may use a spare port of its own after a further 1.5 s.
 */
#ifndef GN_TRANSPORT_NAT_PUNCH_ATTEMPT_H
#define GN_TRANSPORT_NAT_PUNCH_ATTEMPT_H

#include "transport/nat/punch.h"

#define GN_PUNCH_FALLBACK_AFTER GN_MS(1500)

enum gn_punch_fallback { GN_PUNCH_NO_FALLBACK, GN_PUNCH_SPARE, GN_PUNCH_HOLD, GN_PUNCH_GUESS };

/* A request to the node's pool of extra ports, which all attempts share. */
struct gn_punch_request {
    enum gn_punch_action {
        GN_PUNCH_MAY_SEARCH, /* Only checks whether a search could start. */
        GN_PUNCH_BEGIN_HOLDING,
        GN_PUNCH_BEGIN_GUESSING,
        GN_PUNCH_SEND_FROM_ALL,   /* Opens GN_PUNCH_PORTS ports if necessary, and sends `packet` from each port. */
        GN_PUNCH_END_SEARCH,      /* Closes the ports of the search that no peer has reached. */
        GN_PUNCH_SEND_FROM_SPARE, /* Opens the port `spare` if necessary, and sends `packet` from that port. */
        GN_PUNCH_CLOSE_SPARE,     /* Closes the port `spare` unless the peer has reached it. */
    } action;
    gn_time_us now;
    struct gn_punch_packet packet;
    uint16_t spare;
    bool has_succeeded; /* The peer has responded from the IP address of the search. */
};

/* A node runs one port search at a time, and pauses after a failure. The owner zeroes the struct initially. */
struct gn_punch_limit {
    bool is_searching;
    gn_time_us search_at; /* Earliest time for the next search. */
};

enum gn_punch_event {
    GN_PUNCH_PROBED, /* The probes to an address start. */
    GN_PUNCH_SEARCHING,
    GN_PUNCH_HEARD, /* The peer's first probe has arrived. */
    GN_PUNCH_FOUND, /* The peer's first response has arrived, so the path works in both directions. */
};

/* The callbacks must not call any function of the attempt. */
struct gn_punch_calls {
    void (*send)(void *owner, const struct gn_punch_packet *packet);
    /* Returns the result of gn_punch_attempt_admit. */
    bool (*ports)(void *owner, const struct gn_punch_request *request);
    void (*notify)(void *owner, enum gn_punch_event event, const struct gn_addr *addr);
};

struct gn_punch_plan {
    const struct gn_punch_calls *calls;
    void *owner;
    struct gn_rng *rng;
    bool is_initiator;
    /* The initiator opens its NAT long before the other side starts, so ordinary probes need no low TTL at first. */
    bool opens_early;
    struct gn_addr targets[GN_PUNCH_TARGETS_MAX]; /* The fallback uses the address of each uplink. */
    size_t targets_len;
    bool has_two_uplinks;     /* The peer may send from either of the first two targets. */
    bool guesses_only_second; /* The port of the first uplink is known. */
    bool both_use_spare;      /* With GN_PUNCH_SPARE, the side that is not the initiator opens a spare port too. */
    enum gn_punch_fallback fallback;
};

/* A zeroed attempt is inactive. The owner may read the fields, and may add addresses to `punch`. */
struct gn_punch_attempt {
    struct gn_punch_plan plan;
    struct gn_punch punch;
    bool is_active, is_searching, has_spare, has_heard;
    unsigned holds; /* Number of times that the held ports have sent a probe. */
    gn_time_us opener_at, probe_at, fallback_at, hold_at, ends_at;
};

/* Applies a request to the limit. Returns false if the request is for a search that cannot start now. */
bool gn_punch_attempt_admit(struct gn_punch_limit *limit, const struct gn_punch_request *request);
/* Returns true if the plan's fallback is a port search. */
bool gn_punch_attempt_searches(const struct gn_punch_plan *plan);
/* Ends the previous attempt, and starts to respond to probes. An initiator also starts to open its NAT. */
void gn_punch_attempt_begin(struct gn_punch_attempt *a, const struct gn_punch_plan *plan,
                            const uint8_t secret[GN_PUNCH_SECRET], gn_time_us now);
/* Schedules the probes for the time `at`. Without a sign of the peer, the attempt ends `lasts` later. */
void gn_punch_attempt_probe(struct gn_punch_attempt *a, gn_time_us at, gn_time_us lasts);
void gn_punch_attempt_end(struct gn_punch_attempt *a);
/* Sends the probes that are due, and returns the time of the next call. */
gn_time_us gn_punch_attempt_tick(struct gn_punch_attempt *a, gn_time_us now);
/* Returns true if `probe` is an authentic probe or response that has an effect on this attempt. */
bool gn_punch_attempt_receive(struct gn_punch_attempt *a, const uint8_t probe[GN_PUNCH_BYTES],
                              const struct gn_addr *from, gn_time_us now);

#endif
