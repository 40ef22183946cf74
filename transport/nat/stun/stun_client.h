/* transport/nat/stun/stun_client.h - sends STUN Binding requests to discover this node's reflexive address.
 *
 * The caller sends the packets from gn_stun_client_step on the socket whose mapping it wants to know, passes
 * responses to gn_stun_client_receive, and calls the step function again at the deadline. A request is sent after 0,
 * 0.5, 1.5, 3.5, 7.5, 15.5 and 31.5 s, and times out after 39.5 s (RFC 8489 section 6.2.1).
 */
#ifndef GN_TRANSPORT_NAT_STUN_STUN_CLIENT_H
#define GN_TRANSPORT_NAT_STUN_STUN_CLIENT_H

#include "base/rng.h"
#include "base/time.h"
#include "transport/nat/stun/stun.h"

/* Maximum number of pending requests. It is enough for four servers with 16 addresses each. */
#define GN_STUN_QUESTIONS_MAX 64U
#define GN_STUN_QUESTION_MAX 28U

struct gn_stun_question {
    struct gn_addr server;
    gn_time_us due; /* Time at which the request is next sent or times out. GN_TIME_NEVER marks an unused entry. */
    uint32_t change;
    uint8_t sent;
    uint8_t id[GN_STUN_ID];
};

struct gn_stun_client {
    struct gn_rng *rng;
    struct gn_stun_question questions[GN_STUN_QUESTIONS_MAX];
};

enum gn_stun_event_type { GN_STUN_NOTHING, GN_STUN_SEND_TO, GN_STUN_ANSWER, GN_STUN_GIVEN_UP };

struct gn_stun_event {
    enum gn_stun_event_type type;
    struct gn_addr server; /* The server that the event concerns. */
    uint32_t change;       /* The `change` flags that were passed to gn_stun_client_request. */
    /* The packet to send, for GN_STUN_SEND_TO. */
    uint8_t packet[GN_STUN_QUESTION_MAX];
    size_t len;
    /* The following fields hold the result of a GN_STUN_ANSWER event. */
    unsigned error;        /* The server's error code, or 0 for success. */
    struct gn_addr mapped; /* This node's address as the server sees it. */
    struct gn_addr other;  /* The server's alternate address (RFC 5780), or family GN_ADDR_NONE if it has none. */
};

/* Initializes the client. `rng` must outlive the client. */
void gn_stun_client_init(struct gn_stun_client *c, struct gn_rng *rng);
/* Queues a Binding request. `change` may contain GN_STUN_CHANGE_IP and GN_STUN_CHANGE_PORT (RFC 5780). Returns
 * GN_E_FULL if GN_STUN_QUESTIONS_MAX requests are pending. */
GN_MUST_CHECK enum gn_err gn_stun_client_request(struct gn_stun_client *c, const struct gn_addr *server,
                                                 uint32_t change);
/* Writes the next transmission or timeout to `ev`. Call repeatedly until the type is GN_STUN_NOTHING. */
void gn_stun_client_step(struct gn_stun_client *c, struct gn_stun_event *ev, gn_time_us now);
/* Sets `ev` to GN_STUN_ANSWER if the datagram completes a pending request, and otherwise to GN_STUN_NOTHING. The
 * response must come from the server's address, unless the request asked for a changed source. */
void gn_stun_client_receive(struct gn_stun_client *c, struct gn_stun_event *ev, const uint8_t *data, size_t len,
                            const struct gn_addr *from);
/* Returns when gn_stun_client_step must be called next. */
gn_time_us gn_stun_client_deadline(const struct gn_stun_client *c);

#endif
