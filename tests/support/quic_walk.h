/* tests/support/quic_walk.h - steps that disturb one QUIC or HTTP/3 connection between a victim and its peer.
 *
 * Random walks, the fuzz target quic_peer and the tests of our patch are all sequences of these steps. Some steps are
 * faults of the network, and the others make the peer break the protocol. Use only one thread.
 */
#ifndef GN_TESTS_SUPPORT_QUIC_WALK_H
#define GN_TESTS_SUPPORT_QUIC_WALK_H

#include "tests/support/quic_pair.h"

/* The bits of an arrangement. Without any bit, the victim is a node that dials. */
#define QUIC_WALK_SERVER 1U
#define QUIC_WALK_HTTP3 2U
#define QUIC_WALK_ARRANGEMENTS 4U

/* The fuzz corpus stores these numbers. Where `b` selects a side, its lowest bit is 0 for the client. */
enum quic_walk_verb {
    QUIC_WALK_CONNECT,     /* The client dials once. If `b` is 1, it resumes the session of an earlier connection. */
    QUIC_WALK_FRAMES,      /* The peer sends the payload as the frames of a packet, 2^b times. */
    QUIC_WALK_TLS,         /* The peer sends the payload as TLS data at the level `b`. */
    QUIC_WALK_TLS_FILLER,  /* The peer sends `b` times 64 KiB of zeros as TLS data. */
    QUIC_WALK_PARAMETERS,  /* The payload replaces the peer's parameters from the position `b`, or follows them. */
    QUIC_WALK_XOR,         /* After `b` packets, XORs the frames of a packet with `position u16 | bytes`. */
    QUIC_WALK_EXCHANGE,    /* The ordinary code of the side `b` sends a request or data. */
    QUIC_WALK_LOSE,        /* `b` of 256 packets are lost, and others are reordered. */
    QUIC_WALK_REBIND,      /* The client's router gives the client the address number `b`. */
    QUIC_WALK_KEY_UPDATE,  /* The peer updates its keys, or the victim does if `b` is odd. */
    QUIC_WALK_TLS_MESSAGE, /* The peer sends the payload as a TLS message of the type `b`, after the handshake. */
    QUIC_WALK_MOVE,        /* The client sends from the address number `b`. */
    QUIC_WALK_MIGRATE,     /* The client sends from the address number `b`, with a new connection id. */
    QUIC_WALK_PROBE,       /* The client only probes a path from the address number `b`. */
    QUIC_WALK_OUTAGE,      /* In `b`, 1 drops the client's datagrams and 2 drops the server's, until the next outage. */
    QUIC_WALK_KEEP,        /* Keeps the next datagram of the side `b`. Unless `b` has the bit 2, it also arrives. */
    QUIC_WALK_REPLAY,      /* Delivers the kept datagram number `b`, counted from the newest one. */
    QUIC_WALK_OVERTAKE,    /* The next datagram of the side `b` arrives before those in flight. */
    QUIC_WALK_NEW_IDS,     /* The peer issues 1 + b % 4 ids. Each retires all but the b / 4 previous ids. */
    QUIC_WALK_EARLY,       /* After the dial, a 1-RTT packet with the payload overtakes the first flight. */
    QUIC_WALK_REPLACE,     /* After `b` packets, the payload replaces all frames of a packet. */
    QUIC_WALK_OMIT,        /* From now on, a packet whose first frame has the type `b` has only padding. 0 ends that. */
    QUIC_WALK_VERBS
};

struct quic_walk {
    struct quic_pair *pair;
    struct quic_side *victim, *peer;
};

/* Creates both endpoints. The result stays valid until quic_walk_end. */
struct quic_walk quic_walk_begin(unsigned arrangement, uint64_t seed);
/* An application that runs on the victim's engine, and makes the victim's calls. */
struct quic_walk_app {
    void (*start)(struct quic_pair *pair, unsigned side); /* It may restart that side with another configuration. */
    void (*on_event)(const struct gn_qengine_event *event);
    void (*run)(void); /* Does the work that the application has put off. */
    void (*dial)(void);
    void (*exchange)(unsigned choice);
    void (*stop)(size_t last_request_len); /* Aborts unless the peer's last stream has arrived with this size. */
};

/* Works like quic_walk_begin for standard QUIC. `arrangement` must not have QUIC_WALK_HTTP3. */
struct quic_walk quic_walk_begin_with_app(unsigned arrangement, uint64_t seed, const struct quic_walk_app *app);
/* Applies one step. `payload` must stay valid until quic_walk_end. */
void quic_walk_step(enum quic_walk_verb verb, uint8_t b, struct gn_slice payload);
/* Sends the pending packets, and lets virtual time pass. */
void quic_walk_wait(gn_time_us span);
/* Ends all faults, closes the connection and frees both endpoints. Aborts if the victim does not work with the next,
 * honest connection, or if an endpoint leaks memory. */
void quic_walk_end(void);

#endif
