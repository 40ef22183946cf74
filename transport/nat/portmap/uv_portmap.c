#include "transport/nat/portmap/uv_portmap.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "transport/nat/os_route.h"
#include "transport/nat/portmap/uv_portmap_natpmp.h"
#include "transport/nat/portmap/uv_portmap_upnp.h"

#define GATEWAY_PORT 5351U /* The server port of PCP and NAT-PMP. */
/* Maximum time to wait for the router to delete the mapping when this object is closed. */
#define CLOSE_TIMEOUT GN_SECONDS(3)

struct gn_uv_portmap {
    struct gn_uv_portmap_config config;
    struct gn_portmap map;
    struct gn_addr gateway;
    uv_timer_t timer;
    uv_udp_t pcp; /* The PCP socket, which is connected to the gateway. */
    uint8_t datagram[GN_PCP_MAX];
    struct gn_uv_natpmp *natpmp; /* The pending NAT-PMP request, or NULL. */
    struct gn_uv_upnp *upnp;
    bool closing;
    gn_time_us close_at;
    unsigned open; /* Number of libuv handles that are still open. */
    void (*closed)(void *data);
    void *closed_data;
};

static void step_portmap(struct gn_uv_portmap *u);

static gn_time_us now_of(const struct gn_uv_portmap *u)
{
    return GN_MS(uv_now(u->config.loop)) + 1; /* Add 1, because a time of 0 means "never". */
}

/* ---- Closing ---- */

static void on_closed(uv_handle_t *handle)
{
    struct gn_uv_portmap *u = handle->data;
    if (--u->open > 0)
        return;
    if (u->closed)
        u->closed(u->closed_data);
    free(u);
}

static void close_portmap_handles(struct gn_uv_portmap *u)
{
    if (u->natpmp)
        gn_uv_natpmp_cancel(u->natpmp);
    gn_uv_upnp_close(u->upnp);
    uv_close((uv_handle_t *)&u->pcp, on_closed);
    uv_close((uv_handle_t *)&u->timer, on_closed);
}

/* ---- Requests ---- */

static void on_answered(void *owner, const struct gn_portmap_answer *answer)
{
    struct gn_uv_portmap *u = owner;
    u->natpmp = NULL;
    gn_portmap_answered(&u->map, answer, now_of(u));
    step_portmap(u);
}

static void send_mapping_request(struct gn_uv_portmap *u, const struct gn_portmap_event *ev)
{
    static const struct gn_portmap_answer no_answer = {.err = GN_E_UNREACHABLE};
    const struct gn_portmap_question question = {
        .client = u->map.map.client, .gateway = u->gateway, .port = ev->port, .lifetime_s = ev->lifetime_s};
    if (ev->way == GN_PORTMAP_UPNP)
        gn_uv_upnp_request(u->upnp, &question);
    else if (gn_uv_natpmp_request(&u->natpmp, u->config.loop, &question, on_answered, u))
        gn_portmap_answered(&u->map, &no_answer, now_of(u));
}

static void send_pcp(struct gn_uv_portmap *u, struct gn_portmap_event *ev)
{
    uv_buf_t buffer = uv_buf_init((char *)ev->packet, (unsigned)ev->len);
    if (uv_udp_try_send(&u->pcp, &buffer, 1, NULL) == UV_ECONNREFUSED)
        gn_portmap_unreachable(&u->map, now_of(u));
}

/* Reports a change to the owner. Returns false if the callback closed this object. */
static bool notify_portmap_owner(struct gn_uv_portmap *u, const struct gn_portmap_news *news)
{
    u->config.told(u->config.owner, news);
    return !u->closing;
}

static void on_timer(uv_timer_t *timer)
{
    step_portmap(timer->data);
}

/* Schedules step_portmap for the time `at`, or for the next loop iteration if that time has passed. */
static void schedule_portmap_step(struct gn_uv_portmap *u, gn_time_us at)
{
    gn_time_us now = now_of(u);
    if (u->closing)
        at = gn_time_min(at, u->close_at);
    if (at == GN_TIME_NEVER)
        (void)uv_timer_stop(&u->timer);
    else
        (void)uv_timer_start(&u->timer, on_timer, gn_time_sub(at, now) / GN_MS(1) + (at > now), 0);
}

static void step_portmap(struct gn_uv_portmap *u)
{
    struct gn_portmap_event ev;
    for (gn_portmap_step(&u->map, &ev, now_of(u)); ev.type != GN_PORTMAP_NOTHING;
         gn_portmap_step(&u->map, &ev, now_of(u))) {
        if (ev.type == GN_PORTMAP_SEND)
            send_pcp(u, &ev);
        else if (ev.type == GN_PORTMAP_ASK)
            send_mapping_request(u, &ev);
        else if (ev.type == GN_PORTMAP_GONE)
            break;
        else if (!notify_portmap_owner(u, &ev.news))
            return;
    }
    if (u->closing && (ev.type == GN_PORTMAP_GONE || now_of(u) >= u->close_at))
        close_portmap_handles(u);
    else
        schedule_portmap_step(u, gn_portmap_deadline(&u->map));
}

/* ---- The PCP socket ---- */

static void on_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    struct gn_uv_portmap *u = handle->data;
    (void)suggested;
    *buffer = uv_buf_init((char *)u->datagram, sizeof u->datagram);
}

static void on_datagram(uv_udp_t *handle, ssize_t got, const uv_buf_t *buffer, const struct sockaddr *from,
                        unsigned flags)
{
    struct gn_uv_portmap *u = handle->data;
    (void)buffer;
    (void)flags;
    if (got == 0 && !from)
        return;
    if (got < 0)
        gn_portmap_unreachable(&u->map, now_of(u));
    else
        gn_portmap_receive(&u->map, u->datagram, (size_t)got, now_of(u));
    step_portmap(u);
}

static bool connect_pcp_socket(struct gn_uv_portmap *u, const struct gn_addr *gateway)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(gateway->port)};
    memcpy(&to.sin_addr, gateway->ip, 4);
    (void)uv_udp_connect(&u->pcp, NULL); /* Disconnect from the previous gateway. */
    if (uv_udp_connect(&u->pcp, (const struct sockaddr *)&to) != 0)
        return false;
    int rc = uv_udp_recv_start(&u->pcp, on_buffer, on_datagram);
    return rc == 0 || rc == UV_EALREADY;
}

/* ---- Public interface ---- */

/* Finds the gateway and this node's address on its LAN. Returns false if no mapping is needed. */
static bool find_router(const struct gn_addr *listen, struct gn_addr *gateway, struct gn_addr *client)
{
    static const uint8_t any[4] = {0};
    struct gn_os_route route;
    if (listen->family != GN_ADDR_V4 || gn_addr_is_loopback(listen) || !gn_os_route_to_internet(&route, GN_ADDR_V4) ||
        route.gateway.family != GN_ADDR_V4)
        return false;
    *gateway = route.gateway;
    gateway->port = GATEWAY_PORT;
    *client = route.source;
    client->port = listen->port;
    if (memcmp(listen->ip, any, sizeof any) != 0 && !gn_addr_same_ip(listen, client))
        return false; /* The node does not listen on the interface that the default route uses. */
    return gn_addr_is_private(client) && !gn_addr_is_loopback(client);
}

bool gn_uv_portmap_is_bypassed(const struct gn_uv_portmap *u)
{
    struct gn_addr gateway, client;
    struct gn_os_route route;
    if (u->gateway.family == GN_ADDR_NONE ||
        (find_router(&u->config.listen, &gateway, &client) && gn_addr_eq(&gateway, &u->gateway)))
        return false;
    return gn_os_route_to(&route, &u->gateway) && route.gateway.family == GN_ADDR_NONE &&
           gn_addr_same_ip(&route.source, &u->map.map.client);
}

void gn_uv_portmap_again(struct gn_uv_portmap *u)
{
    struct gn_addr gateway, client;
    GN_CHECK(!u->closing);
    bool found = find_router(&u->config.listen, &gateway, &client);
    if (found && !(gn_addr_eq(&gateway, &u->gateway) && gn_addr_eq(&client, &u->map.map.client))) {
        const struct gn_portmap_question question = {
            .client = client, .gateway = gateway, .lifetime_s = GN_PORTMAP_LIFETIME_S};
        /* The local address is the same but the router has changed, so forget the old router's mapping. */
        if (gn_addr_eq(&client, &u->map.map.client))
            gn_portmap_again(&u->map, NULL, now_of(u));
        /* Connect the socket again, because its source address is chosen when it connects. */
        found = connect_pcp_socket(u, &gateway);
        gn_uv_upnp_prepare(u->upnp, &question);
    }
    u->gateway = found ? gateway : (struct gn_addr){.family = GN_ADDR_NONE};
    gn_portmap_again(&u->map, found ? &client : NULL, now_of(u));
    schedule_portmap_step(u, 0);
}

enum gn_err gn_uv_portmap_new(struct gn_uv_portmap **out, const struct gn_uv_portmap_config *config)
{
    struct gn_uv_portmap *u = calloc(1, sizeof *u);
    enum gn_err err = GN_E_NO_MEMORY;
    if (!u)
        return err;
    u->config = *config;
    u->config.rng = NULL;
    gn_portmap_init(&u->map, config->rng);
    err = gn_uv_upnp_new(&u->upnp, config->loop, on_answered, u);
    if (err) {
        free(u);
        return err;
    }
    (void)uv_timer_init(config->loop, &u->timer);
    (void)uv_udp_init(config->loop, &u->pcp);
    u->timer.data = u->pcp.data = u;
    u->open = 2;
    gn_uv_portmap_again(u);
    *out = u;
    return GN_OK;
}

void gn_uv_portmap_close(struct gn_uv_portmap *u, void (*closed)(void *data), void *data)
{
    GN_CHECK(!u->closing);
    u->closing = true;
    u->closed = closed;
    u->closed_data = data;
    u->close_at = gn_time_add(now_of(u), CLOSE_TIMEOUT);
    gn_portmap_remove(&u->map, now_of(u));
    schedule_portmap_step(u, 0);
}
