/* transport/nat/stun/turn.h - a TURN client (RFC 8656), for users who run their own TURN server.
 *
 * All traffic passes between one local socket and the server. Each peer gets a channel, which also installs a
 * permission and adds four bytes per datagram. When all channels are in use, further peers are reached with Send
 * indications. ChannelData starts with a byte from 0x40 to 0x4f, as QUIC can, so datagrams from the server must be
 * passed to gn_turn_receive before they are demultiplexed.
 */
#ifndef GN_TRANSPORT_NAT_STUN_TURN_H
#define GN_TRANSPORT_NAT_STUN_TURN_H

#include "base/rng.h"
#include "base/time.h"
#include "transport/nat/stun/stun.h"

#define GN_TURN_PEERS_MAX 512U /* Maximum number of channels. One DHT lookup contacts dozens of peers. */
#define GN_TURN_TEXT_MAX 128U  /* Maximum length of a username, password, realm or nonce. */
#define GN_TURN_CHANNEL_HEADER 4U
#define GN_TURN_PERMITS_MAX 256U        /* Maximum permissions for peers without a channel. The oldest is replaced. */
#define GN_TURN_INDICATION_OVERHEAD 64U /* Maximum number of bytes that a Send indication adds to its payload. */
#define GN_TURN_TRY_ALTERNATE 300U

enum gn_turn_event_type {
    GN_TURN_NOTHING,
    GN_TURN_SEND,  /* Send the event's packet to the server. */
    GN_TURN_READY, /* The allocation has been created. */
    /* Data can now be sent to this peer, with gn_turn_wrap if it has a channel, or with gn_turn_indicate if its IP
     * address has a permission. */
    GN_TURN_BOUND,
    GN_TURN_REFUSED, /* The channel request for this peer was refused or timed out. */
    GN_TURN_FAILED,  /* The allocation has failed. Start again with a new socket. */
    GN_TURN_GONE,    /* The deletion that gn_turn_close started has finished. */
};

struct gn_turn_event {
    enum gn_turn_event_type type;
    uint8_t packet[640];
    size_t len;
    struct gn_addr relayed; /* For GN_TURN_READY, the address that the server has allocated for this node. */
    struct gn_addr mapped;  /* For GN_TURN_READY, this node's address as the server sees it. */
    /* For GN_TURN_BOUND and GN_TURN_REFUSED, the peer's address. For GN_TURN_FAILED with the code
     * GN_TURN_TRY_ALTERNATE, the address of the alternate server. */
    struct gn_addr peer;
    unsigned code; /* For REFUSED and FAILED, the server's error code, or 0 if it sent none. */
};

/* A pending transaction. */
struct gn_turn_request {
    uint8_t id[GN_STUN_ID];
    uint8_t sent;   /* Number of transmissions so far. */
    gn_time_us due; /* Time of the next transmission, or GN_TIME_NEVER if no request is pending. */
};

enum gn_turn_peer_state {
    GN_TURN_FREE,
    GN_TURN_KEPT, /* The channel is in use and is refreshed before it expires. */
    GN_TURN_LEFT, /* The channel was released, but its number cannot be reused yet. */
};

struct gn_turn_peer {
    struct gn_addr addr;
    enum gn_turn_peer_state state;
    /* The ChannelBind request. In the state GN_TURN_LEFT, its `due` field is the time at which the channel number
     * can be reused. */
    struct gn_turn_request bind;
    gn_time_us bound_to;          /* Expiry time of the channel, or 0 if it is not bound. */
    enum gn_turn_event_type news; /* A BOUND or REFUSED event that has not been reported yet. */
    unsigned code;
};

/* A permission (RFC 8656 section 9) for a peer that has no channel. */
struct gn_turn_permit {
    struct gn_addr addr; /* The peer's address. The family is GN_ADDR_NONE if the entry is unused. */
    struct gn_turn_request request;
    gn_time_us valid_to;
    bool granted; /* True if the permission was granted and the owner has not been notified yet. */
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
    struct gn_turn_request allocation; /* The Allocate request, and later the Refresh request. */
    struct gn_addr relayed, mapped, alternate;
    bool ready; /* True if GN_TURN_READY has not been reported yet. */
    unsigned code;
    struct gn_turn_peer peers[GN_TURN_PEERS_MAX];
    struct gn_turn_permit permits[GN_TURN_PERMITS_MAX];
    size_t next_permit;
};

/* Initializes the client with copies of the UTF-8 username and password, and borrows `rng`. The first step sends the
 * Allocate request. Returns GN_E_LIMIT if a credential is longer than GN_TURN_TEXT_MAX. */
GN_MUST_CHECK enum gn_err gn_turn_init(struct gn_turn *t, struct gn_slice username, struct gn_slice password,
                                       struct gn_rng *rng);
void gn_turn_wipe(struct gn_turn *t);
/* Writes the next event to `ev`. Call repeatedly until the type is GN_TURN_NOTHING. */
void gn_turn_step(struct gn_turn *t, struct gn_turn_event *ev, gn_time_us now);
gn_time_us gn_turn_deadline(const struct gn_turn *t);
/* Handles a datagram from the server. Returns true if it carries a peer's data, and then sets `peer` and points
 * `payload` into `data`. */
bool gn_turn_receive(struct gn_turn *t, struct gn_addr *peer, struct gn_slice *payload, const uint8_t *data, size_t len,
                     gn_time_us now);
/* Requests a channel to `peer` and keeps it until gn_turn_unbind. GN_TURN_BOUND or GN_TURN_REFUSED follows. Returns
 * GN_E_FULL if all channels are in use. A released channel stays reserved for up to 15 minutes. */
GN_MUST_CHECK enum gn_err gn_turn_bind(struct gn_turn *t, const struct gn_addr *peer, gn_time_us now);
void gn_turn_unbind(struct gn_turn *t, const struct gn_addr *peer);
/* Writes the ChannelData header for a payload of `len` bytes. Returns GN_E_AGAIN if the channel is not bound yet,
 * and GN_E_NOT_FOUND if it was never requested. */
GN_MUST_CHECK enum gn_err gn_turn_wrap(const struct gn_turn *t, uint8_t header[GN_TURN_CHANNEL_HEADER],
                                       const struct gn_addr *peer, size_t len, gn_time_us now);
/* Writes a Send indication for a peer without a channel and returns its length. `out` has room for the payload and
 * GN_TURN_INDICATION_OVERHEAD. Returns 0 if the message would exceed GN_STUN_MAX, or while the permission is pending;
 * GN_TURN_BOUND follows if it is granted. Call gn_turn_step afterwards, because a request for the permission may be
 * due. */
size_t gn_turn_indicate(struct gn_turn *t, uint8_t *out, const struct gn_addr *peer, struct gn_slice payload,
                        gn_time_us now);
/* Refreshes the allocation now, to check that it still exists. GN_TURN_FAILED follows if the server no longer has
 * it, for example because this node's address has changed. */
void gn_turn_verify(struct gn_turn *t, gn_time_us now);
/* Deletes the allocation. GN_TURN_GONE follows when the server responds, or after 1.5 s. */
void gn_turn_close(struct gn_turn *t, gn_time_us now);

#endif
