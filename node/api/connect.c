/* node/api/connect.c - connects to a peer over any path, reports each step, and explains the result. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/doctor/nat.h"
#include "node/host/advice.h"
#include "node/loop/wait.h"
#include "node/mainline/mainline.h"
#include "node/traversal/traversal.h"
#include "overlay/files/link.h"
#include "transport/link/link_info.h"
#include "transport/traversal/obstacle.h"

#define TIMEOUT_S 25U
#define TIMEOUT_S_MAX 60U
#define POLL_MS 25U
#define RESOLVE_TIMEOUT GN_SECONDS(3)
/* Time to wait for a direct path before reporting a relayed connection. It is longer than hole punching normally
 * takes. */
#define HOLE_PUNCH_WAIT GN_SECONDS(12)
/* Time to wait for a direct path while hole punching tries many ports. It is used instead of HOLE_PUNCH_WAIT. */
#define PORT_SEARCH_WAIT GN_SECONDS(22)
/* If the peer is already connected, the connection steps from this long before the connection was established are
 * reported too. */
#define TRACE_LOOKBACK GN_SECONDS(15)

/* The resolution of an address cannot be cancelled, and so can outlive its attempt. */
struct resolution {
    struct attempt *attempt; /* NULL after the attempt has ended. */
};

struct attempt {
    struct gn_wait wait;
    struct gn_node *node;
    struct resolution *resolution; /* The running resolution, or NULL. */
    struct gn_id peer;
    struct gn_addr addrs[GN_FILE_LINK_PEERS_MAX]; /* Addresses of the peer from the request or the routing table. */
    size_t addrs_len;
    struct gn_link_stream *stream; /* A stream that makes the connection open and keeps it alive. */
    gn_op_id lookup;               /* The running lookup, or 0. */
    gn_time_us started;
    gn_time_us from; /* Entries of the NAT traversal trace from before this time are ignored. */
    uint64_t next;   /* Position of the next step to read in the traversal trace. */
    const char *direct_error, *relay_error;
    struct gn_addr seen; /* The peer's address as the first relay sees it. */
    /* Whether the peer's router uses a different port for each destination. */
    enum { PORT_UNKNOWN, PORT_KEPT, PORT_CHANGES } port;
    bool record, relay; /* Whether the peer's address record was found, and whether a relay reaches the peer. */
    bool searches;      /* Hole punching is trying many ports. */
    bool is_reusing;    /* `stream` was opened on an existing connection, whose peer may have stopped since. */
    bool is_reporting;  /* A step that cannot be sent disconnects the client, which cancels the call in mid-report. */
};

static void release_attempt(struct gn_wait *w)
{
    struct attempt *c = GN_CONTAINER_OF(w, struct attempt, wait);
    if (c->resolution)
        c->resolution->attempt = NULL;
    if (c->stream)
        gn_link_drop(c->stream, GN_LINK_DONE);
    if (c->lookup)
        gn_host_abandon(c->node->host, c->lookup);
}

static void interrupt_attempt(struct gn_wait *w, enum gn_err reason)
{
    if (!GN_CONTAINER_OF(w, struct attempt, wait)->is_reporting) /* Otherwise check_attempt ends the wait. */
        gn_api_fail(gn_wait_end(w), reason, NULL);
}

/* ---- Reporting ---- */

static void report_reach_step(struct attempt *c, const struct gn_traversal_step *s)
{
    const bool by_relay = s->what == GN_TRAVERSAL_RELAY_ASKED || s->what == GN_TRAVERSAL_RELAY_READY ||
                          s->what == GN_TRAVERSAL_RELAY_FAILED || s->what == GN_TRAVERSAL_RELAY_LIMITED;
    const struct gn_api_reach_step step = {
        .at_us = (int64_t)s->at - (int64_t)c->started,
        .what = gn_traversal_what_name(s->what),
        .text = gn_traversal_what_text(s->what),
        .why = s->why,
        .address = s->via.addr,
        .relay = by_relay ? s->via.id : (struct gn_id){{0}},
    };
    gn_api_part(c->wait.call, &step);
}

/* Records the address at which a relay sees the peer. Two such addresses reveal how the peer's router maps ports. */
static void note_seen(struct attempt *c, const struct gn_addr *seen)
{
    c->relay = true;
    if (c->seen.family == GN_ADDR_NONE)
        c->seen = *seen;
    else if (gn_addr_same_ip(&c->seen, seen))
        c->port = c->seen.port == seen->port ? PORT_KEPT : PORT_CHANGES;
}

static const char *explain_relayed_path(const struct attempt *c)
{
    if (!c->direct_error)
        return c->searches ? "hole punching is trying many ports, and may open a direct path within 15 s"
                           : "hole punching is still in progress";
    if (c->port == PORT_CHANGES)
        return "the peer's router uses a different port for each destination, and the local router drops packets from "
               "unexpected ports";
    if (c->port == PORT_KEPT)
        return "the peer's router drops packets from unexpected ports, and the local router appears to use a different "
               "port for each destination";
    return c->direct_error;
}

static void read_trace(struct attempt *c)
{
    struct gn_traversal_step s;
    while (gn_traversal_trace_next(gn_traversal_trace(c->node->reach), &s, &c->next, &c->peer)) {
        if (s.at < c->from)
            continue;
        c->record = c->record || s.what == GN_TRAVERSAL_RECORD_FOUND;
        if (s.what == GN_TRAVERSAL_RELAY_READY)
            note_seen(c, &s.via.addr);
        if (s.what == GN_TRAVERSAL_RELAY_FAILED)
            c->relay_error = s.why;
        if (s.what == GN_TRAVERSAL_PROBED)
            /* A new hole punching attempt has started, so clear the error of the previous attempt. */
            c->direct_error = NULL;
        c->searches = s.what == GN_TRAVERSAL_SEARCH || (c->searches && s.what != GN_TRAVERSAL_CLOSED);
        if (s.what == GN_TRAVERSAL_CLOSED)
            c->direct_error = s.why;
        report_reach_step(c, &s);
    }
}

static void report_connected(struct attempt *c, const struct gn_link_info *link)
{
    struct gn_api_reached reached = {.took_us = gn_os_clock_now() - c->started,
                                     .peer = gn_api_linked_peer(c->node, link, gn_os_clock_now())};
    if (gn_addr_is_relayed(&link->peer.addr)) {
        reached.why = explain_relayed_path(c);
        reached.advice = gn_api_reach_advice(c->node);
    }
    gn_api_done(gn_wait_end(&c->wait), &reached);
}

static void report_unreachable(struct attempt *c, enum gn_err err)
{
    char detail[GN_API_DETAIL_MAX];
    const char *limit = gn_traversal_obstacle(gn_traversal_trace(c->node->reach), &c->peer, gn_os_clock_now());
    if (limit)
        (void)snprintf(detail, sizeof detail, "the peer does not respond at any address, and %s", limit);
    else if (c->relay)
        (void)snprintf(detail, sizeof detail,
                       "the peer is registered at a relay but does not respond. Try again in a minute");
    else if (c->record && c->relay_error)
        (void)snprintf(detail, sizeof detail,
                       "the peer does not respond at any address, and its relay failed (%s). Check that the peer is "
                       "running, or try again in a minute if the relay has restarted",
                       c->relay_error);
    else if (!c->node->mainline && !gn_host_is_local(c->node->host) && !gn_advice_knows_public_peer(c->node->host))
        (void)snprintf(detail, sizeof detail,
                       "the peer does not respond, and this node knows no public node that could locate it. %s. "
                       "See 'ghostnet doctor'",
                       gn_config_len(c->node->config, GN_CONF_BOOTSTRAP) > 0
                           ? "Check that the peer and the bootstrap node are running"
                           : "On different networks, both nodes need --mainline on");
    else if (gn_overlay_peers_len(gn_host_overlay(c->node->host)) == 0)
        (void)snprintf(detail, sizeof detail,
                       "the peer does not respond, and this node knows no other peers that could locate it. See "
                       "'ghostnet doctor'");
    else
        (void)snprintf(detail, sizeof detail,
                       "the peer does not respond at any address, and no relay for it was found. Check that the peer "
                       "is running on the same network, or try again in a minute if a relay has restarted");
    gn_api_fail(gn_wait_end(&c->wait), err, detail);
}

/* ---- The connection ---- */

static void on_closed(void *user, enum gn_err err)
{
    struct attempt *c = user;
    (void)err;
    c->stream = NULL;
}

static const struct gn_link_stream_ops ops = {.closed = on_closed};

/* Opens a stream that never sends a request. The stream establishes a connection, or makes the peer acknowledge a
 * packet on an existing connection. */
static enum gn_err open_stream(struct attempt *c, const struct gn_addr *addr)
{
    const struct gn_contact peer = {.id = c->peer, .addr = *addr};
    gn_node_mainline_renew(c->node->mainline, &peer.id);
    return gn_links_open(gn_host_links(c->node->host), &c->stream, &peer, GN_LINK_FILE, &ops, c);
}

/* Finds a connection to the peer that has a path. A relayed connection outlives its circuit when the relay restarts. */
static bool find_connection(const struct attempt *c, struct gn_link_info *out)
{
    struct gn_contact relay;
    struct gn_addr seen;
    return gn_link_info_find(gn_host_links(c->node->host), out, &c->peer) && !out->small &&
           (!gn_addr_is_relayed(&out->peer.addr) ||
            gn_traversal_relay_of(c->node->reach, &relay, &seen, &out->peer.addr));
}

/* Returns true if the connection should be reported now. A relayed connection is reported when no direct path is
 * expected soon. If the caller asked for every step, the report also waits until hole punching has finished trying
 * random ports. */
static bool is_settled(const struct attempt *c, const struct gn_link_info *link, gn_time_us now)
{
    const gn_time_us wait = c->searches && c->wait.call->part ? PORT_SEARCH_WAIT : HOLE_PUNCH_WAIT;
    return !gn_addr_is_relayed(&link->peer.addr) || c->direct_error || (c->searches && !c->wait.call->part) ||
           now >= c->wait.deadline || now - c->started > wait;
}

static void start_attempt(struct attempt *c);

static void check_attempt(struct gn_wait *w)
{
    struct attempt *c = GN_CONTAINER_OF(w, struct attempt, wait);
    if (c->resolution)
        return;
    const gn_time_us now = gn_os_clock_now();
    struct gn_link_info link;
    const bool established = find_connection(c, &link) && link.heard_at >= c->started;
    c->is_reporting = true;
    read_trace(c);
    c->is_reporting = false;
    if (w->interruption)
        interrupt_attempt(w, w->interruption);
    else if (established && is_settled(c, &link, now))
        report_connected(c, &link);
    else if (!established && now >= c->wait.deadline)
        report_unreachable(c, GN_E_TIMEOUT);
    else if (!established && !c->stream && c->is_reusing)
        start_attempt(c);
    else if (!established && !c->stream && !c->lookup)
        report_unreachable(c, GN_E_UNREACHABLE);
}

/* ---- Locating the peer ---- */

static void on_found(void *data, const struct gn_op_event *ev)
{
    struct attempt *c = data;
    if (ev->type != GN_OPEV_DONE)
        return;
    c->lookup = 0;
    for (size_t i = 0; i < ev->closest_len; i++) {
        if (!gn_id_eq(&ev->closest[i].id, &c->peer))
            continue;
        if (c->stream)
            gn_traversal_hint(c->node->reach, &ev->closest[i]);
        else if (open_stream(c, &ev->closest[i].addr))
            c->stream = NULL; /* check_attempt reports the failure. */
    }
}

/* Looks up the peer's id in the DHT, which finds the peer if it is a DHT server. */
static void look_up_peer(struct attempt *c)
{
    const struct gn_command command = {.type = GN_CMD_FIND, .target = c->peer};
    if (gn_host_command(c->node->host, &c->lookup, &command, on_found, c))
        c->lookup = 0;
}

static void start_attempt(struct attempt *c)
{
    struct gn_link_info link;
    const struct gn_addr nowhere = {.family = GN_ADDR_NONE};
    struct gn_contact known;
    if (gn_id_eq(&c->peer, gn_host_id(c->node->host))) {
        gn_api_fail(gn_wait_end(&c->wait), GN_E_INVALID,
                    "cannot connect to this id, because it is the id of this node");
        return;
    }
    const bool established = find_connection(c, &link);
    c->from = established ? gn_time_sub(link.since, TRACE_LOOKBACK) : c->started;
    c->is_reusing = established;
    if (c->addrs_len == 0 && gn_api_find_peer(c->node, &known, &c->peer))
        c->addrs[c->addrs_len++] = known.addr;
    enum gn_err err = open_stream(c, c->addrs_len > 0 ? &c->addrs[0] : &nowhere);
    for (size_t i = 1; !err && !established && i < c->addrs_len; i++)
        gn_traversal_hint(c->node->reach, &(struct gn_contact){.id = c->peer, .addr = c->addrs[i]});
    if (err) {
        gn_api_fail(gn_wait_end(&c->wait), err,
                    err == GN_E_FULL ? "this node has too many open connections. Try again later" : NULL);
        return;
    }
    if (!established && c->addrs_len == 0)
        look_up_peer(c);
}

static void on_joined(void *data, enum gn_err err, const struct gn_contact *peer, gn_time_us)
{
    struct resolution *resolution = data;
    struct attempt *c = resolution->attempt;
    free(resolution);
    if (!c)
        return;
    c->resolution = NULL;
    if (!err) {
        c->peer = peer->id;
        c->addrs[c->addrs_len++] = peer->addr;
    }
    if (err && gn_id_is_zero(&c->peer))
        gn_api_fail(gn_wait_end(&c->wait), err,
                    "no response from this address. Use ID@HOST:PORT to try relays as well");
    else
        start_attempt(c);
}

/* Resolves and queries an address that has a host name or lacks an id. */
static enum gn_err resolve_peer_address(struct attempt *c, const char *text)
{
    const char *at = strchr(text, '@');
    if (at && gn_id_parse(&c->peer, text, (size_t)(at - text)))
        return GN_E_INVALID;
    c->resolution = malloc(sizeof *c->resolution);
    if (!c->resolution)
        return GN_E_NO_MEMORY;
    c->resolution->attempt = c;
    const enum gn_err err = gn_bootstrap_peer(c->node->bootstrap, text, RESOLVE_TIMEOUT, on_joined, c->resolution);
    if (err) {
        free(c->resolution);
        c->resolution = NULL;
    }
    return err;
}

/* Parses `text` into the attempt's peer id and addresses. Sets `*later` if the address must be resolved first, in
 * which case on_joined starts the attempt. */
static enum gn_err read_peer(struct attempt *c, const char *text, bool *later)
{
    struct gn_contact contact;
    *later = false;
    if (strncmp(text, "ghost:", 6) == 0) {
        struct gn_file_link link;
        const enum gn_err err = gn_file_link_parse(&link, text, strlen(text));
        if (err || link.peers_len == 0)
            return err ? err : GN_E_NOT_FOUND;
        c->peer = link.peers[0].id;
        for (size_t i = 0; i < link.peers_len; i++)
            if (gn_id_eq(&link.peers[i].id, &c->peer))
                c->addrs[c->addrs_len++] = link.peers[i].addr;
        return GN_OK;
    }
    if (gn_id_parse(&c->peer, text, strlen(text)) == GN_OK)
        return GN_OK;
    if (gn_contact_parse(&contact, text, strlen(text)) == GN_OK) {
        c->peer = contact.id;
        c->addrs[c->addrs_len++] = contact.addr;
        return GN_OK;
    }
    *later = true;
    return resolve_peer_address(c, text);
}

static void reach_peer(void *node, struct gn_api_call *call, const struct gn_api_reach_request *req)
{
    static const struct gn_wait_kind kind = {.size = sizeof(struct attempt),
                                             .interval = GN_MS(POLL_MS),
                                             .check = check_attempt,
                                             .release = release_attempt,
                                             .interrupt = interrupt_attempt};
    struct gn_node *n = node;
    bool later = false;
    if (req->timeout_s > TIMEOUT_S_MAX) {
        gn_api_fail(call, GN_E_INVALID, "invalid timeout: expected at most 60 seconds");
        return;
    }
    struct attempt *c = gn_wait_new(&n->waits, call, &kind, GN_SECONDS(req->timeout_s ? req->timeout_s : TIMEOUT_S));
    if (!c)
        return;
    c->node = n;
    c->started = gn_os_clock_now();
    char expanded[GN_NAMES_ADDRESS_MAX];
    const enum gn_err err = read_peer(c, gn_names_expand_peer(n->names, expanded, req->peer), &later);
    if (err == GN_E_NO_MEMORY)
        gn_api_fail(gn_wait_end(&c->wait), err, NULL);
    else if (err == GN_E_NOT_FOUND)
        gn_api_fail(gn_wait_end(&c->wait), GN_E_INVALID,
                    "the link contains no peer address. Use 'ghostnet fetch' to search for providers of the file");
    else if (err)
        gn_api_fail(gn_wait_end(&c->wait), GN_E_INVALID,
                    "invalid peer: expected an id, ID@HOST:PORT, HOST:PORT, a link or a local name");
    else if (!later)
        start_attempt(c);
}

const struct gn_api_ops gn_api_connect_ops = {.reach = reach_peer};
