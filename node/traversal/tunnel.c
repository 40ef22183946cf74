/* node/traversal/tunnel.c - notices that UDP is blocked, finds a node that lets us out, and notices the end of it. */
#include "node/traversal/tunnel.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/traversal/tunnel_server.h"
#include "node/traversal/turn.h"
#include "transport/nat/relay/tunnel.h"
#include "transport/udp/demux.h"
#include "transport/ws/uv_ws_client.h"

#define PORT 443U
#define TRIES_AT_ONCE 4U
#define SENT_MIN 3U                          /* unanswered packets before UDP counts as blocked */
#define BLOCKED_AFTER_START GN_SECONDS(2)    /* the silence that is required if nothing has ever arrived */
#define BLOCKED_AFTER_TRAFFIC GN_SECONDS(12) /* the silence that is required if packets arrived earlier */
#define PROBE_FIRST GN_SECONDS(3) /* between direct probes; it doubles up to PROBE_LAST while a tunnel is open */
#define PROBE_LAST GN_SECONDS(60)
#define OPEN_WITHIN GN_SECONDS(5)
#define ROUND_INTERVAL GN_SECONDS(10)
#define REFUSED_FOR GN_SECONDS(60) /* an exit that has refused this node is skipped for this long */
#define HEARTBEAT GN_SECONDS(6)    /* a connection that a change of the network has broken ends after two of these */
#define QUEUE_MAX ((size_t)256 * 1024)

struct attempt {
    struct gn_traversal_tunnel *tunnel;
    struct gn_uv_ws_client *client; /* NULL: free */
    char url[GN_TRAVERSAL_TUNNEL_HOST_TEXT + 16];
};

/* The time since the latest packet from a class of peers, and the packets that were sent to them in that time. */
struct silence {
    gn_time_us since;
    unsigned sent;
    bool ever_heard;
};

enum route { DIRECT, BY_PROXY, ROUTES };

struct gn_traversal_tunnel {
    struct gn_traversal_tunnel_config config;
    const char *peers[GN_TRAVERSAL_TUNNEL_HOSTS_MAX];
    size_t peers_len;
    struct gn_uv_udp *udp;
    struct gn_http_client *http[ROUTES]; /* NULL until it is needed */
    enum route route;                    /* of the current round of attempts */
    bool failure_logged;                 /* since the last tunnel was opened */
    char refused_url[GN_TRAVERSAL_TUNNEL_HOST_TEXT + 16];
    gn_time_us refused_until;
    struct attempt attempts[TRIES_AT_ONCE];
    struct gn_uv_ws *ws;            /* NULL: no node lets us out */
    struct gn_traversal_turn *turn; /* NULL: no server is known */
    unsigned refs;                  /* by the server's client, the HTTP client and the owner */
    char url[GN_TRAVERSAL_TUNNEL_HOST_TEXT + 16];
    struct silence anyone, internet;
    uint64_t lan_groups[2]; /* this machine's IPv4 and IPv6 address groups, once a neighbour in them has been heard */
    bool lan_heard;
    gn_time_us now; /* of the latest tick, which is precise enough for arriving packets */
    gn_time_us probe_interval;
    size_t next_host;            /* of the round */
    gn_time_us round_at, udp_at; /* of the next round, and the next try of UDP */
    uint64_t cookie;             /* of the latest such probe */
    bool bypass;                 /* what is sent now goes past the tunnel */
    void (*closed)(void *data);
    void *closed_data;
};

/* ---- Datagrams ---- */

/* A firewall that blocks UDP does not stand between this node and such a peer. */
static bool is_neighbour(const struct gn_traversal_tunnel *t, const struct gn_addr *peer)
{
    return gn_addr_is_private(peer) || gn_addr_group(peer) == t->lan_groups[peer->family == GN_ADDR_V6];
}

static void on_direct_packet(void *data, const struct gn_udp_packet *packet)
{
    struct gn_traversal_tunnel *t = data;

    t->anyone = (struct silence){.since = t->now, .ever_heard = true};
    if (gn_addr_group(&packet->remote) == gn_addr_group(&packet->local))
        t->lan_groups[packet->local.family == GN_ADDR_V6] = gn_addr_group(&packet->local);
    if (is_neighbour(t, &packet->remote))
        t->lan_heard = true;
    else
        t->internet = t->anyone;
}

/* Unlike an exit, a TURN server may reach private addresses. Until a neighbour answers directly, DHT packets to such
 * addresses take both paths. */
static bool send_to_neighbour(struct gn_traversal_tunnel *t, const struct gn_udp_packet *packet)
{
    return !t->lan_heard && t->turn && !gn_addr_is_loopback(&packet->remote) &&
           gn_traversal_turn_send(t->turn, packet) &&
           gn_demux_classify(NULL, packet->data, packet->len) != GN_DEMUX_SEALED;
}

bool gn_traversal_tunnel_send(struct gn_traversal_tunnel *t, const struct gn_udp_packet *packet)
{
    uint8_t message[GN_TUNNEL_MESSAGE_MAX];

    t->anyone.sent++;
    if (is_neighbour(t, &packet->remote))
        return send_to_neighbour(t, packet);
    t->internet.sent++;
    if (t->bypass)
        return false;
    if (!t->ws)
        return t->turn && gn_traversal_turn_send(t->turn, packet);
    if (packet->len > GN_TUNNEL_DATAGRAM_MAX)
        return true; /* as if it were too large for the path */
    const size_t header = gn_tunnel_header(message, &packet->remote);

    memcpy(message + header, packet->data, packet->len);
    if (gn_uv_ws_send(t->ws, false, gn_slice_of(message, header + packet->len), true, true))
        return true; /* full: lost, as on any slow line */
    return true;
}

static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *message)
{
    struct gn_traversal_tunnel *t = gn_uv_ws_app(ws);
    struct gn_udp_packet packet = {.ecn = 0};
    struct gn_slice datagram;

    if (t->closed || message->text || gn_tunnel_read(&packet.remote, &datagram, message->data) ||
        gn_uv_udp_bound(t->udp, &packet.local, packet.remote.family))
        return;
    packet.data = datagram.data;
    packet.len = datagram.len;
    gn_uv_udp_deliver(t->udp, &packet);
}

/* ---- The connection ---- */

static void restart_search(struct gn_traversal_tunnel *t)
{
    t->now = gn_os_clock_boot();
    t->anyone = t->internet = (struct silence){.since = t->now};
    t->round_at = 0;
}

static bool is_unanswered(const struct silence *s, gn_time_us now)
{
    return s->sent >= SENT_MIN &&
           gn_time_sub(now, s->since) > (s->ever_heard ? BLOCKED_AFTER_TRAFFIC : BLOCKED_AFTER_START);
}

static bool is_blocked(const struct gn_traversal_tunnel *t, gn_time_us now)
{
    return is_unanswered(&t->internet, now) || is_unanswered(&t->anyone, now);
}

static void restart_probes(struct gn_traversal_tunnel *t)
{
    t->probe_interval = PROBE_FIRST;
    t->udp_at = gn_time_add(gn_os_clock_boot(), PROBE_FIRST);
}

static void on_turn(void *owner)
{
    struct gn_traversal_tunnel *t = owner;

    if (t->closed)
        return;
    if (!gn_traversal_turn_url(t->turn)) {
        restart_search(t);
    } else if (t->ws) {
        gn_traversal_turn_end(t->turn); /* a node was quicker */
        return;
    }
    restart_probes(t);
    t->config.changed(t->config.owner);
}

static void on_ws_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct gn_traversal_tunnel *t = gn_uv_ws_app(ws);

    (void)reason;
    if (ws != t->ws)
        return;
    t->ws = NULL;
    if (t->closed)
        return;
    GN_LOG(t->config.log, GN_LOG_INFO, "reach.tunnel.lost", GN_F_STR("url", t->url), GN_F_U64("code", code));
    if (code == GN_WS_CODE_POLICY) { /* the exit belongs to another network */
        memcpy(t->refused_url, t->url, sizeof t->url);
        t->refused_until = gn_time_add(gn_os_clock_boot(), REFUSED_FOR);
    }
    restart_search(t);
    t->config.changed(t->config.owner);
}

static const struct gn_uv_ws_handler handler = {.on_message = on_message, .on_close = on_ws_close};

static void on_open(struct gn_uv_ws *ws)
{
    struct attempt *a = gn_uv_ws_app(ws);
    struct gn_traversal_tunnel *t = a->tunnel;

    a->client = NULL;
    gn_uv_ws_handle(ws, &handler, t);
    if (gn_traversal_tunnel_url(t) || t->closed || !is_blocked(t, gn_os_clock_boot())) {
        gn_uv_ws_close(ws, GN_WS_CODE_NORMAL, "the tunnel is no longer needed");
        return;
    }
    t->ws = ws;
    t->failure_logged = false;
    memcpy(t->url, a->url, sizeof t->url);
    GN_LOG(t->config.log, GN_LOG_INFO, "reach.tunnel", GN_F_STR("url", t->url),
           GN_F_STR("why", "this network blocks outgoing UDP"));
    for (size_t i = 0; i < TRIES_AT_ONCE; i++)
        if (t->attempts[i].client)
            gn_uv_ws_client_cancel(t->attempts[i].client);
    restart_probes(t);
    t->config.changed(t->config.owner);
}

static void on_fail(void *app, enum gn_err err, unsigned status, const char *why)
{
    struct attempt *a = app;

    a->client = NULL;
    if (err == GN_E_CANCELLED)
        return;
    const enum gn_log_level level = a->tunnel->failure_logged ? GN_LOG_DEBUG : GN_LOG_INFO;

    GN_LOG(a->tunnel->config.log, level, "reach.tunnel.failed", GN_F_STR("url", a->url), GN_F_U64("status", status),
           GN_F_STR("why", why));
    a->tunnel->failure_logged = true;
}

/* Returns the value of the first of two environment variables that is not empty, or NULL. */
static const char *read_variable(const char *name, const char *alternative)
{
    const char *value = getenv(name);

    if (!value || !*value)
        value = getenv(alternative);
    return value && *value ? value : NULL;
}

/* With a proxy in the environment, rounds alternate, because a laptop keeps the variable when it leaves the office. */
static void choose_next_route(struct gn_traversal_tunnel *t)
{
    t->route = t->route == DIRECT && read_variable("https_proxy", "HTTPS_PROXY") ? BY_PROXY : DIRECT;
}

/* The other end sees sealed packets only, and QUIC proves which node they are from: any certificate will do. */
static bool make_client(struct gn_traversal_tunnel *t)
{
    struct gn_http_client_config config = {
        .alloc = t->config.alloc, .loop = t->config.loop, .insecure = true, .connect_timeout_us = OPEN_WITHIN};

    if (t->http[t->route])
        return true;
    if (t->route == BY_PROXY) {
        config.https_proxy = read_variable("https_proxy", "HTTPS_PROXY");
        config.no_proxy = read_variable("no_proxy", "NO_PROXY");
    }
    const enum gn_err err = gn_http_client_new(&t->http[t->route], &config);

    if (err == GN_E_INVALID && !t->failure_logged) {
        t->failure_logged = true;
        GN_LOG(t->config.log, GN_LOG_WARN, "reach.tunnel.failed",
               GN_F_STR("why", "invalid proxy variables: expected https_proxy=http://[USER:PASSWORD@]HOST:PORT, and "
                               "no_proxy of at most 1,023 bytes"));
    }
    return !err;
}

static void connect_to_server(struct gn_traversal_tunnel *t, struct attempt *a, const char *host)
{
    static const char *const protocols[] = {GN_TRAVERSAL_TUNNEL_PROTOCOL, NULL};

    a->tunnel = t;
    (void)snprintf(a->url, sizeof a->url, "wss://%s:%u/", host, PORT);
    if (gn_os_clock_boot() < t->refused_until && strcmp(a->url, t->refused_url) == 0)
        return;
    const struct gn_uv_ws_client_config config = {.url = a->url,
                                                  .timeout_us = OPEN_WITHIN,
                                                  .ws = {.terms = {.protocols = protocols},
                                                         .message_max = GN_TUNNEL_MESSAGE_MAX,
                                                         .out_max = QUEUE_MAX,
                                                         .heartbeat_us = HEARTBEAT},
                                                  .handler = &handler,
                                                  .on_open = on_open,
                                                  .on_fail = on_fail,
                                                  .app = a};
    const enum gn_err err =
        make_client(t) ? gn_uv_ws_client_open(&a->client, t->http[t->route], &config) : GN_E_NO_MEMORY;

    if (err) {
        a->client = NULL;
        GN_LOG(t->config.log, GN_LOG_DEBUG, "reach.tunnel.failed", GN_F_STR("url", a->url), GN_F_ERR("err", err));
    }
}

/* ---- Which host to ask ---- */

/* HOST of [ID@]HOST:PORT. */
static bool host_of(char out[GN_TRAVERSAL_TUNNEL_HOST_TEXT], const char *peer)
{
    const char *at = strchr(peer, '@'), *from = at ? at + 1 : peer, *colon = strrchr(from, ':');
    const size_t len = colon ? (size_t)(colon - from) : 0;

    if (len == 0 || len >= GN_TRAVERSAL_TUNNEL_HOST_TEXT)
        return false;
    memcpy(out, from, len);
    out[len] = '\0';
    return true;
}

/* The peers of the settings, then those that we remember from before. False: there are no more. */
static bool next_host(struct gn_traversal_tunnel *t, char out[GN_TRAVERSAL_TUNNEL_HOST_TEXT])
{
    struct gn_peer_info peers[GN_TRAVERSAL_TUNNEL_HOSTS_MAX];
    char text[GN_ADDR_TEXT_MAX];
    const size_t len = gn_overlay_peers(gn_host_overlay(t->config.host), peers, GN_TRAVERSAL_TUNNEL_HOSTS_MAX);

    while (t->next_host < t->peers_len)
        if (host_of(out, t->peers[t->next_host++]))
            return true;
    while (t->next_host - t->peers_len < len && t->next_host - t->peers_len < GN_TRAVERSAL_TUNNEL_HOSTS_MAX) {
        const struct gn_contact *c = &peers[t->next_host++ - t->peers_len].contact;
        gn_addr_print(text, &c->addr);
        if (!gn_addr_is_private(&c->addr) && host_of(out, text))
            return true;
    }
    return false;
}

/* One more each second, a few at once. */
static void try_tunnel_servers(struct gn_traversal_tunnel *t, gn_time_us now)
{
    char host[GN_TRAVERSAL_TUNNEL_HOST_TEXT];

    if (now < t->round_at)
        return;
    for (size_t i = 0; i < TRIES_AT_ONCE; i++) {
        if (t->attempts[i].client)
            continue;
        if (next_host(t, host)) {
            connect_to_server(t, &t->attempts[i], host);
        } else {
            t->next_host = 0;
            choose_next_route(t);
            t->round_at = gn_time_add(now, ROUND_INTERVAL);
            return;
        }
    }
}

/* ---- Is UDP blocked? ---- */

/* Chooses a different peer each time. Neighbours qualify only while none of them answers directly. */
static bool choose_probe_target(const struct gn_traversal_tunnel *t, struct gn_contact *out)
{
    struct gn_peer_info peers[GN_TRAVERSAL_TUNNEL_HOSTS_MAX];
    const size_t all = gn_overlay_peers(gn_host_overlay(t->config.host), peers, GN_TRAVERSAL_TUNNEL_HOSTS_MAX);
    const size_t len = all < GN_TRAVERSAL_TUNNEL_HOSTS_MAX ? all : GN_TRAVERSAL_TUNNEL_HOSTS_MAX;

    for (size_t i = 0; i < len; i++) {
        *out = peers[(t->cookie + i) % len].contact;
        if (!t->lan_heard || !is_neighbour(t, &out->addr))
            return true;
    }
    return false;
}

/* Sends a probe by plain UDP, also while a tunnel is open. */
static void probe_directly(struct gn_traversal_tunnel *t, gn_time_us now)
{
    struct gn_contact peer;

    t->udp_at = gn_time_add(now, t->probe_interval);
    t->probe_interval = gn_time_min(PROBE_LAST, 2 * t->probe_interval);
    if (!choose_probe_target(t, &peer))
        return;
    gn_uv_udp_flush(t->udp);
    t->bypass = true;
    gn_host_probe(t->config.host, ++t->cookie, &peer);
    gn_uv_udp_flush(t->udp);
    t->bypass = false;
}

bool gn_traversal_tunnel_answered(struct gn_traversal_tunnel *t, uint64_t cookie)
{
    if (cookie != t->cookie)
        return false;
    if (!gn_traversal_tunnel_url(t) || t->closed || is_blocked(t, gn_os_clock_boot()))
        return true;
    GN_LOG_PLAIN(t->config.log, GN_LOG_INFO, "reach.tunnel.over");
    if (t->ws)
        gn_uv_ws_close(t->ws, GN_WS_CODE_NORMAL, "UDP works again");
    else
        gn_traversal_turn_end(t->turn);
    return true;
}

void gn_traversal_tunnel_tick(struct gn_traversal_tunnel *t)
{
    const gn_time_us now = gn_os_clock_boot();

    t->now = now;
    if (gn_host_is_local(t->config.host))
        return;
    if (gn_traversal_tunnel_url(t)) {
        if (now >= t->udp_at)
            probe_directly(t, now);
    } else if (is_blocked(t, now)) {
        if (t->turn)
            gn_traversal_turn_begin(t->turn);
        try_tunnel_servers(t, now);
    } else if (t->internet.sent >= SENT_MIN && gn_time_sub(now, t->internet.since) > PROBE_FIRST && now >= t->udp_at) {
        t->probe_interval = PROBE_FIRST; /* the unanswered packets may have gone to peers that have left */
        probe_directly(t, now);
    }
}

/* ---- Life ---- */

const char *gn_traversal_tunnel_url(const struct gn_traversal_tunnel *t)
{
    if (t->ws)
        return t->url;
    return t->turn ? gn_traversal_turn_url(t->turn) : NULL;
}

static enum gn_err open_turn(struct gn_traversal_tunnel *t)
{
    const struct gn_traversal_turn_config config = {.loop = t->config.loop,
                                                    .alloc = t->config.alloc,
                                                    .log = t->config.log,
                                                    .pool = t->config.pool,
                                                    .host = t->udp,
                                                    .server = t->config.turn,
                                                    .user = t->config.turn_user,
                                                    .password = t->config.turn_password,
                                                    .changed = on_turn,
                                                    .owner = t};

    return t->config.turn ? gn_traversal_turn_new(&t->turn, &config) : GN_OK;
}

enum gn_err gn_traversal_tunnel_new(struct gn_traversal_tunnel **out, const struct gn_traversal_tunnel_config *config)
{
    struct gn_traversal_tunnel *t = gn_alloc_zeroed(config->alloc, 1, sizeof *t);

    *out = NULL;
    if (!t)
        return GN_E_NO_MEMORY;
    t->config = *config;
    while (t->peers_len < config->peers_len && t->peers_len < GN_TRAVERSAL_TUNNEL_HOSTS_MAX) {
        t->peers[t->peers_len] = config->peers[t->peers_len];
        t->peers_len++;
    }
    t->udp = gn_host_udp(config->host);
    restart_search(t);
    choose_next_route(t);
    t->refs = 1;
    enum gn_err err = gn_os_random_fill(&t->cookie, sizeof t->cookie);

    if (!err)
        err = open_turn(t);
    if (err) {
        gn_alloc_free(config->alloc, t);
        return err;
    }
    gn_uv_udp_set_observer(t->udp, on_direct_packet, t);
    *out = t;
    return GN_OK;
}

static void release_tunnel(void *data)
{
    struct gn_traversal_tunnel *t = data;

    if (--t->refs > 0)
        return;
    void (*closed)(void *) = t->closed;
    void *closed_data = t->closed_data;

    for (size_t i = 0; i < ROUTES; i++)
        gn_http_client_free(t->http[i]);
    gn_alloc_free(t->config.alloc, t);
    closed(closed_data);
}

void gn_traversal_tunnel_close(struct gn_traversal_tunnel *t, void (*closed)(void *data), void *data)
{
    t->closed = closed;
    t->closed_data = data;
    gn_uv_udp_set_observer(t->udp, NULL, NULL);
    if (t->turn) {
        t->refs++;
        gn_traversal_turn_close(t->turn, release_tunnel, t);
    }
    for (size_t i = 0; i < ROUTES; i++) {
        if (!t->http[i])
            continue;
        t->refs++;
        gn_http_client_close(t->http[i], release_tunnel, t);
    }
    release_tunnel(t);
}
