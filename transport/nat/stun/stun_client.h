/* transport/nat/stun/stun_client.h - asks STUN servers under which address they see us, and repeats what gets lost.
 *
 * Life: gn_stun_client_init, then plain calls; caller's memory, nothing to free. Threads: one owner. Purity: pure.
 *
 * The caller sends what gn_stun_client_step gives, from the socket whose mapping it wants to know, gives what arrives
 * to gn_stun_client_receive, and calls step again at the deadline. A question is sent up to seven times (RFC 8489
 * section 6.2.1): after 0, 0.5, 1.5, 3.5, 7.5, 15.5 and 31.5 s, and given up after 39.5 s.
 */
#ifndef GN_TRANSPORT_NAT_STUN_STUN_CLIENT_H
#define GN_TRANSPORT_NAT_STUN_STUN_CLIENT_H

#include <stdbool.h>

#include "base/rng.h"
#include "base/time.h"
#include "transport/nat/stun/stun.h"

#define GN_STUN_QUESTIONS_MAX 64U /* four servers with 16 addresses each */
#define GN_STUN_QUESTION_MAX 28U

struct gn_stun_question {
    struct gn_addr server;
    gn_time_us due; /* when it is sent again or given up; GN_TIME_NEVER: the place is free */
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
    struct gn_addr server; /* where to send, or which server was asked */
    uint32_t change;       /* as given to gn_stun_client_request */
    /* GN_STUN_SEND_TO */
    uint8_t packet[GN_STUN_QUESTION_MAX];
    size_t len;
    /* GN_STUN_ANSWER */
    unsigned error;        /* 0, or the code with which the server refused */
    struct gn_addr mapped; /* how it sees us */
    struct gn_addr other;  /* its other address and port (RFC 5780), family NONE when it has none */
};

/* Borrows rng for as long as the client is used. */
void gn_stun_client_init(struct gn_stun_client *c, struct gn_rng *rng);
/* A question that the next step sends. change: GN_STUN_CHANGE_IP and GN_STUN_CHANGE_PORT, from where the server shall
 * answer (RFC 5780). FULL: GN_STUN_QUESTIONS_MAX are open. */
GN_MUST_CHECK enum gn_err gn_stun_client_request(struct gn_stun_client *c, const struct gn_addr *server,
                                                 uint32_t change);
/* Fills ev with what is due, GN_STUN_SEND_TO or GN_STUN_GIVEN_UP. Call until GN_STUN_NOTHING. */
void gn_stun_client_step(struct gn_stun_client *c, struct gn_stun_event *ev, gn_time_us now);
/* Fills ev with GN_STUN_ANSWER when the datagram answers an open question, which is closed then, else GN_STUN_NOTHING.
 * Only the server that was asked can answer, unless a change was asked for: then any sender that knows the question's
 * 96 random bits. */
void gn_stun_client_receive(struct gn_stun_client *c, struct gn_stun_event *ev, const uint8_t *data, size_t len,
                            const struct gn_addr *from);
/* When step has something to do. */
gn_time_us gn_stun_client_deadline(const struct gn_stun_client *c);

#endif
