/* transport/nat/relay/tunnel.c - the packet filter between a tunnel and its UDP port. */
#include "transport/nat/relay/tunnel.h"

#include <sodium.h>
#include <string.h>

#include "transport/nat/punch.h"
#include "transport/seal/seal_hidden.h"
#include "transport/seal/seal_wire.h"
#include "transport/udp/demux.h"

/* After a peer has responded, the tunnel's client may send it packets of any protocol for this long. */
#define ANSWERED GN_SECONDS(600)
#define OPEN GN_SECONDS(120)  /* A peer's packets are accepted for this long after the last packet to it. */
#define UNSOLICITED_PER_S 50U /* Maximum number of packets per second to peers that have not responded. */
#define UNSOLICITED_BURST 200U
#define TAG_BYTES 8U

struct peer {
    gn_time_us wrote_at, answered_at; /* Times of the last packet to and from the peer, or 0 if there was none. */
};

struct key {
    uint8_t addr[GN_ADDR_WIRE_MAX];
};

static struct key tunnel_key_of(const struct gn_addr *addr)
{
    struct key key = {{0}};

    (void)gn_addr_to_wire(key.addr, addr);
    return key;
}

size_t gn_tunnel_header(uint8_t out[GN_TUNNEL_HEADER_MAX], const struct gn_addr *addr)
{
    const size_t len = gn_addr_to_wire(out + 1, addr);

    out[0] = (uint8_t)len;
    return 1U + len;
}

enum gn_err gn_tunnel_read(struct gn_addr *addr, struct gn_slice *datagram, struct gn_slice message)
{
    if (message.len < 1 || message.data[0] > GN_ADDR_WIRE_MAX || message.len <= 1U + message.data[0] ||
        message.len > GN_TUNNEL_MESSAGE_MAX || gn_addr_from_wire(addr, message.data + 1, message.data[0])) {
        return GN_E_MALFORMED;
    }
    const size_t header = 1U + message.data[0];

    *datagram = gn_slice_of(message.data + header, message.len - header);
    return GN_OK;
}

void gn_tunnel_init(struct gn_tunnel *t, const struct gn_tunnel_config *config, gn_time_us now)
{
    gn_map_init(&t->peers, config->alloc, sizeof(struct key), sizeof(struct peer), GN_TUNNEL_PEERS_MAX);
    gn_map_set_hash_key(&t->peers, config->hash_key);
    gn_seal_keys_net(&t->net, config->net_id);
    gn_ratelimit_init(&t->unsolicited, UNSOLICITED_PER_S, UNSOLICITED_BURST, now);
    t->self = config->self;
    t->hidden = config->hidden;
    t->private_peers = config->private_peers;
}

void gn_tunnel_fini(struct gn_tunnel *t)
{
    gn_map_fini(&t->peers);
}

static bool is_query(struct gn_slice d)
{
    enum gn_seal_type type = GN_SEAL_T_QUERY;

    return gn_demux_classify(NULL, d.data, d.len) == GN_DEMUX_SEALED && !gn_seal_wire_type(&type, d) &&
           type == GN_SEAL_T_QUERY;
}

static bool has_network_tag(const struct gn_tunnel *t, struct gn_slice query)
{
    uint8_t tag[TAG_BYTES];

    gn_seal_keys_net_tag(tag, &t->net, query.data);
    return sodium_memcmp(tag, query.data + GN_SEAL_Q_NET_TAG, sizeof tag) == 0;
}

bool gn_tunnel_proves_membership(const struct gn_tunnel *t, struct gn_slice datagram, gn_wall_s wall)
{
    struct gn_seal_hidden hidden;

    if (datagram.len == 0 || !is_query(datagram)) {
        return false;
    }
    if (!t->hidden) {
        return has_network_tag(t, datagram);
    }
    gn_seal_hidden_init(&hidden, t->net.id, &t->self);
    const bool valid = gn_seal_hidden_check(&hidden, datagram.data, wall);

    gn_seal_hidden_fini(&hidden);
    return valid;
}

/* Returns true if the datagram may be sent to a peer that has not responded yet. Only DHT queries of this network
 * and hole punching probes are allowed. */
static bool is_first_contact(const struct gn_tunnel *t, struct gn_slice d)
{
    if (d.data[0] == GN_PUNCH_PACKET) {
        return d.len == GN_PUNCH_BYTES;
    }
    return is_query(d) && (t->hidden || has_network_tag(t, d));
}

/* Removes the peers to which nothing has been sent recently. */
static void forget_old_tunnel_peers(struct gn_tunnel *t, gn_time_us now)
{
    const void *key = NULL;
    void *value = NULL;
    uint32_t cursor = 0;

    while (gn_map_next(&t->peers, &cursor, &key, &value)) {
        const struct peer *p = value;
        if (gn_time_sub(now, p->wrote_at) > OPEN) {
            (void)gn_map_remove(&t->peers, key);
        }
    }
}

bool gn_tunnel_out(struct gn_tunnel *t, const struct gn_addr *to, struct gn_slice datagram, gn_time_us now)
{
    const struct key key = tunnel_key_of(to);
    struct peer *p = gn_map_get(&t->peers, &key);
    void *value = NULL;

    if (datagram.len == 0 || datagram.len > GN_TUNNEL_DATAGRAM_MAX || !gn_addr_is_usable(to) ||
        (!t->private_peers && gn_addr_is_private(to))) {
        return false;
    }
    if (p && p->answered_at > 0 && gn_time_sub(now, p->answered_at) < ANSWERED) {
        p->wrote_at = now;
        return gn_demux_classify(NULL, datagram.data, datagram.len) != GN_DEMUX_DROP;
    }
    if (!is_first_contact(t, datagram) || !gn_ratelimit_take(&t->unsolicited, 1, now)) {
        return false;
    }
    if (!p && gn_map_len(&t->peers) == GN_TUNNEL_PEERS_MAX) {
        forget_old_tunnel_peers(t, now);
    }
    if (!p && gn_map_add(&t->peers, &value, &key)) {
        return false;
    }
    p = p ? p : value;
    p->wrote_at = now;
    return true;
}

bool gn_tunnel_in(struct gn_tunnel *t, const struct gn_addr *from, struct gn_slice datagram, gn_time_us now)
{
    const struct key key = tunnel_key_of(from);
    struct peer *p = gn_map_get(&t->peers, &key);

    if (!p || datagram.len == 0 || datagram.len > GN_TUNNEL_DATAGRAM_MAX || gn_time_sub(now, p->wrote_at) > OPEN ||
        gn_demux_classify(NULL, datagram.data, datagram.len) == GN_DEMUX_DROP) {
        return false;
    }
    p->answered_at = now > 0 ? now : 1;
    return true;
}
