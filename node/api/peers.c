/* node/api/peers.c - lists, adds, forgets and pings peers. */
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/api/op.h"
#include "node/events/events.h"
#include "node/system/name_service.h"
#include "node/traversal/traversal.h"
#include "transport/link/link_info.h"

#define CONNECT_TIMEOUT_S 3U
#define CONNECT_TIMEOUT_S_MAX 60U

/* ---- Listing ---- */

struct gn_peer_info *gn_api_table_peers(struct gn_node *n, size_t *len)
{
    struct gn_overlay *o = gn_host_overlay(n->host);
    *len = gn_overlay_peers(o, NULL, 0);
    struct gn_peer_info *peers = *len ? calloc(*len, sizeof *peers) : NULL;
    if (peers)
        *len = gn_overlay_peers(o, peers, *len);
    return peers;
}

static int by_peer(const void *a, const void *b)
{
    const struct gn_link_info *x = a, *y = b;
    int order = memcmp(x->peer.id.b, y->peer.id.b, sizeof x->peer.id.b);
    return order ? order : gn_link_info_is_better(x, y) ? -1 : gn_link_info_is_better(y, x);
}

static int is_peer(const void *key, const void *item)
{
    const struct gn_id *id = key;
    const struct gn_link_info *link = item;
    return memcmp(id->b, link->peer.id.b, sizeof id->b);
}

/* Returns the best connection to each peer, sorted by peer id. The caller frees the array. If the result is NULL and
 * `*len` is not 0, memory has run out. */
static struct gn_link_info *list_links(struct gn_node *n, size_t *len)
{
    const struct gn_links *l = gn_host_links(n->host);
    size_t all = gn_link_info_list(l, NULL, 0);
    struct gn_link_info *links = all ? calloc(all, sizeof *links) : NULL;
    *len = all;
    if (!links)
        return NULL;
    all = gn_link_info_list(l, links, all);
    qsort(links, all, sizeof *links, by_peer);
    *len = 0;
    for (size_t i = 0; i < all; i++)
        if (i == 0 || !gn_id_eq(&links[i].peer.id, &links[i - 1].peer.id))
            links[(*len)++] = links[i];
    return links;
}

static void set_path(struct gn_node *n, struct gn_api_peer *out, const struct gn_link_info *link, gn_time_us now)
{
    struct gn_addr seen;
    out->connected = true;
    out->path_us = gn_time_sub(now, link->path_since);
    if (!gn_addr_is_relayed(&link->peer.addr)) {
        out->rtt_us = out->rtt_us ? out->rtt_us : link->rtt;
        return;
    }
    out->path = "relayed";
    out->rtt_us = link->rtt;
    if (gn_traversal_relay_of(n->reach, &out->relay, &seen, &link->peer.addr) && !out->in_table)
        out->contact.addr = seen;
}

static struct gn_api_peer known_peer(struct gn_node *n, const struct gn_peer_info *p, gn_time_us now)
{
    return (struct gn_api_peer){
        .contact = p->contact,
        .state = p->replacement ? "spare"
                 : p->live      ? "good"
                 : p->misses    ? "silent"
                                : "questionable",
        .rtt_us = p->srtt_us,
        .seen_ago_us = p->last_seen ? gn_time_sub(now, p->last_seen) : GN_TIME_NEVER,
        .known_us = gn_events_known_for(n->events, &p->contact.id, now),
        .common_bits = p->bucket,
        .bootstrap = n->bootstrap && gn_bootstrap_is_peer(n->bootstrap, &p->contact.addr),
        .in_table = true,
        .path = "direct",
        .path_us = GN_TIME_NEVER,
    };
}

struct gn_api_peer gn_api_linked_peer(struct gn_node *n, const struct gn_link_info *link, gn_time_us now)
{
    struct gn_api_peer peer = {
        .contact = link->peer,
        .state = "good",
        .seen_ago_us = gn_time_sub(now, link->heard_at),
        .known_us = gn_time_sub(now, link->since),
        .common_bits = gn_id_common_bits(gn_host_id(n->host), &link->peer.id),
        .path = "direct",
    };
    set_path(n, &peer, link, now);
    return peer;
}

struct gn_api_peer *gn_api_list_peers(struct gn_node *n, size_t *len)
{
    const gn_time_us now = gn_os_clock_now();
    size_t known = 0, links_len = 0;
    struct gn_peer_info *peers = gn_api_table_peers(n, &known);
    struct gn_link_info *links = list_links(n, &links_len);
    struct gn_api_peer *items = known + links_len > 0 ? calloc(known + links_len, sizeof *items) : NULL;
    *len = known + links_len;
    if (items && (peers || known == 0) && (links || links_len == 0)) {
        *len = 0;
        for (size_t i = 0; i < known; i++) {
            struct gn_link_info *link =
                links_len ? bsearch(&peers[i].contact.id, links, links_len, sizeof *links, is_peer) : NULL;
            items[*len] = known_peer(n, &peers[i], now);
            if (link)
                set_path(n, &items[*len], link, now);
            if (link)
                link->since = GN_TIME_NEVER; /* Mark the connection as already listed. */
            (*len)++;
        }
        for (size_t i = 0; i < links_len; i++) {
            if (links[i].since == GN_TIME_NEVER)
                continue;
            items[(*len)++] = gn_api_linked_peer(n, &links[i], now);
        }
    } else {
        free(items);
        items = NULL;
    }
    free(links);
    free(peers);
    return items;
}

void gn_api_peers(void *node, struct gn_api_call *call)
{
    size_t len = 0;
    struct gn_api_peer *items = gn_api_list_peers(node, &len);
    if (len > 0 && !items) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    gn_api_done(call, &(struct gn_api_peers){.items = items, .len = len});
    free(items);
}

bool gn_api_find_peer(struct gn_node *n, struct gn_contact *out, const struct gn_id *id)
{
    size_t len = 0;
    bool found = false;
    struct gn_peer_info *peers = gn_api_table_peers(n, &len);
    for (size_t i = 0; peers && i < len && !found; i++)
        if (gn_id_eq(&peers[i].contact.id, id)) {
            *out = peers[i].contact;
            found = true;
        }
    free(peers);
    return found;
}

static void peer_forget(void *node, struct gn_api_call *call, const struct gn_id *id)
{
    struct gn_node *n = node;
    struct gn_contact contact;
    if (!gn_api_find_peer(n, &contact, id)) {
        gn_api_fail(call, GN_E_NOT_FOUND, "no such peer in the routing table");
        return;
    }
    gn_op_id op = 0;
    struct gn_command command = {.type = GN_CMD_FORGET, .contact = contact};
    enum gn_err err = gn_host_command(n->host, &op, &command, NULL, NULL);
    if (err)
        gn_api_fail(call, err, NULL);
    else
        gn_api_done(call, NULL);
}

/* A call that waits for gn_bootstrap_peer. The join cannot be cancelled, and its completion finishes the call. */
struct connect_call {
    struct gn_node *node;
    struct gn_api_call *call;
};

/* Finishes the call with the peer's list entry, or with a minimal entry if the routing table had no space for the
 * peer. */
static void report_joined(struct connect_call *c, const struct gn_contact *peer, gn_time_us rtt)
{
    struct gn_api_peer item = {.contact = *peer,
                               .state = "good",
                               .rtt_us = rtt,
                               .common_bits = gn_id_common_bits(gn_host_id(c->node->host), &peer->id),
                               .path = "direct",
                               .path_us = GN_TIME_NEVER};
    size_t len = 0;
    struct gn_api_peer *listed = gn_api_list_peers(c->node, &len);
    for (size_t i = 0; listed && i < len; i++)
        if (gn_id_eq(&listed[i].contact.id, &peer->id))
            item = listed[i];
    free(listed);
    gn_api_done(c->call, &item);
}

static void on_joined(void *data, enum gn_err err, const struct gn_contact *peer, gn_time_us rtt)
{
    struct connect_call *c = data;
    if (err == GN_E_NOT_FOUND)
        gn_api_fail(c->call, err,
                    "the host name does not resolve to a usable address, or the DNS server did not respond in "
                    "time" GN_NAME_SERVICE_ADVICE);
    else if (err)
        gn_api_fail(c->call, err, "the peer does not respond. Check the address, the network name and the network key");
    else
        report_joined(c, peer, rtt);
    free(c);
}

void gn_api_peer_connect(void *node, struct gn_api_call *call, const struct gn_api_connect *req)
{
    if (req->timeout_s > CONNECT_TIMEOUT_S_MAX) {
        gn_api_fail(call, GN_E_INVALID, "invalid timeout: expected at most 60 seconds");
        return;
    }
    struct connect_call *c = calloc(1, sizeof *c);
    if (!c) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    c->node = node;
    c->call = call;
    gn_time_us timeout = GN_SECONDS(req->timeout_s ? req->timeout_s : CONNECT_TIMEOUT_S);
    char expanded[GN_NAMES_ADDRESS_MAX];
    const char *address = gn_names_expand_peer(c->node->names, expanded, req->address);
    enum gn_err err = gn_bootstrap_peer_within(c->node->bootstrap, address, timeout, on_joined, c);
    if (err) {
        free(c);
        gn_api_fail(call, err, "invalid address: expected ID@HOST:PORT or HOST:PORT");
    }
}

/* ---- Ping ---- */

static void on_pong(struct gn_api_op *op, const struct gn_op_event *ev)
{
    if (ev->type != GN_OPEV_DONE)
        return;
    if (ev->err) {
        gn_api_op_fail(op, ev->err, "the peer does not respond");
        return;
    }
    struct gn_api_pong pong = {.contact = op->contact, .rtt_us = ev->rtt_us};
    gn_api_op_done(op, &pong);
}

static void ping_contact(struct gn_api_op *op)
{
    struct gn_command command = {.type = GN_CMD_PING, .contact = op->contact};
    gn_api_op_run(op, &command, on_pong);
}

static void on_ping_found(struct gn_api_op *op, const struct gn_op_event *ev)
{
    if (ev->type != GN_OPEV_DONE)
        return;
    for (size_t i = 0; i < ev->closest_len; i++)
        if (gn_id_eq(&ev->closest[i].id, &op->target)) {
            op->contact = ev->closest[i];
            ping_contact(op);
            return;
        }
    gn_api_op_fail(
        op, GN_E_NOT_FOUND,
        op->node->mainline
            ? "no DHT server has this id. Use 'ghostnet connect' to search through Mainline and relays as well"
        : ev->queries > 0 ? "no node with this id was found. Use 'ghostnet connect' to search through relays as well"
                          : "cannot look up the id, because this node knows no peers that are DHT servers. Use "
                            "'ghostnet connect' to test any other peer, or see 'ghostnet doctor'");
}

static void peer_ping(void *node, struct gn_api_call *call, const struct gn_id *id)
{
    struct gn_node *n = node;
    struct gn_api_op *op = gn_api_op_new(n, call);
    if (!op)
        return;
    op->target = *id;
    if (gn_id_eq(id, gn_host_id(n->host))) {
        gn_api_op_fail(op, GN_E_INVALID, "the id belongs to this node, not to a peer");
        return;
    }
    if (gn_api_find_peer(n, &op->contact, id)) {
        ping_contact(op);
        return;
    }
    struct gn_command command = {.type = GN_CMD_FIND, .target = *id};
    gn_api_op_run(op, &command, on_ping_found);
}

const struct gn_api_ops gn_api_peers_ops = {
    .peers = gn_api_peers,
    .peer_connect = gn_api_peer_connect,
    .peer_forget = peer_forget,
    .peer_ping = peer_ping,
};
