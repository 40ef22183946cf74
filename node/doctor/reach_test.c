/* node/doctor/reach_test.c - sends the pings and the dial-back requests of `ghostnet doctor`. */
#include "node/doctor/reach_test.h"

#include <string.h>

#include "base/os_random.h"
#include "node/host/host.h"
#include "overlay/overlay.h"
#include "transport/link/link_info.h"

#define ROUNDS 3U
#define ROUND_INTERVAL GN_SECONDS(1) /* A peer sends one dial-back per second. */
#define PEERS_SAMPLED 64U

static bool expects_dial_back(const struct gn_reach_test *t, size_t at)
{
    const struct gn_addr *peer = &t->peers[at].contact.addr;

    return t->peers[at].may_dial_back && !gn_addr_is_private(peer) &&
           gn_overlay_is_reachable_from(gn_host_overlay(t->host), peer);
}

static void on_test_datagram(void *owner, const struct gn_seal_event *ev)
{
    struct gn_reach_test *t = owner;
    struct gn_msg_query query;
    struct gn_msg_reply reply;

    if (ev->type == GN_SEAL_QUERY) {
        t->is_reached |= !gn_msg_query_decode(&query, NULL, ev->body) && query.has_nonce &&
                         memcmp(query.nonce, t->nonce, sizeof t->nonce) == 0;
        return;
    }
    const uint64_t at = ev->cookie - gn_load_u64(t->nonce);

    if (at >= t->peers_len)
        return;
    t->peers[at].has_responded = true;
    t->promises +=
        expects_dial_back(t, (size_t)at) && !gn_msg_reply_decode(&reply, ev->body) && reply.status == GN_MSG_OK;
}

static void add_test_peer(struct gn_reach_test *t, struct gn_reach_test_peer peer)
{
    for (size_t i = 0; i < t->peers_len; i++)
        if (gn_id_eq(&t->peers[i].contact.id, &peer.contact.id))
            return;
    if (t->peers_len < GN_REACH_TEST_PEERS)
        t->peers[t->peers_len++] = peer;
}

/* The only public node of a network has an empty routing table, so only its clients can show that packets arrive. */
static void add_connected_test_peers(struct gn_reach_test *t)
{
    struct gn_link_info links[PEERS_SAMPLED];
    const size_t len = gn_link_info_list(gn_host_links(t->host), links, PEERS_SAMPLED);

    for (size_t i = 0; i < len && i < PEERS_SAMPLED; i++)
        if (!gn_addr_is_relayed(&links[i].peer.addr))
            add_test_peer(t, (struct gn_reach_test_peer){.contact = links[i].peer});
}

enum gn_err gn_reach_test_init(struct gn_reach_test *t, struct gn_host *host, const struct gn_traversal_status *status)
{
    struct gn_peer_info peers[PEERS_SAMPLED];
    struct gn_link_info link;
    const size_t len = gn_overlay_peers(gn_host_overlay(host), peers, PEERS_SAMPLED);

    *t = (struct gn_reach_test){.host = host, .observer = {.on_received = on_test_datagram, .owner = t}};
    for (size_t i = 0; i < status->relays_len; i++)
        if (gn_link_info_find(gn_host_links(host), &link, &status->relays[i].id))
            add_test_peer(t,
                          (struct gn_reach_test_peer){.contact = link.peer, .is_relay = true, .may_dial_back = true});
    for (unsigned allows_private = 0; allows_private < 2; allows_private++)
        for (size_t i = 0; i < len && i < PEERS_SAMPLED; i++)
            if (peers[i].live && (allows_private || !gn_addr_is_private(&peers[i].contact.addr)))
                add_test_peer(t, (struct gn_reach_test_peer){.contact = peers[i].contact, .may_dial_back = true});
    add_connected_test_peers(t);
    const enum gn_err err = gn_os_random_fill(t->nonce, sizeof t->nonce);

    if (!err)
        gn_host_observe(host, &t->observer);
    return err;
}

static void query_test_peer(const struct gn_reach_test *t, size_t at)
{
    const struct gn_contact *peer = &t->peers[at].contact;
    struct gn_msg_query query = {.txid = gn_load_u64(t->nonce) + at, .method = GN_MSG_PING};
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];

    if (expects_dial_back(t, at)) {
        query.method = GN_MSG_PROBE_ME;
        query.has_nonce = true;
        memcpy(query.nonce, t->nonce, sizeof query.nonce);
        for (size_t i = gn_host_addrs(t->host, addrs); i-- > 0;)
            if (addrs[i].family == peer->addr.family && !gn_addr_is_private(&addrs[i]))
                query.reached = addrs[i];
    }
    gn_host_send_query(t->host, &query, peer);
}

bool gn_reach_test_poll(struct gn_reach_test *t, gn_time_us now)
{
    const bool is_due = now >= t->round_at;
    bool has_ended = true;

    if (is_due && t->rounds == ROUNDS)
        return true;
    for (size_t i = 0; i < t->peers_len; i++) {
        if (t->peers[i].has_responded && (t->is_reached || !expects_dial_back(t, i)))
            continue;
        has_ended = false;
        if (is_due)
            query_test_peer(t, i);
    }
    if (is_due) {
        t->rounds++;
        t->round_at = gn_time_add(now, ROUND_INTERVAL);
    }
    return has_ended;
}

void gn_reach_test_fini(struct gn_reach_test *t)
{
    gn_list_remove(&t->observer.node);
}

bool gn_reach_test_is_blocked(const struct gn_reach_test *t)
{
    return t && t->promises > 1 && !t->is_reached; /* A single dial-back may have been lost. */
}

bool gn_reach_test_is_unanswered(const struct gn_reach_test *t)
{
    for (size_t i = 0; t && i < t->peers_len; i++)
        if (t->peers[i].has_responded)
            return false;
    return t && !t->is_reached;
}

bool gn_reach_test_has_silent_relays(const struct gn_reach_test *t)
{
    for (size_t i = 0; t && i < t->peers_len; i++)
        if (t->peers[i].is_relay && t->peers[i].has_responded)
            return false;
    return t && t->peers[0].is_relay;
}
