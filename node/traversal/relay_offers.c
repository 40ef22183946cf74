/* node/traversal/relay_offers.c - sets and collects the relay flag of DHT replies. */
#include "node/traversal/relay_offers.h"

#include <string.h>

#include "overlay/overlay.h"

#define PEERS_MAX 64U

/* Returns the index of `id`, or o->len if the peer has made no offer. */
static size_t find_relay_offer(const struct gn_relay_offers *o, const struct gn_id *id)
{
    size_t at = 0;

    while (at < o->len && !gn_id_eq(&o->ids[at], id))
        at++;
    return at;
}

static void remove_relay_offer(struct gn_relay_offers *o, size_t at)
{
    o->len--;
    memmove(&o->ids[at], &o->ids[at + 1U], (o->len - at) * sizeof o->ids[0]);
}

static void read_relay_flag(void *owner, const struct gn_seal_event *ev)
{
    struct gn_relay_offers *o = owner;
    struct gn_msg_reply reply;

    if (ev->type != GN_SEAL_REPLY || gn_host_is_local(o->host) || gn_msg_reply_decode(&reply, ev->body))
        return;
    const size_t at = find_relay_offer(o, &ev->from.id);

    if (at < o->len)
        remove_relay_offer(o, at);
    if (!reply.from_relay)
        return;
    if (o->len == GN_RELAY_OFFERS_MAX)
        remove_relay_offer(o, 0);
    o->ids[o->len++] = ev->from.id;
}

void gn_relay_offers_init(struct gn_relay_offers *o, struct gn_host *host)
{
    *o = (struct gn_relay_offers){.host = host, .observer = {.on_received = read_relay_flag, .owner = o}};
    gn_host_observe(host, &o->observer);
}

void gn_relay_offers_fini(struct gn_relay_offers *o)
{
    gn_list_remove(&o->observer.node);
}

void gn_relay_offers_advertise(const struct gn_relay_offers *o, bool is_relaying)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    bool has_public_addr = false;

    /* The nodes of a private network often have public IPv6 addresses, so such an address needs evidence. */
    for (size_t i = gn_host_addrs(o->host, addrs); i-- > 0 && !has_public_addr;)
        has_public_addr = !gn_addr_is_private(&addrs[i]) &&
                          (addrs[i].family == GN_ADDR_V4 || gn_overlay_is_public(gn_host_overlay(o->host)));
    gn_host_set_relay(o->host, is_relaying && has_public_addr);
}

size_t gn_relay_offers_list(const struct gn_relay_offers *o, struct gn_contact *out, size_t cap, bool is_spare)
{
    struct gn_peer_info peers[PEERS_MAX];
    const size_t all = is_spare && o->len == 0 ? 0 : gn_overlay_peers(gn_host_overlay(o->host), peers, PEERS_MAX);
    size_t len = 0;

    for (size_t i = 0; i < all && i < PEERS_MAX && len < cap; i++) {
        const struct gn_contact *c = &peers[i].contact;
        if (peers[i].live && gn_addr_is_usable(&c->addr) &&
            ((!is_spare && !gn_addr_is_private(&c->addr)) || find_relay_offer(o, &c->id) < o->len))
            out[len++] = *c;
    }
    return len;
}
