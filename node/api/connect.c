/* node/api/connect.c - reaches one peer, whatever it takes, and tells each step; the answer says how, or why not. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/traversal/traversal.h"
#include "overlay/files/link.h"
#include "transport/link/link_info.h"

#define WITHIN_S 25U
#define WITHIN_S_MAX 60U
#define LOOK_MS 25U
#define RESOLVE_WITHIN GN_SECONDS(3)
#define DIRECT_WITHIN GN_SECONDS(12) /* longer than an attempt takes: a relayed connection is an answer, too */
#define SEARCH_WITHIN GN_SECONDS(22) /* the same with a search among many ports */
#define BEFORE GN_SECONDS(15)        /* of a connection that stands: what led to it */

struct connecting {
    struct gn_node *node;
    struct gn_api_call *call; /* NULL: it is finished */
    uv_timer_t timer;
    unsigned held; /* by its timer, a lookup, a name that is resolved: freed at 0 */
    struct gn_id peer;
    struct gn_addr addrs[GN_FILE_LINK_PEERS_MAX]; /* that the user has named */
    size_t addrs_len;
    struct gn_link_stream *stream; /* asks for the connection, and keeps it */
    gn_op_id lookup;               /* 0: none runs */
    gn_time_us began, until;
    gn_time_us from; /* steps before are of no interest */
    uint64_t next;   /* step of the story */
    const char *not_direct, *no_relay;
    struct gn_addr seen;                                 /* the peer, by the first relay */
    enum { PORT_UNKNOWN, PORT_KEPT, PORT_CHANGES } port; /* does the peer's router take another one for each address? */
    bool record, relay;                                  /* it tells how it is reached; a relay leads to it */
    bool searches;                                       /* for a direct path, among many ports */
};

static void release_connecting(struct connecting *c)
{
    if (--c->held == 0)
        free(c);
}

static void on_timer_closed(uv_handle_t *timer)
{
    release_connecting(timer->data);
}

/* Nothing goes on for it any more; gives the call that is to be finished. */
static struct gn_api_call *end_connecting(struct connecting *c)
{
    struct gn_api_call *call = c->call;
    c->call = NULL;
    call->work = NULL;
    call->cancel = NULL;
    if (c->stream)
        gn_link_drop(c->stream, GN_LINK_DONE);
    if (c->lookup)
        gn_host_cancel(c->node->host, c->lookup);
    uv_close((uv_handle_t *)&c->timer, on_timer_closed);
    return call;
}

static void on_gone(struct gn_api_call *call)
{
    gn_api_fail(end_connecting(call->work), GN_E_CANCELLED, NULL);
}

/* ---- What is told ---------------------------------------------------------------------------------------------- */

static void report_reach_step(struct connecting *c, const struct gn_traversal_step *s)
{
    const bool by_relay = s->what == GN_TRAVERSAL_RELAY_ASKED || s->what == GN_TRAVERSAL_RELAY_READY ||
                          s->what == GN_TRAVERSAL_RELAY_FAILED;
    const struct gn_api_reach_step step = {
        .at_us = (int64_t)s->at - (int64_t)c->began,
        .what = gn_traversal_what_name(s->what),
        .text = gn_traversal_what_text(s->what),
        .why = s->why,
        .address = s->via.addr,
        .relay = by_relay ? s->via.id : (struct gn_id){{0}},
    };
    gn_api_part(c->call, &step);
}

/* Two relays that see the peer tell what its router does. */
static void note_seen(struct connecting *c, const struct gn_addr *seen)
{
    c->relay = true;
    if (c->seen.family == GN_ADDR_NONE)
        c->seen = *seen;
    else if (gn_addr_same_ip(&c->seen, seen))
        c->port = c->seen.port == seen->port ? PORT_KEPT : PORT_CHANGES;
}

static const char *explain_relayed_path(const struct connecting *c)
{
    if (!c->not_direct)
        return c->searches ? "many ports are being tried: it may be direct within 15 s"
                           : "a direct path is still being looked for";
    if (c->port == PORT_CHANGES)
        return "the peer's router takes another port for each address that it sends to, and ours lets only known ones "
               "in";
    if (c->port == PORT_KEPT)
        return "the peer's router lets only known ports in, and ours seems to take another one for each address";
    return c->not_direct;
}

static void read_story(struct connecting *c)
{
    struct gn_traversal_step s;
    while (gn_traversal_trace_next(gn_traversal_trace(c->node->reach), &s, &c->next, &c->peer)) {
        if (s.at < c->from)
            continue;
        c->record = c->record || s.what == GN_TRAVERSAL_RECORD_FOUND;
        if (s.what == GN_TRAVERSAL_RELAY_READY)
            note_seen(c, &s.via.addr);
        if (s.what == GN_TRAVERSAL_RELAY_FAILED)
            c->no_relay = s.why;
        if (s.what == GN_TRAVERSAL_PROBED)
            c->not_direct = NULL; /* another attempt */
        c->searches = s.what == GN_TRAVERSAL_SEARCH || (c->searches && s.what != GN_TRAVERSAL_CLOSED);
        if (s.what == GN_TRAVERSAL_CLOSED)
            c->not_direct = s.why;
        report_reach_step(c, &s);
    }
}

static void report_connected(struct connecting *c, const struct gn_link_info *link)
{
    struct gn_api_reached reached = {.took_us = gn_os_clock_now() - c->began,
                                     .peer = gn_api_linked_peer(c->node, link, gn_os_clock_now())};
    if (gn_addr_is_relayed(&link->peer.addr)) {
        reached.why = explain_relayed_path(c);
        reached.advice = gn_api_reach_advice(c->node);
    }
    gn_api_done(end_connecting(c), &reached);
}

static void report_unreachable(struct connecting *c, enum gn_err err)
{
    char detail[GN_API_DETAIL_MAX];
    if (c->relay)
        (void)snprintf(detail, sizeof detail, "its relay leads to it, but it does not answer: try again in a minute");
    else if (c->record && c->no_relay)
        (void)snprintf(detail, sizeof detail, "no address of it answers, nor does a relay help (%s): is it running?",
                       c->no_relay);
    else if (gn_overlay_peers_len(gn_host_overlay(c->node->host)) == 0)
        (void)snprintf(detail, sizeof detail, "it does not answer, and no peer is known to ask: see 'ghostnet doctor'");
    else
        (void)snprintf(detail, sizeof detail,
                       "no address of it answers, and the network knows no relay of it: is it running, and of this "
                       "network?");
    gn_api_fail(end_connecting(c), err, detail);
}

/* ---- The connection -------------------------------------------------------------------------------------------- */

static void on_closed(void *user, enum gn_err err)
{
    struct connecting *c = user;
    (void)err;
    c->stream = NULL;
}

static const struct gn_link_stream_ops ops = {.closed = on_closed};

/* A stream that never says what it wants: it is there for the connection alone. */
static enum gn_err open_stream(struct connecting *c, const struct gn_addr *addr)
{
    const struct gn_contact peer = {.id = c->peer, .addr = *addr};
    return gn_links_open(gn_host_links(c->node->host), &c->stream, &peer, GN_LINK_FILE, &ops, c);
}

/* Is what there is worth an answer? A relayed connection is, when nothing better can come soon; a user that wants to
 * see each step waits for the end of a search, too. */
static bool is_settled(const struct connecting *c, const struct gn_link_info *link, gn_time_us now)
{
    const gn_time_us patience = c->searches && c->call->part ? SEARCH_WITHIN : DIRECT_WITHIN;
    return !gn_addr_is_relayed(&link->peer.addr) || c->not_direct || (c->searches && !c->call->part) ||
           now >= c->until || now - c->began > patience;
}

static void on_timer(uv_timer_t *timer)
{
    struct connecting *c = timer->data;
    const gn_time_us now = gn_os_clock_now();
    struct gn_link_info link;
    const bool stands = gn_link_info_find(gn_host_links(c->node->host), &link, &c->peer) && !link.small;
    read_story(c);
    if (stands && is_settled(c, &link, now))
        report_connected(c, &link);
    else if (!stands && now >= c->until)
        report_unreachable(c, GN_E_TIMEOUT);
    else if (!stands && !c->stream && !c->lookup)
        report_unreachable(c, GN_E_UNREACHABLE);
}

/* ---- Where it may be ------------------------------------------------------------------------------------------- */

static void on_found(void *data, const struct gn_op_event *ev)
{
    struct connecting *c = data;
    if (ev->type != GN_OPEV_DONE)
        return;
    c->lookup = 0;
    for (size_t i = 0; c->call && i < ev->closest_len; i++) {
        if (!gn_id_eq(&ev->closest[i].id, &c->peer))
            continue;
        if (c->stream)
            gn_traversal_hint(c->node->reach, &ev->closest[i]);
        else if (open_stream(c, &ev->closest[i].addr))
            c->stream = NULL; /* the timer tells */
    }
    release_connecting(c);
}

/* Nodes that serve the DHT are found by their id. */
static void look_up_peer(struct connecting *c)
{
    const struct gn_command command = {.type = GN_CMD_FIND, .target = c->peer};
    if (gn_host_command(c->node->host, &c->lookup, &command, on_found, c) == GN_OK)
        c->held++;
    else
        c->lookup = 0;
}

static void begin_connecting(struct connecting *c)
{
    struct gn_link_info link;
    const struct gn_addr nowhere = {.family = GN_ADDR_NONE};
    struct gn_contact known;
    if (gn_id_eq(&c->peer, gn_host_id(c->node->host))) {
        gn_api_fail(end_connecting(c), GN_E_INVALID, "this is our own id");
        return;
    }
    const bool stands = gn_link_info_find(gn_host_links(c->node->host), &link, &c->peer) && !link.small;
    c->from = stands ? gn_time_sub(link.since, BEFORE) : c->began;
    c->next = 0;
    if (c->addrs_len == 0 && gn_api_find_peer(c->node, &known, &c->peer))
        c->addrs[c->addrs_len++] = known.addr;
    enum gn_err err = open_stream(c, c->addrs_len > 0 ? &c->addrs[0] : &nowhere);
    for (size_t i = 1; !err && !stands && i < c->addrs_len; i++)
        gn_traversal_hint(c->node->reach, &(struct gn_contact){.id = c->peer, .addr = c->addrs[i]});
    if (err) {
        gn_api_fail(end_connecting(c), err, err == GN_E_FULL ? "too many connections: try again" : NULL);
        return;
    }
    if (!stands && c->addrs_len == 0)
        look_up_peer(c);
    (void)uv_timer_start(&c->timer, on_timer, 0, LOOK_MS);
}

static void on_joined(void *data, enum gn_err err, const struct gn_contact *peer, gn_time_us rtt)
{
    struct connecting *c = data;
    (void)rtt;
    if (c->call && !err) {
        c->peer = peer->id;
        c->addrs[c->addrs_len++] = peer->addr;
    }
    if (c->call && err && gn_id_is_zero(&c->peer))
        gn_api_fail(end_connecting(c), err,
                    "nobody answers at this address: give the id, too, and relays are asked (ID@HOST:PORT)");
    else if (c->call)
        begin_connecting(c);
    release_connecting(c);
}

/* A host name, or an address without an id. */
static enum gn_err resolve_peer_address(struct connecting *c, const char *text)
{
    const char *at = strchr(text, '@');
    if (at && gn_id_parse(&c->peer, text, (size_t)(at - text)))
        return GN_E_INVALID;
    const enum gn_err err = gn_bootstrap_peer(c->node->bootstrap, text, RESOLVE_WITHIN, on_joined, c);
    if (!err)
        c->held++;
    return err;
}

/* Fills peer and addrs; *later: begin_connecting() follows by itself. */
static enum gn_err read_peer(struct connecting *c, const char *text, bool *later)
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

void gn_api_reach(void *node, struct gn_api_call *call, const struct gn_api_reach *req)
{
    struct gn_node *n = node;
    bool later = false;
    if (req->timeout_s > WITHIN_S_MAX) {
        gn_api_fail(call, GN_E_INVALID, "timeout is at most 60 seconds");
        return;
    }
    struct connecting *c = calloc(1, sizeof *c);
    if (!c) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *c = (struct connecting){.node = n, .call = call, .held = 1, .began = gn_os_clock_now()};
    c->until = gn_time_add(c->began, GN_SECONDS(req->timeout_s ? req->timeout_s : WITHIN_S));
    (void)uv_timer_init(&n->loop, &c->timer);
    c->timer.data = c;
    call->work = c;
    call->cancel = on_gone;
    const enum gn_err err = read_peer(c, req->peer, &later);
    if (err == GN_E_NOT_FOUND)
        gn_api_fail(end_connecting(c), GN_E_INVALID,
                    "this link names no peer: 'ghostnet fetch' looks for those who have the file");
    else if (err)
        gn_api_fail(end_connecting(c), GN_E_INVALID, "not a peer: use an id, ID@HOST:PORT, HOST:PORT or a link");
    else if (!later)
        begin_connecting(c);
}

const struct gn_api_ops gn_api_connect_ops = {.reach = gn_api_reach};
