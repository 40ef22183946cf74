/* node/traversal/turn.c - runs the TURN client (transport/nat/stun/turn.h) on the event loop, and manages its
 * channels. */
#include "node/traversal/turn.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/loop/loop.h"
#include "node/traversal/resolve.h"
#include "transport/nat/relay/tunnel.h"
#include "transport/nat/stun/turn.h"

#define SCHEME_LEN 5U /* The length of the prefix "turn:". */
#define NEXT_ADDR_AFTER GN_SECONDS(8)
#define RETRY_AFTER GN_SECONDS(20)
/* If this node has been sending for this long without a packet from the TURN server, it checks that the allocation
 * still exists. */
#define VERIFY_AFTER GN_SECONDS(5)
#define REDIRECTS_MAX 3U
/* An unused channel is released after this time, because the number of channels is limited. */
#define CHANNEL_IDLE_TIMEOUT GN_MINUTES(2)
#define QUEUE_LEN 64U /* The most datagrams that can wait for a channel or permission. */

struct use {
    struct gn_addr peer;
    gn_time_us at;
};

struct waiting {
    struct gn_addr to; /* The destination of the queued datagram. The family is GN_ADDR_NONE if this entry is unused. */
    size_t len;
    uint8_t data[GN_TUNNEL_DATAGRAM_MAX];
};

struct gn_traversal_turn {
    struct gn_traversal_turn_config config;
    char url[GN_RESOLVE_TEXT_MAX + SCHEME_LEN]; /* The server's URL, in the form turn:HOST:PORT. */
    struct gn_turn_text user, password;
    struct gn_rng rng;
    struct gn_addr server; /* The server's address. Valid only while `udp` is open. */
    /* The socket to the server. NULL while no allocation is needed or the name is being resolved. */
    struct gn_uv_udp *udp;
    struct gn_turn turn; /* The protocol state. Valid only while `udp` is open. */
    bool ready;
    gn_time_us retry_at;
    /* When to check the allocation, or 0 if the server has sent a packet since the last datagram. */
    gn_time_us verify_at;
    unsigned redirects;      /* The number of redirects that were followed since the name was resolved. */
    gn_time_us next_addr_at; /* When to give up a pending allocation and try the server's next address. */
    size_t addrs_len;        /* The number of addresses that the server's name had when it was last resolved. */
    size_t failures;         /* The number of failed attempts, which selects the next address to try. */
    struct use uses[GN_TURN_PEERS_MAX];
    size_t uses_len;
    struct waiting waiting[QUEUE_LEN];
    unsigned next;         /* Selects the entry of `waiting` in which the next datagram is queued. */
    struct gn_group group; /* Each socket holds the group. */
    struct gn_alarm timer;
    struct gn_resolve *resolve; /* The DNS lookup that is in progress, or NULL. */
};

static void free_turn(void *data)
{
    struct gn_traversal_turn *t = data;

    sodium_memzero(&t->password, sizeof t->password);
    gn_alloc_free(t->config.alloc, t);
}

/* ---- The allocation ---- */

static void drop_socket(struct gn_traversal_turn *t)
{
    struct gn_uv_udp *udp = t->udp;
    const bool was_ready = t->ready;

    if (!udp)
        return;
    t->udp = NULL;
    t->ready = false;
    t->uses_len = 0;
    memset(t->waiting, 0, sizeof t->waiting);
    gn_turn_wipe(&t->turn);
    gn_uv_udp_close(udp, gn_group_release, &t->group);
    if (was_ready && !gn_group_is_closing(&t->group))
        t->config.changed(t->config.owner);
}

static void fail_turn(struct gn_traversal_turn *t, enum gn_err err, unsigned code)
{
    /* The server's next address is tried immediately. The retry delay applies only after all addresses have failed. */
    t->failures++;
    if (t->addrs_len == 0 || t->failures % t->addrs_len == 0)
        t->retry_at = gn_time_add(gn_os_clock_boot(), RETRY_AFTER);
    GN_LOG(t->config.log, GN_LOG_WARN, "reach.turn.failed", GN_F_STR("server", t->url), GN_F_ERR("err", err),
           GN_F_U64("code", code),
           GN_F_STR("hint", code == 401 ? "check the user name and password in the 'turn-login' file"
                                        : "check the setting 'turn' in section [nat]"));
}

static void send_waiting_packets(struct gn_traversal_turn *t, const struct gn_addr *peer)
{
    for (size_t i = 0; i < QUEUE_LEN; i++) {
        struct waiting *w = &t->waiting[i];
        if (!gn_addr_same_ip(&w->to, peer))
            continue;
        const struct gn_udp_packet packet = {.remote = w->to, .data = w->data, .len = w->len};
        w->to.family = GN_ADDR_NONE;
        (void)gn_traversal_turn_send(t, &packet);
    }
}

static void forget_channel_use(struct gn_traversal_turn *t, const struct gn_addr *peer)
{
    for (size_t i = 0; i < t->uses_len; i++) {
        if (!gn_addr_eq(&t->uses[i].peer, peer))
            continue;
        t->uses[i] = t->uses[--t->uses_len];
        return;
    }
}

static enum gn_err open_socket(struct gn_traversal_turn *t);

static void on_allocation_failed(struct gn_traversal_turn *t, const struct gn_turn_event *ev)
{
    const bool redirected = ev->code == GN_TURN_TRY_ALTERNATE && gn_addr_is_usable(&ev->peer) &&
                            (!gn_addr_is_loopback(&ev->peer) || gn_addr_is_loopback(&t->server));

    if (redirected && t->redirects++ < REDIRECTS_MAX) {
        drop_socket(t);
        t->server = ev->peer;
        t->next_addr_at = gn_time_add(gn_os_clock_boot(), NEXT_ADDR_AFTER);
        const enum gn_err err = open_socket(t);
        if (err)
            fail_turn(t, err, 0);
        return;
    }
    fail_turn(t, ev->code ? GN_E_PERMISSION : GN_E_TIMEOUT, ev->code);
    if (t->ready) /* The server worked until now, so try a new allocation immediately. */
        t->retry_at = 0;
    drop_socket(t);
}

/* Handles one event of the TURN client. Returns true if the caller should fetch another event. */
static bool handle_turn_event(struct gn_traversal_turn *t, const struct gn_turn_event *ev)
{
    char relayed[GN_ADDR_TEXT_MAX];

    switch (ev->type) {
    case GN_TURN_SEND:
        gn_uv_udp_send_now(t->udp, &t->server, 0, ev->packet, ev->len);
        return true;
    case GN_TURN_READY:
        t->ready = true;
        gn_addr_print(relayed, &ev->relayed);
        GN_LOG(t->config.log, GN_LOG_INFO, "reach.turn", GN_F_STR("server", t->url), GN_F_STR("address", relayed));
        t->config.changed(t->config.owner);
        return t->udp != NULL;
    case GN_TURN_BOUND:
        send_waiting_packets(t, &ev->peer);
        return true;
    case GN_TURN_REFUSED:
        forget_channel_use(t, &ev->peer);
        return true;
    case GN_TURN_FAILED:
        on_allocation_failed(t, ev);
        return false;
    case GN_TURN_GONE:
        drop_socket(t);
        return false;
    case GN_TURN_NOTHING:
        break;
    }
    return false;
}

static void unbind_unused_peers(struct gn_traversal_turn *t, gn_time_us now)
{
    for (size_t i = t->uses_len; i-- > 0;) {
        if (gn_time_sub(now, t->uses[i].at) < CHANNEL_IDLE_TIMEOUT)
            continue;
        gn_turn_unbind(&t->turn, &t->uses[i].peer);
        t->uses[i] = t->uses[--t->uses_len];
    }
}

static void step_turn(struct gn_traversal_turn *t)
{
    const gn_time_us now = gn_os_clock_boot();
    struct gn_turn_event ev;

    if (!t->udp)
        return;
    unbind_unused_peers(t, now);
    do
        gn_turn_step(&t->turn, &ev, now);
    while (handle_turn_event(t, &ev));
    if (!t->udp)
        return;
    uv_update_time(t->config.loop);
    gn_alarm_after(&t->timer, GN_MS(gn_time_sub(gn_turn_deadline(&t->turn), now) / GN_MS(1) + 1U));
}

static void on_timer(void *data)
{
    step_turn(data);
}

static void on_packet(void *owner, const struct gn_udp_packet *packet)
{
    struct gn_traversal_turn *t = owner;
    struct gn_udp_packet inner = {.ecn = 0};
    struct gn_slice payload;

    if (!t->udp || !gn_addr_eq(&packet->remote, &t->server))
        return;
    t->verify_at = 0;
    if (!gn_turn_receive(&t->turn, &inner.remote, &payload, packet->data, packet->len, gn_os_clock_boot())) {
        step_turn(t);
        return;
    }
    if (gn_uv_udp_bound(t->config.host, &inner.local, inner.remote.family))
        return;
    inner.data = payload.data;
    inner.len = payload.len;
    gn_uv_udp_deliver(t->config.host, &inner);
}

static enum gn_err open_socket(struct gn_traversal_turn *t)
{
    const struct gn_uv_udp_config config = {
        .pool = t->config.pool, .alloc = t->config.alloc, .receive = on_packet, .owner = t, .no_gro = true};
    const struct gn_addr any = {.family = t->server.family};
    enum gn_err err = gn_turn_init(&t->turn, gn_slice_of(t->user.data, t->user.len),
                                   gn_slice_of(t->password.data, t->password.len), &t->rng);

    if (!err)
        err = gn_uv_udp_new(&t->udp, &config);
    if (err)
        return err;
    gn_group_hold(&t->group);
    err = gn_uv_udp_open(t->udp, &any);
    if (err)
        drop_socket(t);
    else
        gn_alarm_soon(&t->timer);
    return err;
}

/* ---- Resolving the server's name ---- */

static void on_resolved(void *owner, enum gn_err err, const struct gn_addr *addrs, size_t len)
{
    struct gn_traversal_turn *t = owner;

    t->resolve = NULL;
    t->addrs_len = len;
    t->redirects = 0;
    if (!err) {
        t->server = addrs[t->failures % len];
        t->next_addr_at = gn_time_add(gn_os_clock_boot(), NEXT_ADDR_AFTER);
        err = open_socket(t);
    }
    if (err)
        fail_turn(t, err, 0);
}

void gn_traversal_turn_begin(struct gn_traversal_turn *t)
{
    if (t->udp && !t->ready && t->addrs_len > 1 && gn_os_clock_boot() >= t->next_addr_at) {
        fail_turn(t, GN_E_TIMEOUT, 0);
        drop_socket(t);
    }
    if (t->udp || t->resolve || gn_group_is_closing(&t->group) || gn_os_clock_boot() < t->retry_at)
        return;
    const enum gn_err err =
        gn_resolve_begin(&t->resolve, t->config.loop, t->config.alloc, t->url + SCHEME_LEN, on_resolved, t);

    if (err)
        fail_turn(t, err, 0);
}

/* ---- Datagrams ---- */

static void wait_for_channel(struct gn_traversal_turn *t, const struct gn_udp_packet *packet)
{
    struct waiting *w = &t->waiting[t->next++ % QUEUE_LEN];

    w->to = packet->remote;
    w->len = packet->len;
    memcpy(w->data, packet->data, packet->len);
}

/* Marks the peer's channel as used, and binds a channel if the peer has none. Returns false if no channel is
 * available. */
static bool note_channel_use(struct gn_traversal_turn *t, const struct gn_addr *peer, gn_time_us now)
{
    for (size_t i = 0; i < t->uses_len; i++) {
        if (gn_addr_eq(&t->uses[i].peer, peer)) {
            t->uses[i].at = now;
            return true;
        }
    }
    if (t->uses_len == GN_TURN_PEERS_MAX || gn_turn_bind(&t->turn, peer, now))
        return false;
    t->uses[t->uses_len++] = (struct use){.peer = *peer, .at = now};
    return true;
}

/* Wraps `packet` for the server and returns the length. Returns 0 if the peer's channel or permission is still
 * pending. */
static size_t wrap_packet(struct gn_traversal_turn *t, uint8_t *out, const struct gn_udp_packet *packet, gn_time_us now)
{
    if (!note_channel_use(t, &packet->remote, now))
        return gn_turn_indicate(&t->turn, out, &packet->remote, gn_slice_of(packet->data, packet->len), now);
    if (gn_turn_wrap(&t->turn, out, &packet->remote, packet->len, now))
        return 0;
    memcpy(out + GN_TURN_CHANNEL_HEADER, packet->data, packet->len);
    return GN_TURN_CHANNEL_HEADER + packet->len;
}

/* Checks the allocation if the server has been silent. A server silently drops data from a client whose address has
 * changed, and only a request reveals that. */
static void verify_when_silent(struct gn_traversal_turn *t, gn_time_us now)
{
    if (t->verify_at > now)
        return;
    if (t->verify_at != 0)
        gn_turn_verify(&t->turn, now);
    t->verify_at = gn_time_add(now, VERIFY_AFTER);
}

bool gn_traversal_turn_send(struct gn_traversal_turn *t, const struct gn_udp_packet *packet)
{
    uint8_t bytes[GN_TURN_INDICATION_OVERHEAD + GN_TUNNEL_DATAGRAM_MAX];
    const gn_time_us now = gn_os_clock_boot();

    if (!t->ready)
        return false;
    if (packet->len > GN_TUNNEL_DATAGRAM_MAX)
        return true;
    const size_t len = wrap_packet(t, bytes, packet, now);

    if (len > 0)
        gn_uv_udp_send_now(t->udp, &t->server, 0, bytes, len);
    else
        wait_for_channel(t, packet);
    verify_when_silent(t, now);
    if (gn_turn_deadline(&t->turn) <= now)
        gn_alarm_soon(&t->timer);
    return true;
}

/* ---- Startup and shutdown ---- */

const char *gn_traversal_turn_url(const struct gn_traversal_turn *t)
{
    return t->ready ? t->url : NULL;
}

static enum gn_err copy_text(struct gn_turn_text *out, struct gn_slice text)
{
    if (text.len > sizeof out->data)
        return GN_E_LIMIT;
    if (text.len > 0)
        memcpy(out->data, text.data, text.len);
    out->len = text.len;
    return GN_OK;
}

enum gn_err gn_traversal_turn_new(struct gn_traversal_turn **out, const struct gn_traversal_turn_config *config)
{
    *out = NULL;
    if (!gn_resolve_is_host_port(config->server))
        return GN_E_INVALID;
    struct gn_traversal_turn *t = gn_alloc_zeroed(config->alloc, 1, sizeof *t);

    if (!t)
        return GN_E_NO_MEMORY;
    t->config = *config;
    (void)snprintf(t->url, sizeof t->url, "turn:%s", config->server);
    enum gn_err err = copy_text(&t->user, config->user);

    if (!err)
        err = copy_text(&t->password, config->password);
    if (!err)
        err = gn_os_random_seed(&t->rng);
    if (err) {
        gn_alloc_free(config->alloc, t);
        return err;
    }
    gn_group_init(&t->group, config->loop, NULL, free_turn, t);
    gn_alarm_init(&t->timer, &t->group, on_timer, t);
    *out = t;
    return GN_OK;
}

void gn_traversal_turn_end(struct gn_traversal_turn *t)
{
    const bool was_ready = t->ready;

    if (!t->udp)
        return;
    t->ready = false;
    gn_turn_close(&t->turn, gn_os_clock_boot());
    step_turn(t);
    if (was_ready && !gn_group_is_closing(&t->group))
        t->config.changed(t->config.owner);
}

void gn_traversal_turn_close(struct gn_traversal_turn *t, void (*closed)(void *data), void *data)
{
    gn_group_close(&t->group, closed, data);
    gn_traversal_turn_end(t); /* The request to release the allocation is sent once and is not retransmitted. */
    drop_socket(t);
    gn_resolve_cancel(t->resolve);
    t->resolve = NULL;
}
