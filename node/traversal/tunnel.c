/* node/traversal/tunnel.c - detects that UDP is blocked, opens a tunnel, and closes it when UDP works again. */
#include "node/traversal/tunnel.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/delay.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/loop/loop.h"
#include "node/traversal/tunnel_server.h"
#include "node/traversal/turn.h"
#include "transport/nat/relay/tunnel.h"
#include "transport/nat/relay/tunnel_proof.h"
#include "transport/udp/demux.h"
#include "transport/ws/uv_ws.h"
#include <ghostnet/websocket.h>

#define PORT 443U
#define TRIES_AT_ONCE 4U
#define SENT_MIN 3U /* Minimum number of unanswered packets before UDP is considered blocked. */
#define BLOCKED_AFTER_START \
    GN_SECONDS(2) /* If no packet has ever arrived, UDP is considered blocked after this long without a response. */
#define BLOCKED_AFTER_TRAFFIC \
    GN_SECONDS(12) /* If packets have arrived before, UDP is considered blocked after this long without a response. */
/* The first interval between direct UDP probes. It doubles up to PROBE_LAST while a tunnel is open. */
#define PROBE_FIRST GN_SECONDS(3)
#define PROBE_LAST GN_SECONDS(60)
#define OPEN_WITHIN GN_SECONDS(5)
#define ROUND_INTERVAL GN_SECONDS(10)
#define REFUSED_FOR GN_SECONDS(60) /* How long to skip a tunnel server that has refused this node. */
#define SILENT_FOR GN_MINUTES(2)   /* How long to skip a tunnel server that has forwarded nothing. */
#define SILENT_MAX 8U              /* The number of tunnel servers that are remembered as forwarding nothing. */
#define HEARTBEAT GN_SECONDS(6)    /* The WebSocket ping interval. A broken connection is closed after two intervals. */
#define QUEUE_MAX ((size_t)256 * 1024)

struct attempt {
    struct gn_traversal_tunnel *tunnel;
    struct gn_uv_ws_client *client; /* The pending WebSocket connection, or NULL if this entry is unused. */
    char url[GN_TRAVERSAL_TUNNEL_HOST_TEXT + 16];
};

/* Tracks when a packet last arrived from a class of peers, and how many packets were sent to that class since then. */
struct silence {
    gn_time_us since;
    unsigned sent;
    bool ever_heard;
};

/* A tunnel server that has forwarded nothing. It cannot replace an open tunnel before `until`. */
struct silent_server {
    char url[GN_TRAVERSAL_TUNNEL_HOST_TEXT + 16];
    gn_time_us until;
};

enum route { DIRECT, BY_PROXY, ROUTES };

struct gn_traversal_tunnel {
    struct gn_traversal_tunnel_config config;
    const char *peers[GN_TRAVERSAL_TUNNEL_HOSTS_MAX];
    size_t peers_len;
    struct gn_uv_udp *udp;
    /* One HTTP client for direct connections and one for connections through the proxy. Each is created when it is
     * first needed. */
    struct gn_http_client *http[ROUTES];
    enum route route;    /* Whether the current round of attempts connects directly or through the proxy. */
    bool failure_logged; /* True if a failure has been logged since the last tunnel was opened. */
    char failure[160];   /* The latest failure since the last tunnel was opened, or an empty string. */
    char refused_url[GN_TRAVERSAL_TUNNEL_HOST_TEXT + 16];
    gn_time_us refused_until;
    struct attempt attempts[TRIES_AT_ONCE];
    struct gn_uv_ws *ws;            /* The open WebSocket tunnel, or NULL. */
    bool has_sent_proof;            /* True if this node has responded to a challenge on `ws`. */
    struct gn_traversal_turn *turn; /* The TURN client, or NULL if no TURN server is configured. */
    struct gn_group group;          /* Each TURN or HTTP client that is closing holds the group. */
    char url[GN_TRAVERSAL_TUNNEL_HOST_TEXT + 16];
    struct silence anyone, internet;
    struct silence tunnelled; /* The packets on `ws`. Its time starts when SENT_MIN packets are unanswered. */
    struct silent_server silent[SILENT_MAX];
    size_t next_silent;
    /* The IPv4 and IPv6 subnets that this machine is in. Each is set when a packet arrives from that subnet. */
    uint64_t lan_groups[2];
    bool lan_heard;
    gn_time_us now; /* The time of the latest tick, which is precise enough to timestamp received packets. */
    unsigned direct_probes;
    size_t next_host; /* The index of the next server to try in the current round. */
    /* When the next round of attempts starts, and when the next direct UDP probe is due. */
    gn_time_us round_at, udp_at;
    uint64_t cookie; /* The cookie of the latest direct UDP probe. */
    bool bypass;     /* True while a direct probe is being sent, so that it bypasses the tunnel. */
};

/* ---- Datagrams ---- */

/* Returns true if `peer` is on the local network, where a firewall that blocks UDP does not affect it. */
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

/* Handles a packet for a private address. Until a LAN neighbour has responded directly, the packet is also sent
 * through the TURN server, which may be able to reach that address. Returns false if the packet should be sent
 * directly as well, which is always the case for DHT packets. */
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
        return true; /* The packet is too large for the tunnel, so drop it, as a path with a small MTU would. */
    const size_t header = gn_tunnel_header(message, &packet->remote);

    if (++t->tunnelled.sent == SENT_MIN)
        t->tunnelled.since = t->now;
    memcpy(message + header, packet->data, packet->len);
    if (gn_uv_ws_send(t->ws, false, gn_slice_of(message, header + packet->len), true, true))
        return true; /* The queue is full, so the packet is dropped as on a congested link. */
    return true;
}

/* The server is not authenticated and could forward the challenges of other tunnels, so it gets only one response. */
static void respond_to_challenge(struct gn_traversal_tunnel *t, struct gn_slice message)
{
    uint8_t proof[GN_TUNNEL_PROOF_BYTES];

    if (!t->has_sent_proof && gn_tunnel_proof_respond(proof, t->config.net_id, message))
        t->has_sent_proof = gn_uv_ws_send(t->ws, false, gn_slice_of(proof, sizeof proof), true, true) == GN_OK;
}

static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *message)
{
    struct gn_traversal_tunnel *t = gn_uv_ws_app(ws);
    struct gn_udp_packet packet = {.ecn = 0};
    struct gn_slice datagram;

    if (gn_group_is_closing(&t->group) || message->text)
        return;
    if (ws == t->ws)
        respond_to_challenge(t, message->data);
    /* The server is not authenticated, and a private source address would give it the trust of a LAN neighbour. */
    if (gn_tunnel_read(&packet.remote, &datagram, message->data) || gn_addr_is_private(&packet.remote) ||
        gn_uv_udp_bound(t->udp, &packet.local, packet.remote.family))
        return;
    if (ws == t->ws)
        t->tunnelled.sent = 0;
    packet.data = datagram.data;
    packet.len = datagram.len;
    gn_uv_udp_deliver(t->udp, &packet);
}

/* ---- The WebSocket connection ---- */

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

/* Returns true if the open WebSocket tunnel forwards nothing, as at a server that has used up its traffic limit. */
static bool is_tunnel_silent(const struct gn_traversal_tunnel *t, gn_time_us now)
{
    return t->ws && is_unanswered(&t->tunnelled, now);
}

static void restart_probes(struct gn_traversal_tunnel *t)
{
    t->direct_probes = 0;
    t->udp_at = gn_time_add(gn_os_clock_boot(), PROBE_FIRST);
}

static void on_turn(void *owner)
{
    struct gn_traversal_tunnel *t = owner;

    if (gn_group_is_closing(&t->group))
        return;
    if (!gn_traversal_turn_url(t->turn)) {
        restart_search(t);
    } else if (t->ws) {
        gn_traversal_turn_end(t->turn); /* A WebSocket tunnel opened first, so the TURN allocation is not needed. */
        return;
    }
    restart_probes(t);
    t->config.changed(t->config.owner);
}

static void note_tunnel_failure(struct gn_traversal_tunnel *t, const char *url, const char *why)
{
    (void)snprintf(t->failure, sizeof t->failure, "%.60s: %.96s", url, why);
}

static void on_ws_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct gn_traversal_tunnel *t = gn_uv_ws_app(ws);

    (void)reason;
    if (ws != t->ws)
        return;
    t->ws = NULL;
    if (gn_group_is_closing(&t->group))
        return;
    GN_LOG(t->config.log, GN_LOG_INFO, "reach.tunnel.lost", GN_F_STR("url", t->url), GN_F_U64("code", code));
    if (code == GN_WS_CODE_POLICY) { /* The tunnel server belongs to a different ghostnet network. */
        note_tunnel_failure(t, t->url, "the server does not accept this node's network name or key");
        memcpy(t->refused_url, t->url, sizeof t->url);
        t->refused_until = gn_time_add(gn_os_clock_boot(), REFUSED_FOR);
    }
    restart_search(t);
    t->config.changed(t->config.owner);
}

static const struct gn_uv_ws_handler handler = {.on_message = on_message, .on_close = on_ws_close};

static void leave_silent_server(struct gn_traversal_tunnel *t)
{
    struct silent_server *server = &t->silent[t->next_silent++ % SILENT_MAX];
    struct gn_uv_ws *ws = t->ws;

    memcpy(server->url, t->url, sizeof t->url);
    server->until = gn_time_add(gn_os_clock_boot(), SILENT_FOR);
    t->ws = NULL;
    GN_LOG(t->config.log, GN_LOG_INFO, "reach.tunnel.lost", GN_F_STR("url", t->url),
           GN_F_STR("why", "the server forwards nothing"));
    gn_uv_ws_close(ws, GN_WS_CODE_NORMAL, "the tunnel forwards nothing");
}

static void on_open(struct gn_uv_ws *ws)
{
    struct attempt *a = gn_uv_ws_app(ws);
    struct gn_traversal_tunnel *t = a->tunnel;

    a->client = NULL;
    gn_uv_ws_handle(ws, &handler, t);
    const gn_time_us now = gn_os_clock_boot();
    const bool is_needed = gn_traversal_tunnel_url(t) ? is_tunnel_silent(t, now) : is_blocked(t, now);

    if (!is_needed || gn_group_is_closing(&t->group)) {
        gn_uv_ws_close(ws, GN_WS_CODE_NORMAL, "the tunnel is no longer needed");
        return;
    }
    if (t->ws)
        leave_silent_server(t);
    t->ws = ws;
    t->tunnelled = (struct silence){.ever_heard = true};
    t->has_sent_proof = false;
    t->failure_logged = false;
    t->failure[0] = '\0';
    memcpy(t->url, a->url, sizeof t->url);
    GN_LOG(t->config.log, GN_LOG_INFO, "reach.tunnel", GN_F_STR("url", t->url),
           GN_F_STR("why", "no peer on the Internet responds over UDP"));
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
    note_tunnel_failure(a->tunnel, a->url, why);
}

/* Returns the value of the environment variable `name`, or of `alternative` if `name` is unset or empty. Returns
 * NULL if neither has a value. */
static const char *read_variable(const char *name, const char *alternative)
{
    const char *value = getenv(name);

    if (!value || !*value)
        value = getenv(alternative);
    return value && *value ? value : NULL;
}

/* Chooses the route for the next round. If a proxy is configured, rounds alternate between proxied and direct
 * connections, because a laptop keeps its proxy variable when it leaves the office. */
static void choose_next_route(struct gn_traversal_tunnel *t)
{
    t->route = t->route == DIRECT && read_variable("https_proxy", "HTTPS_PROXY") ? BY_PROXY : DIRECT;
}

/* Creates the HTTP client for the current route if necessary. The server's certificate is not verified, because the
 * tunnelled packets are encrypted and authenticated end to end. */
static bool make_client(struct gn_traversal_tunnel *t)
{
    struct gn_http_client_config config = {
        .alloc = t->config.alloc, .loop = t->config.loop, .insecure = true, .connect_timeout_us = OPEN_WITHIN};

    if (t->http[t->route])
        return true;
    config.failures_max =
        UINT32_MAX; /* The rounds pace the attempts, so a circuit breaker would only delay recovery. */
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

static bool should_skip_server(const struct gn_traversal_tunnel *t, const char *url)
{
    const gn_time_us now = gn_os_clock_boot();

    for (size_t i = 0; t->ws && i < SILENT_MAX; i++)
        if (now < t->silent[i].until && strcmp(url, t->silent[i].url) == 0)
            return true;
    return (t->ws && strcmp(url, t->url) == 0) || (now < t->refused_until && strcmp(url, t->refused_url) == 0);
}

static void connect_to_server(struct gn_traversal_tunnel *t, struct attempt *a, const char *host)
{
    static const char *const protocols[] = {GN_TRAVERSAL_TUNNEL_PROTOCOL, NULL};

    a->tunnel = t;
    (void)snprintf(a->url, sizeof a->url, "wss://%s:%u/", host, PORT);
    if (should_skip_server(t, a->url))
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

/* ---- Choosing a tunnel server ---- */

/* Copies HOST from "[ID@]HOST:PORT" to `out`. Returns false if the host is missing or too long. */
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

/* Stores the next server to try in `out`. The bootstrap nodes are tried first, then the public peers in the routing
 * table. Returns false at the end of the round. */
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

/* Starts connections to further tunnel servers, so that up to TRIES_AT_ONCE attempts are pending. */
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

/* ---- Detecting whether UDP is blocked ---- */

/* Chooses a peer for a probe, rotating through the routing table with `turn`. LAN neighbours are skipped once one of
 * them has responded directly. */
static bool choose_probe_target(const struct gn_traversal_tunnel *t, struct gn_contact *out, uint64_t turn)
{
    struct gn_peer_info peers[GN_TRAVERSAL_TUNNEL_HOSTS_MAX];
    const size_t all = gn_overlay_peers(gn_host_overlay(t->config.host), peers, GN_TRAVERSAL_TUNNEL_HOSTS_MAX);
    const size_t len = all < GN_TRAVERSAL_TUNNEL_HOSTS_MAX ? all : GN_TRAVERSAL_TUNNEL_HOSTS_MAX;

    for (size_t i = 0; i < len; i++) {
        *out = peers[(turn + i) % len].contact;
        if (!t->lan_heard || !is_neighbour(t, &out->addr))
            return true;
    }
    return false;
}

/* Sends a probe directly over UDP, even while a tunnel is open. */
static void probe_directly(struct gn_traversal_tunnel *t, gn_time_us now)
{
    struct gn_contact peer;

    t->udp_at = gn_time_add(now, gn_delay_doubled(PROBE_FIRST, t->direct_probes++, PROBE_LAST));
    if (!choose_probe_target(t, &peer, t->cookie))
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
    if (!gn_traversal_tunnel_url(t) || gn_group_is_closing(&t->group) || is_blocked(t, gn_os_clock_boot()))
        return true;
    GN_LOG_PLAIN(t->config.log, GN_LOG_INFO, "reach.tunnel.over");
    if (t->ws)
        gn_uv_ws_close(t->ws, GN_WS_CODE_NORMAL, "UDP works again");
    else
        gn_traversal_turn_end(t->turn);
    return true;
}

/* A silent tunnel stays open until another one has opened, because its server may be the only one. It is probed first,
 * because the unanswered packets may have gone to peers that have left. */
static void check_tunnel(struct gn_traversal_tunnel *t, gn_time_us now)
{
    struct gn_contact peer;

    if (is_tunnel_silent(t, now))
        try_tunnel_servers(t, now);
    else if (t->ws && t->tunnelled.sent >= SENT_MIN &&
             gn_time_sub(now, t->tunnelled.since) > BLOCKED_AFTER_TRAFFIC / 2U &&
             choose_probe_target(t, &peer, now / GN_SECONDS(1)))
        gn_host_probe(t->config.host, ~t->cookie, &peer); /* The response must not count as a direct one. */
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
        check_tunnel(t, now);
    } else if (is_blocked(t, now)) {
        if (t->turn)
            gn_traversal_turn_begin(t->turn);
        try_tunnel_servers(t, now);
    } else if (t->internet.sent >= SENT_MIN && gn_time_sub(now, t->internet.since) > PROBE_FIRST && now >= t->udp_at) {
        /* Send a probe before deciding that UDP is blocked, because the unanswered packets may have gone to peers
         * that have left. */
        t->direct_probes = 0;
        probe_directly(t, now);
    }
}

/* ---- Startup and shutdown ---- */

const char *gn_traversal_tunnel_url(const struct gn_traversal_tunnel *t)
{
    if (t->ws)
        return t->url;
    return t->turn ? gn_traversal_turn_url(t->turn) : NULL;
}

const char *gn_traversal_tunnel_failure(const struct gn_traversal_tunnel *t)
{
    return t->failure[0] && !gn_traversal_tunnel_url(t) && is_blocked(t, gn_os_clock_boot()) ? t->failure : NULL;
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

static void free_tunnel(void *data)
{
    struct gn_traversal_tunnel *t = data;

    for (size_t i = 0; i < ROUTES; i++)
        gn_http_client_free(t->http[i]);
    gn_alloc_free(t->config.alloc, t);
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
    enum gn_err err = gn_os_random_fill(&t->cookie, sizeof t->cookie);

    if (!err)
        err = open_turn(t);
    if (err) {
        gn_alloc_free(config->alloc, t);
        return err;
    }
    gn_group_init(&t->group, config->loop, NULL, free_tunnel, t);
    gn_uv_udp_set_observer(t->udp, on_direct_packet, t);
    *out = t;
    return GN_OK;
}

void gn_traversal_tunnel_close(struct gn_traversal_tunnel *t, void (*closed)(void *data), void *data)
{
    gn_group_hold(&t->group);
    gn_group_close(&t->group, closed, data);
    gn_uv_udp_set_observer(t->udp, NULL, NULL);
    if (t->turn) {
        gn_group_hold(&t->group);
        gn_traversal_turn_close(t->turn, gn_group_release, &t->group);
    }
    for (size_t i = 0; i < ROUTES; i++) {
        if (!t->http[i])
            continue;
        gn_group_hold(&t->group);
        gn_http_client_close(t->http[i], gn_group_release, &t->group);
    }
    gn_group_release(&t->group);
}
