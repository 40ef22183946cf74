/* transport/pake/lobby.h - lets `pair` pass through a public node of a private network.
 *
 * The joining machine has no network key yet, so the node does not respond to it. The inviting member therefore opens a
 * lobby for the channel of its code. While the lobby is open, the node forwards datagrams between the member and the
 * latest guest. docs/protocol/codes.md, "Lobbies", describes the packets. The module does no I/O.
 */
#ifndef GN_TRANSPORT_PAKE_LOBBY_H
#define GN_TRANSPORT_PAKE_LOBBY_H

#include "base/addr.h"
#include "base/id.h"
#include "base/ratelimit.h"
#include "base/slice.h"

#define GN_LOBBY_PACKET 0x0aU
#define GN_LOBBY_PACKET_MAX 65000U
#define GN_LOBBIES_MAX 16U /* A node with this many open lobbies ignores requests for further ones. */

enum gn_lobby_type {
    GN_LOBBY_OPEN = 1, /* From the member: opens the lobby, or keeps it open. */
    GN_LOBBY_FIND,     /* From a guest. */
    GN_LOBBY_HOST,     /* The response to either request. */
    GN_LOBBY_DATA,
};

struct gn_lobby_packet {
    enum gn_lobby_type type;
    uint16_t channel;
    struct gn_id host;    /* The id of the member's temporary node, in GN_LOBBY_OPEN and GN_LOBBY_HOST. */
    gn_wall_s time;       /* The time of a GN_LOBBY_OPEN. */
    struct gn_slice data; /* The datagram in a GN_LOBBY_DATA. */
};

/* The lobbies of a node. A zeroed struct has none. */
struct gn_lobbies {
    struct gn_lobby {
        uint16_t channel;
        struct gn_id host;
        gn_wall_s time; /* The time of the latest GN_LOBBY_OPEN. */
        gn_time_us closes_at;
        struct gn_addr member, guest;
        struct gn_ratelimit bytes;
    } lobbies[GN_LOBBIES_MAX];
};

/* Encodes a packet and returns its length, or 0 if the data is too long. `net_id` is used only for GN_LOBBY_OPEN. */
size_t gn_lobby_encode(uint8_t out[GN_LOBBY_PACKET_MAX], const struct gn_lobby_packet *packet,
                       const uint8_t net_id[16]);
/* Decodes a packet, whose `data` points into `bytes`. Returns GN_E_MALFORMED, or GN_E_AUTH for a GN_LOBBY_OPEN that
 * does not prove `net_id`. */
GN_MUST_CHECK enum gn_err gn_lobby_decode(struct gn_lobby_packet *out, struct gn_slice bytes, const uint8_t net_id[16]);
/* Handles a packet at the node. If it returns true, the node sends the modified `*packet` to the modified `*addr`. */
bool gn_lobby_serve(struct gn_lobbies *l, struct gn_lobby_packet *packet, struct gn_addr *addr, gn_time_us now,
                    gn_wall_s wall);

#endif
