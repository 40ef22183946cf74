/* node/host/network_monitor.c - watches netlink messages, the clocks and the address that peers observe. */
#include "node/host/network_monitor.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "node/host/addrs.h"
#include "node/host/os_network_events.h"
#include "node/loop/loop.h"
#include "transport/nat/os_route.h"

/* Time without netlink messages to wait for before reacting, because one address change causes a burst of messages. */
#define SETTLE_MS 500U
#define SETTLE_MAX_MS 3000U /* A continuous stream of netlink messages delays the reaction by at most this long. */
#define TICK_S 5
#define SUSPEND_MIN GN_SECONDS(10)
#define CLOCK_JUMP_MIN_S 60

struct gn_network_monitor {
    struct gn_network_monitor_config config;
    int fd;
    uv_poll_t poll;
    struct gn_os_ticker tick;
    struct gn_group group;
    struct gn_alarm settle;
    uint64_t addrs;                                    /* The result of gn_addrs_digest after the last change. */
    struct gn_os_route routes[2];                      /* The current IPv4 and IPv6 routes to the internet. */
    struct gn_os_route former[GN_UV_UDP_STRANDED_MAX]; /* A ring of the routes that were most recently replaced. */
    size_t next_former;
    uint64_t unsettled_ms; /* The loop time at which the current burst of messages started. */
    bool overrun;          /* True if the kernel has dropped netlink messages. */
    struct gn_addr seen;   /* The address at which peers last saw this node. */
    gn_time_us suspended;  /* The total time spent in suspend, which is boot time minus monotonic time. */
    int64_t booted_ms;     /* See gn_os_clock_step_ms. */
};

static uint64_t digest_addrs(void)
{
    struct gn_addrs_entry list[GN_ADDRS_MAX];
    return gn_addrs_digest(list, gn_addrs_read(list));
}

/* Makes the UDP layer stop using outdated source addresses. When a VPN or a second uplink takes over, the previous
 * address often stays configured. Packets with that source address would leave through the new interface, and no
 * reply could return. */
static void update_stranded_sources(const struct gn_network_monitor *w)
{
    struct gn_addr stranded[GN_UV_UDP_STRANDED_MAX];
    size_t len = 0;
    for (size_t i = 0; i < GN_UV_UDP_STRANDED_MAX; i++) {
        const struct gn_addr *source = &w->former[i].source;
        if (source->family != GN_ADDR_NONE && !gn_addr_eq(source, &w->routes[source->family == GN_ADDR_V6].source) &&
            gn_os_route_interface_from(source) != w->former[i].interface)
            stranded[len++] = *source;
    }
    gn_uv_udp_set_stranded(gn_host_udp(w->config.host), stranded, len);
}

/* Reads the routes to the internet and returns true if one has changed. Routing rules can change a route even though
 * no address changes. */
static bool update_routes(struct gn_network_monitor *w)
{
    bool changed = false;
    for (size_t i = 0; i < 2; i++) {
        struct gn_os_route route;
        (void)gn_os_route_to_internet(&route, i == 0 ? GN_ADDR_V4 : GN_ADDR_V6);
        changed = changed || !gn_os_route_eq(&route, &w->routes[i]);
        if (w->routes[i].interface != 0 && w->routes[i].interface != route.interface)
            w->former[w->next_former++ % GN_UV_UDP_STRANDED_MAX] = w->routes[i];
        w->routes[i] = route;
    }
    return changed;
}

/* Checks whether a burst of netlink messages changed anything. For example, the kernel reports each IPv6 router
 * advertisement as a new address, although it only extends the lifetime of an existing address. */
static void on_settled(void *data)
{
    struct gn_network_monitor *w = data;
    uint64_t addrs = digest_addrs();
    const bool rerouted = update_routes(w);
    update_stranded_sources(w);
    if (addrs == w->addrs && !rerouted && !w->overrun) {
        w->config.on_change(w->config.owner, GN_NETWORK_CHANGE_INTERFACES);
        return;
    }
    w->addrs = addrs;
    w->overrun = false;
    GN_LOG(w->config.log, GN_LOG_INFO, "net.changed", GN_F_STR("by", "netlink"));
    w->config.on_change(w->config.owner, GN_NETWORK_CHANGE_PATHS);
}

static void on_netlink(uv_poll_t *poll, int status, int events)
{
    struct gn_network_monitor *w = poll->data;
    (void)events;
    if (status < 0) /* libuv stops the handle when the socket has an error. The next read clears the error. */
        (void)uv_poll_start(poll, UV_READABLE, on_netlink);
    const bool changed = gn_os_netlink_read(w->fd, &w->overrun);
    if (!gn_alarm_is_set(&w->settle))
        w->unsettled_ms = uv_now(poll->loop);
    if (changed && uv_now(poll->loop) - w->unsettled_ms < SETTLE_MAX_MS)
        gn_alarm_after(&w->settle, GN_MS(SETTLE_MS));
}

/* Returns true if peers now see this node at a different public IP address. A router does not announce that its
 * address has changed, so the responses of peers are the only sign. */
static bool observed_ip_changed(struct gn_network_monitor *w)
{
    struct gn_addr seen = gn_overlay_observed(gn_host_overlay(w->config.host));
    if (seen.family == GN_ADDR_NONE)
        return false;
    bool moved = w->seen.family == seen.family && !gn_addr_same_ip(&w->seen, &seen) && !gn_addr_is_private(&seen) &&
                 !gn_host_is_own_ip(w->config.host, &seen);
    w->seen = seen;
    return moved;
}

static void on_tick(void *data)
{
    struct gn_network_monitor *w = data;
    gn_time_us suspended = gn_time_sub(gn_os_clock_boot(), gn_os_clock_now());
    gn_time_us slept = gn_time_sub(suspended, w->suspended);
    w->suspended = suspended;
    const int64_t jump = gn_os_clock_step_ms(&w->booted_ms) / 1000;
    if (jump > CLOCK_JUMP_MIN_S || jump < -CLOCK_JUMP_MIN_S) {
        GN_LOG(w->config.log, GN_LOG_WARN, "clock.jumped", GN_F_I64("seconds", jump));
        gn_host_clock_changed(w->config.host);
    }
    bool moved = observed_ip_changed(w);
    if (slept < SUSPEND_MIN && !moved)
        return;
    if (slept < SUSPEND_MIN)
        GN_LOG(w->config.log, GN_LOG_INFO, "net.changed", GN_F_STR("by", "peers"), GN_F_ADDR("seen", &w->seen));
    else
        GN_LOG(w->config.log, GN_LOG_INFO, "net.changed", GN_F_STR("by", "resume"), GN_F_U64("slept_us", slept));
    w->config.on_change(w->config.owner, GN_NETWORK_CHANGE_PATHS);
}

static void free_monitor(void *data)
{
    struct gn_network_monitor *w = data;
    if (w->fd >= 0)
        (void)close(w->fd);
    (void)close(w->tick.fd);
    free(w);
}

enum gn_err gn_network_monitor_new(struct gn_network_monitor **out, const struct gn_network_monitor_config *config)
{
    struct gn_network_monitor *w = calloc(1, sizeof *w);
    *out = NULL;
    if (!w)
        return GN_E_NO_MEMORY;
    if (!gn_os_ticker_start(&w->tick, config->loop, TICK_S, on_tick)) {
        enum gn_err err = gn_err_from_errno(errno);
        free(w);
        return err;
    }
    *out = w;
    w->config = *config;
    w->addrs = digest_addrs();
    (void)update_routes(w);
    w->suspended = gn_time_sub(gn_os_clock_boot(), gn_os_clock_now());
    w->booted_ms = gn_os_clock_booted_ms();
    gn_group_init(&w->group, config->loop, NULL, free_monitor, w);
    gn_alarm_init(&w->settle, &w->group, on_settled, w);
    w->tick.poll.data = w;
    w->fd = gn_os_netlink_open();
    if (w->fd < 0) {
        /* Some containers forbid netlink sockets. The timer still detects a resume and a change of the observed
         * address. */
        GN_LOG(config->log, GN_LOG_WARN, "net.watch.unavailable", GN_F_STR("what", strerror(errno)));
        return GN_OK;
    }
    (void)uv_poll_init(config->loop, &w->poll, w->fd);
    w->poll.data = w;
    (void)uv_poll_start(&w->poll, UV_READABLE, on_netlink);
    return GN_OK;
}

void gn_network_monitor_close(struct gn_network_monitor *w)
{
    if (!w)
        return;
    gn_group_close_handle(&w->group, &w->tick.poll);
    if (w->fd >= 0)
        gn_group_close_handle(&w->group, &w->poll);
    gn_group_close(&w->group, NULL, NULL);
}
