/* transport/nat/stun/turn.h - a client of a TURN server (RFC 8656): an address there whose datagrams come to us.
 *
 * Life: gn_turn_init .. gn_turn_wipe, caller's memory. Threads: one owner. Purity: pure.
 *
 * For people who run such a server; ghostnet's own relays need none. All datagrams travel between one socket of ours
 * and the server. Each peer gets a channel, which is also the permission to write to us: four bytes more than the bare
 * datagram. The first byte of channel data is 0x40 to 0x4f, so what comes from the server's address goes to
 * gn_turn_receive first. When all channels are in use, further peers are reached with Send indications.
 */
#ifndef GN_TRANSPORT_NAT_STUN_TURN_H
#define GN_TRANSPORT_NAT_STUN_TURN_H

#include "base/rng.h"
#include "base/time.h"
#include "transport/nat/stun/stun.h"

#define GN_TURN_PEERS_MAX 512U /* a node asks dozens in one lookup */
#define GN_TURN_TEXT_MAX 128U  /* bytes of a user's name or password, of a realm and of a nonce */
#define GN_TURN_CHANNEL_HEADER 4U
#define GN_TURN_PERMITS_MAX 256U        /* IP addresses without a channel; the oldest entry is replaced */
#define GN_TURN_INDICATION_OVERHEAD 64U /* at most this many bytes surround the payload of a Send indication */
#define GN_TURN_TRY_ALTERNATE 300U

enum gn_turn_event_type {
    GN_TURN_NOTHING,
    GN_TURN_SEND,    /* this packet to the server */
    GN_TURN_READY,   /* there is an address */
    GN_TURN_BOUND,   /* gn_turn_wrap works for this peer, or gn_turn_indicate for its IP address */
    GN_TURN_REFUSED, /* this peer is not allowed, or no answer came */
    GN_TURN_FAILED,  /* all is over; begin again with another socket */
    GN_TURN_GONE,    /* after gn_turn_close: the server has given the address up */
};

struct gn_turn_event {
    enum gn_turn_event_type type;
    uint8_t packet[640];
    size_t len;
    struct gn_addr relayed; /* READY: where others reach us */
    struct gn_addr mapped;  /* READY: how the server sees us */
    struct gn_addr peer;    /* BOUND, REFUSED; FAILED with GN_TURN_TRY_ALTERNATE: the other server, if valid */
    unsigned code;          /* REFUSED, FAILED: what the server said (RFC 8656 section 18); 0: nothing */
};

/* A request on its way: the server's answer has the same id. */
struct gn_turn_request {
    uint8_t id[GN_STUN_ID];
    uint8_t sent;   /* how often */
    gn_time_us due; /* when it is sent again or, sent == 0, for the first time; GN_TIME_NEVER: nothing is to be asked */
};

enum gn_turn_peer_state {
    GN_TURN_FREE,
    GN_TURN_KEPT, /* and bound anew in time */
    GN_TURN_LEFT, /* given up; its channel's number must not yet mean another peer */
};

struct gn_turn_peer {
    struct gn_addr addr;
    enum gn_turn_peer_state state;
    struct gn_turn_request bind;  /* LEFT: due when the place is free */
    gn_time_us bound_to;          /* the channel's life; 0: it has none */
    enum gn_turn_event_type news; /* not told yet: BOUND or REFUSED */
    unsigned code;
};

/* A permission (RFC 8656 section 9) for a peer that has no channel. */
struct gn_turn_permit {
    struct gn_addr addr; /* family NONE: the entry is free */
    struct gn_turn_request request;
    gn_time_us valid_to;
    bool granted; /* the owner has not been notified yet */
};

struct gn_turn_text {
    uint8_t data[GN_TURN_TEXT_MAX];
    size_t len;
};

enum gn_turn_phase { GN_TURN_ALLOCATES, GN_TURN_STANDS, GN_TURN_CLOSES, GN_TURN_ENDS, GN_TURN_ENDED };

struct gn_turn {
    struct gn_rng *rng;
    struct gn_turn_text username, password, realm, nonce;
    uint8_t key[GN_STUN_LONG_TERM_KEY];
    bool has_key;
    enum gn_turn_phase phase;
    struct gn_turn_request allocation; /* Allocate, then Refresh */
    struct gn_addr relayed, mapped, alternate;
    bool ready; /* to be told */
    unsigned code;
    struct gn_turn_peer peers[GN_TURN_PEERS_MAX];
    struct gn_turn_permit permits[GN_TURN_PERMITS_MAX];
    size_t next_permit;
};

/* Copies username and password (UTF-8 as OpaqueString leaves it), borrows rng until gn_turn_wipe. Asks at the first
 * step. LIMIT: one of them is longer than GN_TURN_TEXT_MAX. */
GN_MUST_CHECK enum gn_err gn_turn_init(struct gn_turn *t, struct gn_slice username, struct gn_slice password,
                                       struct gn_rng *rng);
void gn_turn_wipe(struct gn_turn *t);
/* Fills ev with what is to be done or told. Call until GN_TURN_NOTHING. */
void gn_turn_step(struct gn_turn *t, struct gn_turn_event *ev, gn_time_us now);
gn_time_us gn_turn_deadline(const struct gn_turn *t);
/* A datagram from the server. True: it came from a peer; fills peer and payload, which is borrowed from data. */
bool gn_turn_receive(struct gn_turn *t, struct gn_addr *peer, struct gn_slice *payload, const uint8_t *data, size_t len,
                     gn_time_us now);
/* Datagrams to and from this peer shall pass: GN_TURN_BOUND or GN_TURN_REFUSED follows, and it is kept until
 * gn_turn_unbind. FULL: GN_TURN_PEERS_MAX have a channel; one that was given up counts for 15 minutes (section 12). */
GN_MUST_CHECK enum gn_err gn_turn_bind(struct gn_turn *t, const struct gn_addr *peer, gn_time_us now);
void gn_turn_unbind(struct gn_turn *t, const struct gn_addr *peer);
/* Fills `header`, which goes before a payload of len bytes in the datagram to the server. AGAIN: not bound yet.
 * NOT_FOUND: never asked for. */
GN_MUST_CHECK enum gn_err gn_turn_wrap(const struct gn_turn *t, uint8_t header[GN_TURN_CHANNEL_HEADER],
                                       const struct gn_addr *peer, size_t len, gn_time_us now);
/* Writes a Send indication for a peer without a channel and returns its length. `out` has room for the payload and
 * GN_TURN_INDICATION_OVERHEAD. Returns 0 if the message would exceed GN_STUN_MAX, or while the permission is pending;
 * GN_TURN_BOUND follows if it is granted. Call gn_turn_step afterwards, because a request for the permission may be
 * due. */
size_t gn_turn_indicate(struct gn_turn *t, uint8_t *out, const struct gn_addr *peer, struct gn_slice payload,
                        gn_time_us now);
/* Refreshes the allocation now. GN_TURN_FAILED follows if the server has lost it, as after a change of our address. */
void gn_turn_verify(struct gn_turn *t, gn_time_us now);
/* Gives the address up: GN_TURN_GONE follows, without an answer after 1.5 s. */
void gn_turn_close(struct gn_turn *t, gn_time_us now);

#endif
