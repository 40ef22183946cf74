/* transport/pake/lobby.c - encodes lobby packets, and keeps a node's table of lobbies. */
#include "transport/pake/lobby.h"

#include <sodium.h>
#include <string.h>

#define HEADER 4U
#define MAC 16U
#define OPEN_SIGNED (HEADER + GN_ID_BYTES + 8U)
#define LOBBY_LASTS GN_SECONDS(10)
#define CLOCK_TOLERANCE_S 300U
/* Pairing needs a few kilobytes. The limit keeps the lobby from being useful as a reflector. */
#define BYTES_PER_S 8192U
#define BYTES_BURST 131072U

static void compute_lobby_mac(uint8_t out[MAC], const uint8_t *packet, const uint8_t net_id[16])
{
    static const char label[] = "ghostnet/1 lobby";
    uint8_t message[sizeof label + OPEN_SIGNED];

    memcpy(message, label, sizeof label);
    memcpy(message + sizeof label, packet, OPEN_SIGNED);
    (void)crypto_generichash(out, MAC, message, sizeof message, net_id, 16);
}

size_t gn_lobby_encode(uint8_t out[GN_LOBBY_PACKET_MAX], const struct gn_lobby_packet *packet, const uint8_t net_id[16])
{
    struct gn_writer w;

    gn_writer_init(&w, out, GN_LOBBY_PACKET_MAX);
    gn_writer_u8(&w, GN_LOBBY_PACKET);
    gn_writer_u8(&w, (uint8_t)packet->type);
    gn_writer_u16(&w, packet->channel);
    /* GN_LOBBY_FIND has an id too, so that it is as large as its response. */
    if (packet->type == GN_LOBBY_DATA)
        gn_writer_bytes(&w, packet->data.data, packet->data.len);
    else
        gn_writer_bytes(&w, packet->host.b, GN_ID_BYTES);
    if (packet->type != GN_LOBBY_OPEN)
        return w.overflow ? 0 : w.len;
    gn_writer_u64(&w, packet->time);
    compute_lobby_mac(out + OPEN_SIGNED, out, net_id);
    return OPEN_SIGNED + MAC;
}

enum gn_err gn_lobby_decode(struct gn_lobby_packet *out, struct gn_slice bytes, const uint8_t net_id[16])
{
    uint8_t mac[MAC];
    struct gn_reader r;

    memset(out, 0, sizeof *out);
    gn_reader_init(&r, bytes);
    const unsigned first = gn_reader_u8(&r), type = gn_reader_u8(&r);

    if (first != GN_LOBBY_PACKET || type < GN_LOBBY_OPEN || type > GN_LOBBY_DATA || bytes.len <= HEADER ||
        bytes.len > GN_LOBBY_PACKET_MAX)
        return GN_E_MALFORMED;
    out->type = (enum gn_lobby_type)type;
    out->channel = gn_reader_u16(&r);
    if (type == GN_LOBBY_DATA)
        out->data = gn_reader_take(&r, gn_reader_left(&r));
    else
        gn_reader_copy(&r, out->host.b, GN_ID_BYTES);
    if (type == GN_LOBBY_OPEN)
        out->time = gn_reader_u64(&r);
    if (r.failed || gn_reader_left(&r) != (type == GN_LOBBY_OPEN ? MAC : 0U))
        return GN_E_MALFORMED;
    if (type != GN_LOBBY_OPEN)
        return GN_OK;
    compute_lobby_mac(mac, bytes.data, net_id);
    return sodium_memcmp(mac, bytes.data + OPEN_SIGNED, MAC) == 0 ? GN_OK : GN_E_AUTH;
}

/* Returns the entry of the channel, which may be closed. Otherwise returns any closed entry, or NULL. */
static struct gn_lobby *find_lobby(struct gn_lobbies *l, uint16_t channel, gn_time_us now)
{
    struct gn_lobby *closed = NULL;

    for (size_t i = 0; i < GN_LOBBIES_MAX; i++) {
        struct gn_lobby *lobby = &l->lobbies[i];
        if (lobby->channel == channel)
            return lobby;
        if (lobby->closes_at <= now && (!closed || lobby->closes_at < closed->closes_at))
            closed = lobby;
    }
    return closed;
}

static bool open_lobby(struct gn_lobby *lobby, const struct gn_lobby_packet *p, const struct gn_addr *from,
                       gn_time_us now, gn_wall_s wall)
{
    const bool is_same = lobby->channel == p->channel && gn_id_eq(&lobby->host, &p->host);

    /* Each time is accepted only once, so a recorded packet cannot redirect the lobby or keep it open. */
    if ((p->time > wall ? p->time - wall : wall - p->time) > CLOCK_TOLERANCE_S ||
        (is_same ? p->time <= lobby->time : lobby->closes_at > now))
        return false;
    if (!is_same) {
        *lobby = (struct gn_lobby){.channel = p->channel, .host = p->host};
        gn_ratelimit_init(&lobby->bytes, BYTES_PER_S, BYTES_BURST, now);
    }
    lobby->time = p->time;
    lobby->member = *from;
    lobby->closes_at = gn_time_add(now, LOBBY_LASTS);
    return true;
}

bool gn_lobby_serve(struct gn_lobbies *l, struct gn_lobby_packet *packet, struct gn_addr *addr, gn_time_us now,
                    gn_wall_s wall)
{
    struct gn_lobby *lobby = find_lobby(l, packet->channel, now);

    if (!lobby || packet->type == GN_LOBBY_HOST ||
        (packet->type == GN_LOBBY_OPEN && !open_lobby(lobby, packet, addr, now, wall)) || lobby->closes_at <= now ||
        !gn_ratelimit_take(&lobby->bytes, HEADER + GN_ID_BYTES + packet->data.len, now))
        return false;
    if (packet->type != GN_LOBBY_DATA) {
        packet->type = GN_LOBBY_HOST;
        packet->host = lobby->host;
    } else if (gn_addr_eq(addr, &lobby->member)) {
        *addr = lobby->guest;
    } else {
        lobby->guest = *addr;
        *addr = lobby->member;
    }
    return addr->family != GN_ADDR_NONE;
}
