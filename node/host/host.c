/* node/host/host.c - turns datagrams, stream queries, timers and commands into inputs of the overlay, and executes
 * the resulting effects. */
#include "node/host/host.h"

#include <sodium.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "base/rng.h"
#include "node/host/addrs.h"
#include "node/host/commands.h"
#include "node/host/journal.h"
#include "node/host/ports.h"
#include "node/host/replies.h"
#include "node/host/store.h"
#include "node/loop/loop.h"
#include "overlay/kad/recent_sends.h"
#include "overlay/kad/rpc.h"
#include "overlay/msg/msg.h"
#include "overlay/overlay.h"
#include "overlay/sodium_crypto.h"
#include "transport/link/link_info.h"
#include "transport/link/link_paths.h"
#include "transport/link/link_query.h"
#include "transport/link/uv_links.h"
#include "transport/nat/stun/stun.h"
#include "transport/nat/stun/stun_server.h"
#include "transport/pake/lobby.h"

/* Buffer size for the contacts of one routing table bucket. It exceeds what a bucket and its replacement cache can
 * hold. */
#define BUCKET_CONTACTS_MAX 256U

struct gn_host {
    struct gn_host_config config;
    struct gn_group group;
    struct gn_env env;
    struct gn_crypto crypto;
    struct gn_sodium_identity identity;
    struct gn_rng rng;
    struct gn_rng overlay_rng; /* The overlay has its own generator, so that a replay gets the same random numbers. */
    struct gn_seal *seal;
    struct gn_overlay *overlay;
    struct gn_outbox *outbox;
    struct gn_host_ports *ports;
    struct gn_uv_udp *udp; /* The main port, which `ports` owns. */
    uint64_t network_changes;
    struct gn_stun_server stun;
    /* Receives STUN responses. NULL if no STUN client is registered. */
    void (*stun_answered)(void *owner, const struct gn_udp_packet *packet);
    void *stun_owner;
    /* Receives Mainline responses. NULL unless the node uses Mainline. */
    const struct gn_host_mainline *mainline;
    void *mainline_owner;
    void (*on_providers_read)(void *owner, const struct gn_id *key);
    void *providers_owner;
    bool is_overlay_muted;
    struct gn_lobbies *lobbies; /* NULL unless the host serves lobbies. */
    struct gn_nat_type nat_type;
    struct gn_uv_links *uv_links;
    struct gn_links *links; /* The QUIC connection manager, which `uv_links` owns. */
    struct gn_link_queries queries;
    struct gn_alarm timer;
    uv_idle_t idle; /* Defers host_run to the next loop iteration. */
    gn_time_us timer_due;
    uint64_t hour; /* The current hour, from which a hidden network derives its keys. */
    gn_time_us began;
    bool lead_known;
    /* The largest recent difference, in seconds, between the network's time and the time since boot. If the
     * difference drops, the clock was set back. */
    int64_t lead_s;
    /* Number of Diffie-Hellman computations that had been done when flush_after_agreement last ran. */
    uint64_t agreements;
    bool stepping;
    bool is_newcomer;             /* See gn_host_set_newcomer. */
    bool is_relay;                /* See gn_host_set_relay. */
    bool has_left;                /* gn_host_leave has been called. */
    gn_time_us duplicate_warn_at; /* The earliest time of the next warning about a duplicate identity. */

    struct gn_replies replies;
    struct gn_host_commands *commands;
    const struct gn_host_watcher *watcher; /* The observer of commands and stored records, or NULL. */
    const struct gn_host_responders *responders;
    void *responder_owner;
    struct gn_list observers;

    struct gn_addrs_self addrs;
    /* Addresses that recently exchanged packets other than DHT queries with this host. */
    struct gn_recent_sends contacted;
    struct gn_addr contacted_last;
    struct gn_demux_counters demux;
    const struct gn_host_paths *paths; /* The NAT traversal callbacks, or NULL if there is no traversal service. */
    struct gn_host_store *store;
};

static void update_self(struct gn_host *h);
static enum gn_err host_step(struct gn_host *h, struct gn_input *in);
static enum gn_err host_input(struct gn_host *h, struct gn_input *in);
static void host_run(struct gn_host *h);

/* ---- Listening sockets ---- */

size_t gn_host_listen(const struct gn_host *h, struct gn_addr out[2])
{
    return gn_host_ports_bound(h->ports, out);
}

uint64_t gn_host_network_changes(const struct gn_host *h)
{
    return h->network_changes;
}

static void announce_network_change(void *owner)
{
    struct gn_host *h = owner;
    h->network_changes++;
    gn_seal_network_changed(h->seal, gn_os_clock_now());
    update_self(h);
    struct gn_input in = {.type = GN_IN_NET_CHANGED};
    (void)host_input(h, &in);
    host_run(h);
}

void gn_host_network_changed(struct gn_host *h)
{
    gn_nat_type_reset(&h->nat_type);
    gn_host_ports_reopen(h->ports);
    announce_network_change(h);
}

/* ---- DHT operations ---- */

static void on_idle(uv_idle_t *idle)
{
    (void)uv_idle_stop(idle);
    host_run(idle->data);
}

/* Schedules host_run for the next loop iteration, so that no callback runs inside the current call. */
static void host_run_soon(struct gn_host *h)
{
    if (!gn_group_is_closing(&h->group))
        (void)uv_idle_start(&h->idle, on_idle);
}

void gn_host_watch(struct gn_host *h, const struct gn_host_watcher *watcher)
{
    h->watcher = watcher;
}

static bool watch_command(void *owner, const struct gn_command *command)
{
    const struct gn_host *h = owner;
    return h->watcher && h->watcher->on_command(h->watcher->data, command);
}

static void watch_event(void *owner, enum gn_command_type type, const struct gn_op_event *event)
{
    const struct gn_host *h = owner;
    if (h->watcher)
        h->watcher->on_event(h->watcher->data, type, event);
}

static enum gn_err step_command(void *owner, struct gn_input *in)
{
    return host_step(owner, in);
}

static enum gn_err make_commands(struct gn_host *h)
{
    const struct gn_host_commands_config config = {.alloc = h->config.alloc,
                                                   .step = step_command,
                                                   .on_command = watch_command,
                                                   .on_event = watch_event,
                                                   .owner = h};
    return gn_host_commands_new(&h->commands, &config);
}

enum gn_err gn_host_command(struct gn_host *h, gn_op_id *op, const struct gn_command *command, gn_host_op_fn fn,
                            void *data)
{
    *op = 0;
    if (gn_group_is_closing(&h->group))
        return GN_E_CLOSED;
    const enum gn_err err = gn_host_commands_add(h->commands, op, command, fn, data);
    if (!err)
        host_run_soon(h);
    return err;
}

void gn_host_cancel(struct gn_host *h, gn_op_id op)
{
    struct gn_input in = {.type = GN_IN_CANCEL, .u.cancel = op};
    if (gn_group_is_closing(&h->group))
        return;
    gn_host_commands_cancel(h->commands, op);
    (void)host_input(h, &in);
    host_run_soon(h);
}

void gn_host_abandon(struct gn_host *h, gn_op_id op)
{
    gn_host_commands_detach(h->commands, op);
    gn_host_cancel(h, op);
}

/* ---- DHT queries and replies on QUIC streams ---- */

static enum gn_err on_stream_query(void *owner, struct gn_link_query *q, const struct gn_contact *peer,
                                   struct gn_slice body)
{
    struct gn_host *h = owner;
    if (h->has_left)
        return GN_E_CLOSED;
    uint64_t token = gn_replies_add(&h->replies, NULL, q);
    if (token == 0)
        return GN_E_NO_MEMORY;
    struct gn_input in = {.type = GN_IN_QUERY};
    in.u.query = (struct gn_input_query){.reply_to = token,
                                         .via = GN_VIA_STREAM,
                                         .addr = peer->addr,
                                         .addr_proved = true,
                                         .reply_max = GN_LINK_QUERY_BODY_MAX,
                                         .body = body};
    memcpy(in.u.query.client_key, peer->id.b, sizeof in.u.query.client_key);
    enum gn_err err = host_input(h, &in);
    host_run(h);
    /* Return an error only if the query was rate-limited. That closes the stream, which also releases the state that
     * was kept for the reply. */
    return err == GN_E_LIMIT ? err : GN_OK;
}

static void on_forget(void *owner, struct gn_link_query *q)
{
    struct gn_host *h = owner;
    gn_replies_forget_stream(&h->replies, q);
}

static void on_stream_reply(void *owner, uint64_t txid, const struct gn_contact *peer, struct gn_slice body)
{
    struct gn_host *h = owner;
    struct gn_input in = {.type = GN_IN_REPLY};
    in.u.reply = (struct gn_input_reply){.txid = txid, .from = *peer, .via = GN_VIA_STREAM, .body = body};
    (void)host_input(h, &in);
    host_run(h);
}

static void on_failed(void *owner, uint64_t txid, enum gn_err err)
{
    struct gn_host *h = owner;
    if (gn_group_is_closing(&h->group))
        return;
    struct gn_input in = {.type = GN_IN_QUERY_FAILED, .u.failed = {.txid = txid, .err = err}};
    (void)host_input(h, &in);
    host_run(h);
}

static const struct gn_link_queries_ops ops = {
    .asked = on_stream_query, .forget = on_forget, .answered = on_stream_reply, .failed = on_failed};

/* Starts to accept DHT queries on QUIC streams. */
static void host_query_start(struct gn_host *h)
{
    gn_link_queries_init(&h->queries, h->links, h->config.alloc, &ops, h);
}

static void host_query_send(struct gn_host *h, uint64_t txid, const struct gn_contact *to, struct gn_slice body)
{
    if (h->links)
        gn_link_queries_send(&h->queries, txid, to, body);
    else
        on_failed(h, txid, GN_E_UNSUPPORTED);
}

/* ---- This host's own addresses ---- */

size_t gn_host_addrs(const struct gn_host *h, struct gn_addr out[GN_HOST_ADDRS_MAX])
{
    memcpy(out, h->addrs.advertised, h->addrs.advertised_len * sizeof *out);
    return h->addrs.advertised_len;
}

bool gn_host_is_own_ip(const struct gn_host *h, const struct gn_addr *addr)
{
    for (size_t i = 0; i < h->addrs.own_len; i++)
        if (gn_addr_same_ip(&h->addrs.own[i], addr))
            return true;
    return false;
}

bool gn_host_has_public_ip(const struct gn_host *h, uint8_t family)
{
    for (size_t i = 0; i < h->addrs.own_len; i++)
        if (h->addrs.own[i].family == family && !gn_addr_is_private(&h->addrs.own[i]))
            return true;
    return false;
}

/* Recomputes this host's addresses and passes them to the DHT, together with the host's current short-lived public
 * key. */
static void update_self(struct gn_host *h)
{
    struct gn_addr known[GN_HOST_ADDRS_MAX + GN_HOST_OUTER_MAX], bound[2];
    gn_addrs_refresh(&h->addrs, h->overlay, bound, gn_host_listen(h, bound));
    memcpy(known, h->addrs.own, h->addrs.own_len * sizeof known[0]);
    memcpy(known + h->addrs.own_len, h->addrs.outer, h->addrs.outer_len * sizeof known[0]);
    struct gn_input in = {.type = GN_IN_SELF};
    in.u.self = (struct gn_input_self){.addrs = h->addrs.advertised,
                                       .addrs_len = h->addrs.advertised_len,
                                       .known = known,
                                       .own_len = h->addrs.own_len,
                                       .outer_len = h->addrs.outer_len,
                                       .local = h->addrs.is_local};
    in.u.self.contact.id = *gn_seal_id(h->seal);
    gn_seal_epoch_key(h->seal, in.u.self.contact.epk);
    if (h->addrs.advertised_len > 0)
        in.u.self.contact.addr = h->addrs.advertised[0];
    (void)host_input(h, &in);
}

/* Updates this host's addresses if the address that peers see, or the result of a reachability test, has changed. */
static void poll_self(struct gn_host *h)
{
    if (gn_addrs_poll(&h->addrs, h->overlay))
        update_self(h);
}

enum gn_err gn_host_offer_addr(struct gn_host *h, const struct gn_addr *addr)
{
    const enum gn_err err = gn_addrs_offer(&h->addrs, addr);
    if (err)
        return err == GN_E_EXISTS ? GN_OK : err;
    update_self(h);
    host_run_soon(h);
    return GN_OK;
}

void gn_host_withdraw_addr(struct gn_host *h, const struct gn_addr *addr)
{
    if (gn_group_is_closing(&h->group) || !gn_addrs_withdraw(&h->addrs, addr))
        return;
    update_self(h);
    host_run_soon(h);
}

bool gn_host_is_proved(const struct gn_host *h, const struct gn_addr *addr)
{
    return gn_overlay_is_proved(h->overlay, addr);
}

/* ---- The local clock and the network's time ---- */

#define CLOCK_SETTLE_TIME GN_MINUTES(10) /* A wrong clock is usually corrected within this time after startup. */
/* If the clock is set back by more than this many seconds, this node's records are republished, because they may
 * have been wrongly treated as expired. */
#define CLOCK_STEP_BACK_S 60
#define REPUBLISH_TIMEOUT GN_MINUTES(10)

/* Returns the machine's uncorrected wall-clock time. Also reports the time spent in suspend to the datagram
 * encryption layer (gn_seal). */
static gn_wall_s host_clock(struct gn_host *h, gn_time_us now)
{
    gn_seal_slept(h->seal, gn_time_sub(gn_os_clock_boot(), now));
    return gn_os_clock_wall();
}

void gn_host_time(struct gn_host *h, struct gn_seal_time *out)
{
    gn_time_us now = gn_os_clock_now();
    gn_seal_time(h->seal, out, now, host_clock(h, now));
}

gn_wall_s gn_host_wall(struct gn_host *h)
{
    gn_time_us now = gn_os_clock_now();
    gn_wall_s wall = gn_seal_wall(h->seal, now, host_clock(h, now));
    int64_t lead = (int64_t)wall - (int64_t)(gn_os_clock_boot() / GN_SECONDS(1));
    if (!h->lead_known || lead > h->lead_s)
        h->lead_s = lead;
    h->lead_known = true;
    return wall;
}

gn_wall_s gn_host_wall_past(struct gn_host *h)
{
    struct gn_seal_time time;
    gn_wall_s own = gn_os_clock_wall(), wall = gn_host_wall(h);
    gn_host_time(h, &time);
    if (time.heard == 0 && gn_time_sub(gn_os_clock_now(), h->began) < CLOCK_SETTLE_TIME)
        return 0;
    /* It is not known which clock is right, so use the earlier time. */
    if (time.state == GN_SEAL_TIME_UNKNOWN && time.ahead_s > 0)
        own = (uint64_t)time.ahead_s < own ? own - (uint64_t)time.ahead_s : 0;
    return own < wall ? own : wall;
}

/* Republishes this node's records if the time has stepped back. While the clock was ahead, the overlay treated those
 * records as expired and stopped publishing them. */
static void republish_after_clock_step(struct gn_host *h)
{
    gn_op_id op = 0;
    int64_t latest = h->lead_s;
    h->lead_known = false;
    (void)gn_host_wall(h);
    if (latest - h->lead_s <= CLOCK_STEP_BACK_S)
        return;
    struct gn_command again = {.type = GN_CMD_REPUBLISH, .timeout_us = REPUBLISH_TIMEOUT};
    enum gn_err err = gn_host_command(h, &op, &again, NULL, NULL);
    GN_LOG(h->config.log, GN_LOG_INFO, "clock.republish", GN_F_I64("back_s", latest - h->lead_s), GN_F_ERR("err", err));
}

/* Runs the timers of the datagram encryption layer (gn_seal), and passes a new short-lived public key to the DHT. */
static void host_run_seal(struct gn_host *h)
{
    uint8_t before[32], after[32];
    gn_time_us now = gn_os_clock_now();
    gn_seal_epoch_key(h->seal, before);
    gn_seal_timer(h->seal, now, host_clock(h, now));
    gn_seal_epoch_key(h->seal, after);
    if (memcmp(before, after, sizeof before) != 0)
        update_self(h);
    republish_after_clock_step(h);
}

void gn_host_clock_changed(struct gn_host *h)
{
    host_run_seal(h);
    host_run(h);
}

/* ---- Support for node/traversal ---- */

#define PROBE_TIMEOUT GN_SECONDS(8)

void gn_host_note_sent(struct gn_host *h, const struct gn_addr *addr)
{
    if (gn_addr_same_ip(addr, &h->contacted_last)) /* Skip the table update for consecutive packets of the same peer. */
        return;
    h->contacted_last = *addr;
    gn_recent_sends_note(&h->contacted, addr, gn_os_clock_now());
}

void gn_host_set_paths(struct gn_host *h, const struct gn_host_paths *paths)
{
    h->paths = paths;
}

void gn_host_observe(struct gn_host *h, struct gn_host_observer *observer)
{
    gn_list_push_back(&h->observers, &observer->node);
}

static void notify_query_sent(const struct gn_host *h, const struct gn_addr *to)
{
    GN_LIST_FOR (n, &h->observers) {
        const struct gn_host_observer *o = GN_CONTAINER_OF(n, struct gn_host_observer, node);
        if (o->on_query_sent)
            o->on_query_sent(o->owner, to);
    }
}

static void notify_received(const struct gn_host *h, const struct gn_seal_event *ev)
{
    GN_LIST_FOR (n, &h->observers) {
        const struct gn_host_observer *o = GN_CONTAINER_OF(n, struct gn_host_observer, node);
        if (o->on_received)
            o->on_received(o->owner, ev);
    }
}

void gn_host_set_relay(struct gn_host *h, bool is_relay)
{
    h->is_relay = is_relay;
}

enum gn_overlay_mode gn_host_configured_mode(const struct gn_host *h)
{
    return h->config.overlay.mode;
}

static bool is_query_admitted(const struct gn_host *h, const struct gn_contact *to, size_t len)
{
    return !h->mainline || h->mainline->admit_query(h->mainline_owner, to, len);
}

/* Sends a query of which the overlay knows nothing. */
static void send_probe(struct gn_host *h, struct gn_uv_udp *udp, const struct gn_msg_query *query,
                       const struct gn_contact *to)
{
    uint8_t body[128], packet[GN_SEAL_DATAGRAM_MAX];
    size_t body_len = 0, len = 0;
    const gn_time_us now = gn_os_clock_now();

    if (gn_group_is_closing(&h->group) || gn_msg_query_encode(body, &body_len, sizeof body, query))
        return;
    const struct gn_seal_request request = {.cookie = query->txid,
                                            .to = to,
                                            .body = gn_slice_of(body, body_len),
                                            .introduce = query->method == GN_MSG_PROBE_ME,
                                            .brief = query->method == GN_MSG_PING,
                                            .expires_at = gn_time_add(now, PROBE_TIMEOUT)};
    if (gn_seal_query(h->seal, packet, &len, &request, now) || !is_query_admitted(h, to, len))
        return;
    gn_host_note_sent(h, &to->addr);
    notify_query_sent(h, &to->addr);
    (void)gn_uv_udp_send_one(udp, &to->addr, NULL, packet, len);
}

void gn_host_send_query(struct gn_host *h, const struct gn_msg_query *query, const struct gn_contact *to)
{
    send_probe(h, h->udp, query, to);
}

void gn_host_probe(struct gn_host *h, uint64_t cookie, const struct gn_contact *to)
{
    send_probe(h, h->udp, &(struct gn_msg_query){.txid = cookie, .method = GN_MSG_PING}, to);
}

void gn_host_probe_aside(struct gn_host *h, uint64_t cookie, const struct gn_contact *to)
{
    const struct gn_msg_query ping = {.txid = cookie, .method = GN_MSG_PING};
    if (!gn_group_is_closing(&h->group))
        send_probe(h, gn_host_ports_dial_back(h->ports, to->addr.family), &ping, to);
}

void gn_host_deliver(struct gn_host *h, const struct gn_udp_packet *packet)
{
    if (h->links && !gn_group_is_closing(&h->group))
        gn_uv_links_receive(h->uv_links, packet);
}

void gn_host_set_stun_client(struct gn_host *h, void (*receive)(void *owner, const struct gn_udp_packet *packet),
                             void *owner)
{
    h->stun_answered = receive;
    h->stun_owner = owner;
}

void gn_host_set_mainline_client(struct gn_host *h, const struct gn_host_mainline *calls, void *owner)
{
    h->mainline = calls;
    h->mainline_owner = owner;
}

void gn_host_mute_overlay(struct gn_host *h, bool is_muted)
{
    h->is_overlay_muted = is_muted;
}

void gn_host_watch_providers(struct gn_host *h, void (*on_read)(void *owner, const struct gn_id *key), void *owner)
{
    h->on_providers_read = on_read;
    h->providers_owner = owner;
}

bool gn_host_has_mainline_client(const struct gn_host *h)
{
    return h->mainline != NULL;
}

void gn_host_set_nat_mapping(struct gn_host *h, enum gn_nat_mapping mapping, const struct gn_addr *seen)
{
    gn_nat_type_set(&h->nat_type, mapping, seen, gn_os_clock_now());
}

const struct gn_nat_type *gn_host_nat_type(const struct gn_host *h)
{
    return &h->nat_type;
}

bool gn_host_is_local(const struct gn_host *h)
{
    return h->addrs.is_local;
}

struct gn_uv_udp *gn_host_udp(const struct gn_host *h)
{
    return h->udp;
}

/* Passes a batch of QUIC packets for a relayed address to the traversal service. */
static bool relay_batch(void *host, struct gn_udp_train *train, uint8_t *buf)
{
    const struct gn_host *h = host;

    return h->paths && h->paths->relay(h->paths->data, train, buf);
}

/* ---- Inputs of the overlay ---- */

/* Timestamps `in`, records it in the journal and passes it to the overlay. Returns the overlay's error. */
static enum gn_err host_step(struct gn_host *h, struct gn_input *in)
{
    in->now = gn_os_clock_now();
    in->wall = gn_host_wall(h);
    gn_host_journal_input(h->config.journal, in);
    return gn_overlay_step(h->overlay, h->outbox, in);
}

/* Calls host_step and logs a fatal error, which most callers cannot handle. The effects wait for host_run. */
static enum gn_err host_input(struct gn_host *h, struct gn_input *in)
{
    enum gn_err err = host_step(h, in);
    if (err && gn_err_class(err) == GN_ERR_CLASS_FATAL)
        GN_LOG(h->config.log, GN_LOG_ERROR, "overlay.step.failed", GN_F_ERR("err", err));
    return err;
}

static void input_query(struct gn_host *h, const struct gn_seal_event *ev)
{
    uint64_t token = gn_replies_add(&h->replies, &ev->reply_key, NULL);
    if (token == 0)
        return; /* Memory ran out. The peer will retransmit its query. */
    struct gn_input in = {.type = GN_IN_QUERY};
    in.u.query =
        (struct gn_input_query){.reply_to = token,
                                .via = GN_VIA_DATAGRAM,
                                .addr = ev->addr,
                                .addr_proved = ev->addr_proved,
                                .is_acquainted = gn_recent_sends_lately(&h->contacted, &ev->addr, gn_os_clock_now()),
                                .has_self = ev->has_self,
                                .self = ev->self,
                                .reply_max = ev->reply_body_max,
                                .body = ev->body};
    if (h->is_newcomer && ev->reply_body_max >= GN_MSG_NEWCOMER_BYTES)
        in.u.query.reply_max -= GN_MSG_NEWCOMER_BYTES;
    memcpy(in.u.query.client_key, ev->client_key, sizeof in.u.query.client_key);
    struct gn_reply_route none;
    const unsigned departures = gn_overlay_departures(h->overlay);
    /* A rate-limited query gets no reply, so its stored reply address is discarded. */
    if (host_input(h, &in) == GN_E_LIMIT)
        (void)gn_replies_take(&h->replies, &none, token);
    if (h->responders && departures != gn_overlay_departures(h->overlay))
        h->responders->on_departure(h->responder_owner);
}

static void note_membership(struct gn_host *h, struct gn_slice body)
{
    struct gn_msg_reply reply;
    if (h->is_newcomer && gn_msg_reply_decode(&reply, body) == GN_OK)
        h->is_newcomer = reply.from_newcomer;
}

/* A copy of the data folder, as in a machine image, has the same identity. Peers treat both nodes as one. */
static void warn_of_duplicate(struct gn_host *h, const struct gn_contact *responder, gn_time_us now)
{
    if (now < h->duplicate_warn_at || !gn_seal_is_duplicate(h->seal, responder))
        return;
    h->duplicate_warn_at = gn_time_add(now, GN_MINUTES(10));
    GN_LOG(h->config.log, GN_LOG_WARN, "identity.twice", GN_F_ADDR("addr", &responder->addr),
           GN_F_STR("what", "another node is using this node's identity"));
}

static void receive_sealed(struct gn_host *h, struct gn_uv_udp *by, const struct gn_udp_packet *packet)
{
    struct gn_seal_event ev;
    gn_time_us now = gn_os_clock_now();
    gn_seal_receive(h->seal, &ev, &packet->remote, gn_slice_of(packet->data, packet->len), now, host_clock(h, now));
    switch (ev.type) {
    case GN_SEAL_NOTHING:
        return;
    case GN_SEAL_SEND:
        (void)gn_uv_udp_send_one(by, &ev.addr, NULL, ev.packet.data, ev.packet.len);
        return;
    case GN_SEAL_QUERY:
        notify_received(h, &ev);
        input_query(h, &ev);
        break;
    case GN_SEAL_REPLY: {
        notify_received(h, &ev);
        warn_of_duplicate(h, &ev.from, now);
        if (by == h->udp)
            gn_nat_type_hear(&h->nat_type, &ev.from.addr, &ev.observed, now);
        if (h->paths && h->paths->answered(h->paths->data, ev.cookie, &ev.from))
            return;
        note_membership(h, ev.body);
        if (h->responders)
            h->responders->on_reply(h->responder_owner, &ev.from, &ev.observed);
        struct gn_input in = {.type = GN_IN_REPLY};
        in.u.reply = (struct gn_input_reply){
            .txid = ev.cookie, .from = ev.from, .observed = ev.observed, .via = GN_VIA_DATAGRAM, .body = ev.body};
        (void)host_input(h, &in);
        break;
    }
    }
    host_run(h);
}

static void answer_stun(struct gn_host *h, const struct gn_udp_packet *packet)
{
    uint8_t answer[GN_STUN_ANSWER_MAX];
    size_t len = gn_stun_server_answer(&h->stun, answer, packet->data, packet->len, &packet->remote, gn_os_clock_now());
    if (len > 0)
        (void)gn_uv_udp_send_one(h->udp, &packet->remote, NULL, answer, len);
}

enum gn_err gn_host_serve_lobbies(struct gn_host *h)
{
    h->lobbies = gn_alloc_zeroed(h->config.alloc, 1, sizeof *h->lobbies);
    return h->lobbies ? GN_OK : GN_E_NO_MEMORY;
}

/* Returns false if the datagram is not a valid lobby packet. */
static bool serve_lobby(struct gn_host *h, const struct gn_udp_packet *datagram)
{
    struct gn_lobby_packet packet;
    struct gn_udp_train train = {.remote = datagram->remote};
    if (gn_lobby_decode(&packet, gn_slice_of(datagram->data, datagram->len), h->config.net_id))
        return false;
    if (gn_lobby_serve(h->lobbies, &packet, &train.remote, gn_os_clock_now(), gn_host_wall(h))) {
        gn_host_note_sent(h, &train.remote);
        train.len = train.segment = gn_lobby_encode(gn_uv_udp_reserve(h->udp), &packet, h->config.net_id);
        (void)gn_uv_udp_commit(h->udp, &train);
    }
    return true;
}

/* Dispatches a datagram that arrived on the socket `by`. */
static void on_packet(void *owner, struct gn_uv_udp *by, const struct gn_udp_packet *packet)
{
    struct gn_host *h = owner;
    if (gn_group_is_closing(&h->group))
        return;
    if (h->mainline && by == h->udp && h->mainline->receive(h->mainline_owner, packet))
        return;
    if (h->lobbies && by == h->udp && serve_lobby(h, packet))
        return;
    enum gn_demux_kind kind = gn_demux_count(&h->demux, packet->data, packet->len);
    if (kind == GN_DEMUX_SEALED) {
        if (h->mainline)
            h->mainline->on_sealed(h->mainline_owner, &packet->remote);
        receive_sealed(h, by, packet);
    } else if (kind == GN_DEMUX_QUIC && h->links && by == h->udp) {
        gn_host_note_sent(h, &packet->remote);
        gn_uv_links_receive(h->uv_links, packet);
    } else if (kind == GN_DEMUX_STUN && gn_stun_is_answer(packet->data)) {
        if (h->stun_answered)
            h->stun_answered(h->stun_owner, packet);
    } else if (kind == GN_DEMUX_STUN && h->config.stun && by == h->udp) {
        gn_host_note_sent(h, &packet->remote);
        answer_stun(h, packet);
    } else if (kind != GN_DEMUX_DROP && kind != GN_DEMUX_QUIC && h->paths && by == h->udp) {
        h->paths->receive(h->paths->data, kind, packet);
    }
}

static void on_received(void *owner)
{
    struct gn_host *h = owner;
    if (gn_group_is_closing(&h->group))
        return;
    if (h->links)
        gn_links_pump(h->links);
    host_run(h);
}

static void on_writable(void *owner)
{
    struct gn_host *h = owner;
    if (h->links && !gn_group_is_closing(&h->group))
        gn_links_pump(h->links);
}

/* ---- Responders ---- */

void gn_host_watch_responders(struct gn_host *h, const struct gn_host_responders *calls, void *owner)
{
    h->responders = calls;
    h->responder_owner = owner;
}

/* The port answers no query, so that no routing table takes it for this host's address. */
static void on_sample_packet(void *owner, struct gn_uv_udp *by, const struct gn_udp_packet *packet)
{
    struct gn_host *h = owner;
    const gn_time_us now = gn_os_clock_now();
    struct gn_seal_event ev;
    struct gn_msg_reply reply;
    if (!h->responders || gn_demux_classify(NULL, packet->data, packet->len) != GN_DEMUX_SEALED)
        return;
    gn_seal_receive(h->seal, &ev, &packet->remote, gn_slice_of(packet->data, packet->len), now, host_clock(h, now));
    if (ev.type == GN_SEAL_SEND)
        (void)gn_uv_udp_send_one(by, &ev.addr, NULL, ev.packet.data, ev.packet.len);
    else if (ev.type == GN_SEAL_REPLY && gn_msg_reply_decode(&reply, ev.body) == GN_OK)
        h->responders->on_sample(h->responder_owner, &ev.from, &reply);
}

void gn_host_sample(struct gn_host *h, uint64_t txid, const struct gn_addr *addr)
{
    const struct gn_msg_query query = {
        .txid = txid, .method = GN_MSG_FIND_NODE, .flags = GN_MSG_WANT_SELF, .target = *gn_host_id(h)};
    struct gn_uv_udp *port = gn_host_ports_renew_sample(h->ports);
    if (port)
        send_probe(h, port, &query, &(struct gn_contact){.addr = *addr});
}

void gn_host_set_newcomer(struct gn_host *h, bool is_newcomer)
{
    h->is_newcomer = is_newcomer;
}

bool gn_host_is_newcomer(const struct gn_host *h)
{
    return h->is_newcomer;
}

void gn_host_note_listed(struct gn_host *h)
{
    (void)host_input(h, &(struct gn_input){.type = GN_IN_LISTED});
}

void gn_host_leave(struct gn_host *h)
{
    h->has_left = true;
    (void)host_input(h, &(struct gn_input){.type = GN_IN_STOP});
    host_run_soon(h);
}

/* ---- Effects of the overlay ---- */

static void report_connection(void *owner, const struct gn_id *peer)
{
    struct gn_host *h = owner;
    if (!gn_group_is_closing(&h->group))
        (void)host_input(h, &(struct gn_input){.type = GN_IN_CONNECTED, .u.peer = *peer});
}

static void send_query(struct gn_host *h, const struct gn_effect *fx)
{
    uint8_t packet[GN_SEAL_DATAGRAM_MAX];
    size_t len = 0;
    uint64_t txid = fx->u.query.txid;
    if (h->is_overlay_muted)
        return;
    if (fx->u.query.via == GN_VIA_STREAM) {
        host_query_send(h, txid, &fx->u.query.to, fx->u.query.body);
        return;
    }
    if (fx->u.query.to.addr.family == GN_ADDR_NONE) {
        if (h->links && gn_links_connected(h->links, &fx->u.query.to.id))
            report_connection(h, &fx->u.query.to.id);
        return;
    }
    gn_time_us now = gn_os_clock_now();
    /* Allow more time for joining, which can take two round trips of unknown duration. */
    const gn_time_us reply_wait = gn_overlay_stretch(h->overlay, GN_SECONDS(fx->u.query.why == GN_WHY_JOIN ? 10 : 4));
    struct gn_seal_request request = {.cookie = txid,
                                      .to = &fx->u.query.to,
                                      .body = fx->u.query.body,
                                      .introduce = fx->u.query.introduce,
                                      .brief = fx->u.query.brief,
                                      .expires_at = gn_time_add(now, reply_wait)};
    enum gn_err err = gn_seal_query(h->seal, packet, &len, &request, now);
    const struct gn_addr *to = &fx->u.query.to.addr;
    notify_query_sent(h, to);
    if (!err && is_query_admitted(h, &fx->u.query.to, len))
        err = gn_uv_udp_send_one(fx->u.query.is_dial_back ? gn_host_ports_dial_back(h->ports, to->family) : h->udp, to,
                                 NULL, packet, len);
    if (err) {
        struct gn_input in = {.type = GN_IN_QUERY_FAILED, .u.failed = {.txid = txid, .err = err}};
        (void)host_input(h, &in);
    }
}

/* Adds this host's flags to a reply, and sends the reply. input_query has reserved the bytes of a newcomer's flags. */
static enum gn_err send_sealed_reply(struct gn_host *h, const struct gn_seal_reply_key *key, struct gn_slice body,
                                     bool is_relay)
{
    uint8_t packet[GN_SEAL_DATAGRAM_MAX], marked[GN_SEAL_DATAGRAM_MAX];
    size_t len = 0;
    enum gn_err err = GN_OK;
    if (h->is_newcomer || is_relay) {
        struct gn_msg_reply reply;
        err = gn_msg_reply_decode(&reply, body);
        reply.from_newcomer = h->is_newcomer;
        reply.from_relay = is_relay;
        body.data = marked;
        if (!err)
            err = gn_msg_reply_encode(marked, &body.len, sizeof marked, &reply);
    }
    if (!err)
        err = gn_seal_reply(h->seal, packet, &len, key, body, gn_os_clock_now());
    return err ? err : gn_uv_udp_send_one(h->udp, &key->addr, NULL, packet, len);
}

static void send_reply(struct gn_host *h, uint64_t token, struct gn_slice body)
{
    struct gn_reply_route reply;
    if (!gn_replies_take(&h->replies, &reply, token))
        return; /* A newer query has overwritten the entry, or the query's stream was closed. */
    if (reply.stream) {
        gn_link_query_answer(reply.stream, body);
        return;
    }
    if (!h->has_left && send_sealed_reply(h, &reply.key, body, h->is_relay) == GN_E_LIMIT)
        (void)send_sealed_reply(h, &reply.key, body, false);
}

/* Sends the queued packets if a Diffie-Hellman computation has just run. That computation is slow, so packets that
 * are ready should not wait for the next one. */
static void flush_after_agreement(struct gn_host *h)
{
    uint64_t agreements = gn_seal_counters(h->seal)->dh_done;
    if (agreements != h->agreements)
        gn_uv_udp_flush(h->udp);
    h->agreements = agreements;
}

static void run_effect(struct gn_host *h, const struct gn_effect *fx)
{
    switch (fx->type) {
    case GN_FX_QUERY:
        send_query(h, fx);
        flush_after_agreement(h);
        return;
    case GN_FX_REPLY:
        send_reply(h, fx->u.reply.reply_to, fx->u.reply.body);
        flush_after_agreement(h);
        return;
    case GN_FX_STORE:
        if (h->on_providers_read && fx->u.store.op == GN_STORE_LIST)
            h->on_providers_read(h->providers_owner, &fx->u.store.entry.target);
        gn_host_store_request(h->store, &fx->u.store);
        return;
    case GN_FX_OP:
        gn_host_commands_notify(h->commands, &fx->u.op);
        return;
    }
}

static void run_effects(struct gn_host *h)
{
    /* An effect may append further effects, so read the length again in each iteration and clear the outbox at the
     * end. */
    for (size_t i = 0; i < gn_outbox_len(h->outbox); i++) {
        struct gn_effect fx = *gn_outbox_at(h->outbox, i);
        run_effect(h, &fx);
    }
    gn_outbox_clear(h->outbox);
}

static void set_timer(struct gn_host *h);

/* Runs the queued commands and effects, starts a commit of the store, and sets the timer. A recursive call
 * does nothing. The number of rounds is limited so that a bug cannot block the event loop. */
static void host_run(struct gn_host *h)
{
    if (h->stepping || gn_group_is_closing(&h->group))
        return;
    h->stepping = true;
    for (unsigned round = 0; round < 64; round++) {
        if (gn_host_commands_is_due(h->commands))
            gn_host_commands_run(h->commands);
        if (gn_outbox_len(h->outbox) > 0)
            run_effects(h);
        else if (!gn_host_commands_is_due(h->commands) && !gn_host_store_submit(h->store))
            break;
    }
    if (gn_host_store_submit(h->store)) /* The last round may have written. */
        host_run_soon(h);
    h->stepping = false;
    h->hour = gn_seal_hour(h->seal);
    poll_self(h);
    set_timer(h);
}

/* ---- Timer ---- */

static void on_timer(void *data)
{
    struct gn_host *h = data;
    h->timer_due = GN_TIME_NEVER;
    /* Clear the cached last address, so that gn_host_note_sent refreshes the entry of a peer that is still active. */
    h->contacted_last.family = GN_ADDR_NONE;
    if (gn_seal_deadline(h->seal) <= gn_os_clock_now())
        host_run_seal(h);
    struct gn_input in = {.type = GN_IN_TIMER};
    (void)host_input(h, &in);
    host_run(h);
}

static void set_timer(struct gn_host *h)
{
    gn_time_us due = gn_time_min(gn_overlay_deadline(h->overlay), gn_seal_deadline(h->seal));
    due = gn_time_min(due, gn_host_commands_deadline(h->commands));
    if (due == h->timer_due)
        return;
    h->timer_due = due;
    gn_alarm_at(&h->timer, due);
}

void gn_host_flush(struct gn_host *h)
{
    if (gn_host_store_commit(h->store))
        /* Run the DHT's pending actions later, because they could open a new write batch before the caller starts
         * its transaction. */
        host_run_soon(h);
}

/* ---- Accessors ---- */

const struct gn_sodium_identity *gn_host_identity(const struct gn_host *h)
{
    return &h->identity;
}

const struct gn_id *gn_host_id(const struct gn_host *h)
{
    return gn_seal_id(h->seal);
}

bool gn_host_table_addr(const struct gn_host *h, struct gn_addr *out, const struct gn_id *peer)
{
    const struct gn_contact *contacts[BUCKET_CONTACTS_MAX];
    const unsigned buckets = gn_overlay_buckets_len(h->overlay), common = gn_id_common_bits(gn_host_id(h), peer);
    size_t waiting = 0, len = 0;

    if (buckets > 0)
        len = gn_overlay_contacts(h->overlay, common < buckets ? common : buckets - 1, contacts, BUCKET_CONTACTS_MAX,
                                  &waiting);
    for (size_t i = 0; i < len && i < BUCKET_CONTACTS_MAX; i++)
        if (gn_id_eq(&contacts[i]->id, peer)) {
            *out = contacts[i]->addr;
            return true;
        }
    return false;
}

struct gn_overlay *gn_host_overlay(struct gn_host *h)
{
    return h->overlay;
}

struct gn_links *gn_host_links(struct gn_host *h)
{
    return h->links;
}

void gn_host_counters(const struct gn_host *h, struct gn_host_counters *out)
{
    struct gn_host_store_counters store;
    memset(out, 0, sizeof *out);
    gn_uv_udp_counters(h->udp, &out->udp);
    out->demux = h->demux;
    if (h->links)
        gn_links_counters(h->links, &out->quic);
    gn_host_store_counters(h->store, &store);
    out->store_commits = store.commits;
    out->store_errors = store.errors;
    out->store_last_error = store.last_error;
}

const struct gn_seal_counters *gn_host_seal_counters(const struct gn_host *h)
{
    return gn_seal_counters(h->seal);
}

/* ---- Startup and shutdown ---- */

static enum gn_err open_port(struct gn_host *h, struct gn_addr *failed)
{
    const struct gn_host_ports_config config = {.group = &h->group,
                                                .pool = h->config.pool,
                                                .alloc = h->config.alloc,
                                                .log = h->config.log,
                                                .rng = &h->rng,
                                                .on_packet = on_packet,
                                                .on_sample_packet = on_sample_packet,
                                                .on_received = on_received,
                                                .on_writable = on_writable,
                                                .on_reopened = announce_network_change,
                                                .owner = h};
    enum gn_err err = gn_host_ports_new(&h->ports, &config);
    if (err)
        return err;
    h->udp = gn_host_ports_main(h->ports);
    err = gn_host_ports_open(h->ports, failed, h->config.listen, h->config.listen_len);
    h->config.listen = NULL; /* The caller's array is valid only during gn_host_new. */
    return err;
}

static bool on_wants_self(void *owner, const struct gn_contact *self, struct gn_slice body)
{
    const struct gn_host *h = owner;
    return !h->overlay || gn_overlay_wants_sender(h->overlay, self, body);
}

static bool has_network_key(const struct gn_host *h)
{
    return (h->config.overlay.without & GN_WITHOUT_SUBNET_LIMITS) != 0;
}

static enum gn_err make_seal(struct gn_host *h)
{
    struct gn_seal_config config = {.alloc = h->config.alloc,
                                    .log = h->config.log,
                                    .epoch = h->config.epoch,
                                    /* An unanswered query stays pending here for longer than in the overlay. */
                                    .pending_max = 4U * GN_RPC_CALLS_MAX,
                                    .clock = true,
                                    .hidden = h->config.hidden};
    memcpy(config.identity_seed, h->config.identity_seed, sizeof config.identity_seed);
    memcpy(config.net_id, h->config.net_id, sizeof config.net_id);
    /* h->rng keeps its seed, which would reveal every erased key. */
    enum gn_err err = gn_os_random_fill(config.rng_seed, sizeof config.rng_seed);
    if (!err)
        err = gn_seal_new(&h->seal, &config, gn_os_clock_now(), gn_os_clock_wall());
    sodium_memzero(&config, sizeof config);
    if (err)
        return err;
    gn_seal_set_wants(h->seal, on_wants_self, h);
    gn_seal_set_keyed(h->seal, has_network_key(h));
    return GN_OK;
}

static void on_store_answer(void *owner, const struct gn_store_answer *answer)
{
    struct gn_input in = {.type = GN_IN_STORE, .u.store = *answer};
    (void)host_input(owner, &in);
}

static void on_stored(void *owner, const struct gn_store_entry *entry)
{
    const struct gn_host *h = owner;
    if (h->watcher)
        h->watcher->on_stored(h->watcher->data, entry);
}

static void on_store_committed(void *owner)
{
    host_run(owner);
}

static gn_wall_s wall_past(void *owner)
{
    return gn_host_wall_past(owner);
}

static enum gn_err make_store(struct gn_host *h)
{
    const struct gn_host_store_config config = {.alloc = h->config.alloc,
                                                .log = h->config.log,
                                                .store = h->config.store,
                                                .self = *gn_host_id(h),
                                                .answer = on_store_answer,
                                                .stored = on_stored,
                                                .committed = on_store_committed,
                                                .group = &h->group,
                                                .past = wall_past,
                                                .owner = h};
    return gn_host_store_new(&h->store, &config);
}

void gn_host_save_table(struct gn_host *h)
{
    uint8_t *bytes = gn_alloc_zeroed(h->config.alloc, 1, GN_OVERLAY_TABLE_BYTES);
    if (!bytes || gn_group_is_closing(&h->group)) {
        gn_alloc_free(h->config.alloc, bytes);
        return;
    }
    size_t len = gn_overlay_table(h->overlay, bytes, GN_OVERLAY_TABLE_BYTES);
    const struct gn_store_request request = {.op = GN_STORE_SAVE_TABLE, .data = gn_slice_of(bytes, len)};
    gn_host_store_request(h->store, &request);
    gn_alloc_free(h->config.alloc, bytes);
    host_run(h);
}

struct gn_host_store *gn_host_store_of(const struct gn_host *h)
{
    return h->store;
}

void gn_host_save_value(struct gn_host *h, const char *name, struct gn_slice value)
{
    gn_host_store_save(h->store, name, value);
    if (gn_group_is_closing(&h->group))
        (void)gn_host_store_commit(h->store);
    else
        host_run_soon(h);
}

/* Passes the saved routing table, if there is one, to the overlay. */
static void restore_table(struct gn_host *h)
{
    struct gn_input in = {.type = GN_IN_TABLE};
    if (gn_host_store_table(h->store, &in.u.table))
        (void)host_input(h, &in);
}

static enum gn_err make_overlay(struct gn_host *h)
{
    enum gn_err err = gn_outbox_new(&h->outbox, h->config.alloc);
    if (err)
        return err;
    gn_sodium_crypto_identity(&h->identity, h->config.identity_seed);
    gn_sodium_crypto_init(&h->crypto, &h->identity);
    h->env =
        (struct gn_env){.alloc = h->config.alloc, .crypto = &h->crypto, .rng = &h->overlay_rng, .log = h->config.log};
    h->config.overlay.self = *gn_seal_id(h->seal);
    struct gn_journal_item item = {.kind = GN_JOURNAL_HEAD};
    item.u.head =
        (struct gn_journal_head){.config = h->config.overlay, .now = gn_os_clock_now(), .wall = gn_host_wall(h)};
    gn_rng_bytes(&h->rng, item.u.head.seed, sizeof item.u.head.seed);
    gn_rng_init(&h->overlay_rng, item.u.head.seed);
    gn_host_journal_item(h->config.journal, &item);
    err = gn_overlay_new(&h->overlay, &h->config.overlay, &h->env, item.u.head.now, item.u.head.wall);
    sodium_memzero(&item, sizeof item);
    return err;
}

static size_t list_table_addrs(void *owner, struct gn_addr out[GN_LINKS_VERIFIED_MAX], const struct gn_id *peer)
{
    return gn_host_table_addr(owner, out, peer) ? 1 : 0;
}

static enum gn_err make_links(struct gn_host *h)
{
    if (!h->config.links)
        return GN_OK;
    struct gn_uv_links_config config = {.loop = h->config.loop, .udp = h->udp, .relay = relay_batch, .relay_owner = h};
    config.quic.alloc = h->config.alloc;
    config.quic.log = h->config.log;
    config.quic.conns_max = h->config.connections_max;
    config.quic.cc = h->config.congestion;
    config.quic.budget = h->config.budget;
    h->hour = gn_seal_hour(h->seal);
    config.quic.hour = h->config.hidden ? &h->hour : NULL;
    config.quic.loopback_payload = gn_os_udp_loopback_payload();
    memcpy(config.quic.seed, h->config.identity_seed, sizeof config.quic.seed);
    memcpy(config.quic.net_id, h->config.net_id, sizeof config.quic.net_id);
    gn_rng_bytes(&h->rng, config.quic.rng_seed, sizeof config.quic.rng_seed);
    enum gn_err err = gn_uv_links_new(&h->uv_links, &config);
    sodium_memzero(&config, sizeof config);
    if (err)
        return err;
    h->links = gn_uv_links_links(h->uv_links);
    gn_qengine_set_keyed(gn_links_quic(h->links), has_network_key(h));
    gn_links_set_directory(h->links, list_table_addrs, h);
    gn_link_info_watch(h->links, report_connection, h);
    host_query_start(h);
    return GN_OK;
}

static void free_host_parts(void *data)
{
    struct gn_host *h = data;
    gn_overlay_free(h->overlay);
    gn_outbox_free(h->outbox);
    gn_seal_free(h->seal);
    gn_sodium_crypto_wipe(&h->identity);
    gn_rng_wipe(&h->rng);
    gn_rng_wipe(&h->overlay_rng);
    gn_host_commands_free(h->commands);
    gn_host_ports_free(h->ports);
    gn_stun_server_fini(&h->stun);
    gn_alloc_free(h->config.alloc, h->lobbies);
    gn_replies_fini(&h->replies);
    const struct gn_alloc *alloc = h->config.alloc;
    gn_host_store_free(h->store);
    sodium_memzero(h, sizeof *h);
    gn_alloc_free(alloc, h);
}

static void on_links_closed(void *data)
{
    struct gn_host *h = data;
    /* Close the socket only now, after QUIC has queued its last packets. */
    gn_host_ports_close_main(h->ports);
}

static void end_journal(struct gn_host *h)
{
    struct gn_journal_item item = {.kind = GN_JOURNAL_END};
    uint8_t *table = h->config.journal ? gn_alloc_zeroed(h->config.alloc, 1, GN_OVERLAY_TABLE_BYTES) : NULL;

    if (table) {
        item.u.table = gn_slice_of(table, gn_overlay_table(h->overlay, table, GN_OVERLAY_TABLE_BYTES));
        gn_host_journal_item(h->config.journal, &item);
    }
    gn_alloc_free(h->config.alloc, table);
}

void gn_host_close(struct gn_host *h, void (*closed)(void *data), void *data)
{
    struct gn_input in = {.type = GN_IN_STOP};
    (void)host_input(h, &in);
    host_run(h);
    while (gn_host_store_commit(h->store))
        gn_outbox_clear(h->outbox);
    gn_group_hold(&h->group); /* on_links_closed passes this hold to the socket. */
    gn_group_close(&h->group, closed, data);
    gn_host_commands_cancel_all(h->commands);
    gn_host_store_report(h->store);
    end_journal(h);
    gn_group_close_handle(&h->group, &h->idle);
    gn_host_ports_close_extra(h->ports);
    if (h->links)
        gn_uv_links_close(h->uv_links, on_links_closed, h);
    else
        on_links_closed(h);
}

enum gn_err gn_host_new(struct gn_host **out, struct gn_addr *failed, const struct gn_host_config *config)
{
    *out = NULL;
    struct gn_host *h = gn_alloc_zeroed(config->alloc, 1, sizeof *h);
    if (!h)
        return GN_E_NO_MEMORY;
    h->config = *config;
    h->began = gn_os_clock_now();
    for (size_t i = 0; i < config->announce_len && i < 2; i++)
        h->addrs.outer[h->addrs.outer_len++] = config->announce[i];
    h->addrs.announced_len = h->addrs.outer_len;
    h->config.announce = NULL; /* The caller's array is valid only during this call. */
    h->replies.alloc = config->alloc;
    gn_list_init(&h->observers);
    h->timer_due = GN_TIME_NEVER;
    gn_group_init(&h->group, config->loop, NULL, free_host_parts, h);
    gn_alarm_init(&h->timer, &h->group, on_timer, h);
    (void)uv_idle_init(config->loop, &h->idle); /* uv_idle_init cannot fail. */
    h->idle.data = h;
    enum gn_err err = gn_os_random_seed(&h->rng);
    gn_stun_server_init(&h->stun, config->alloc, err ? 0 : gn_rng_u64(&h->rng));
    if (!err)
        err = make_commands(h);
    if (!err)
        err = make_seal(h);
    if (!err)
        err = open_port(h, failed);
    if (!err)
        err = make_store(h);
    if (!err)
        err = make_overlay(h);
    if (!err)
        err = make_links(h);
    sodium_memzero(h->config.identity_seed, sizeof h->config.identity_seed);
    if (err) {
        gn_group_close_handle(&h->group, &h->idle);
        gn_group_close(&h->group, NULL, NULL);
        if (h->ports) {
            gn_group_hold(&h->group);
            gn_host_ports_close_main(h->ports);
        }
        return err;
    }
    update_self(h);
    restore_table(h);
    host_run(h);
    *out = h;
    return GN_OK;
}
