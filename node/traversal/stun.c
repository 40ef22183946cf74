/* node/traversal/stun.c - queries the STUN servers periodically, and compares their responses to determine the NAT
 * type. */
#include "node/traversal/stun.h"

#include <string.h>

#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/loop/loop.h"
#include "node/traversal/resolve.h"
#include "transport/nat/stun/stun_client.h"

#define ROUND_INTERVAL GN_MINUTES(10)
#define SECOND_ANSWER_WITHIN GN_SECONDS(5)
#define SETTLE_TIME GN_MS(200) /* The delay after a network change, because the network may not be ready yet. */

struct server {
    struct gn_traversal_stun *stun;
    const char *name;           /* The server's address as configured, in the form HOST:PORT. */
    struct gn_resolve *resolve; /* The DNS lookup that is in progress, or NULL. */
};

struct gn_traversal_stun {
    struct gn_traversal_stun_config config;
    struct server servers[GN_TRAVERSAL_STUN_SERVERS_MAX];
    struct gn_rng rng;
    struct gn_stun_client client;
    struct gn_addr first_server,
        /* The first server that responded in this round, and the address that it reported. The server's family is
         * GN_ADDR_NONE until a response has arrived. */
        seen;
    gn_time_us round_at; /* When the next round of requests starts. */
    gn_time_us warn_at;  /* When to warn that only one server has responded, or 0 if no warning is pending. */
    bool warned;
    struct gn_group group;
    struct gn_alarm timer;
};

static void arm_stun_timer(struct gn_traversal_stun *s)
{
    const gn_time_us due = gn_time_min(gn_time_min(s->round_at, s->warn_at ? s->warn_at : GN_TIME_NEVER),
                                       gn_stun_client_deadline(&s->client));

    gn_alarm_at(&s->timer, due);
}

static void query_stun_server(struct gn_traversal_stun *s, const struct gn_addr *addr)
{
    /* If too many requests are already pending, skip this one, because the pending responses will be enough. */
    if (!gn_stun_client_request(&s->client, addr, 0))
        arm_stun_timer(s);
}

static void log_stun_failure(const struct gn_traversal_stun *s, const char *name, const struct gn_addr *addr,
                             enum gn_err err)
{
    char text[GN_ADDR_TEXT_MAX];

    gn_addr_print(text, addr);
    GN_LOG(s->config.log, GN_LOG_WARN, "nat.stun.failed", GN_F_STR("server", name ? name : text), GN_F_ERR("err", err),
           GN_F_STR("hint", "check the setting 'stun' in section [nat]"));
}

/* ---- Requests ---- */

/* Queries the server's addresses. NAT types matter only for IPv4, so IPv6 addresses are queried only if the name has
 * no IPv4 address. */
static void on_resolved(void *owner, enum gn_err err, const struct gn_addr *addrs, size_t len)
{
    struct server *server = owner;
    uint8_t family = GN_ADDR_V6;

    server->resolve = NULL;
    if (err)
        log_stun_failure(server->stun, server->name, &(struct gn_addr){.family = GN_ADDR_NONE}, err);
    for (size_t i = 0; i < len; i++)
        if (addrs[i].family == GN_ADDR_V4)
            family = GN_ADDR_V4;
    for (size_t i = 0; i < len; i++)
        if (addrs[i].family == family)
            query_stun_server(server->stun, &addrs[i]);
}

static void begin_round(struct gn_traversal_stun *s, gn_time_us now)
{
    s->first_server.family = GN_ADDR_NONE;
    s->round_at = gn_time_add(now, ROUND_INTERVAL);
    for (size_t i = 0; i < s->config.servers_len; i++) {
        struct server *server = &s->servers[i];
        const enum gn_err err = server->resolve ? GN_OK
                                                : gn_resolve_begin(&server->resolve, s->config.loop, s->config.alloc,
                                                                   server->name, on_resolved, server);
        if (err)
            log_stun_failure(s, server->name, &s->first_server, err);
    }
}

static void warn_of_single_server(struct gn_traversal_stun *s)
{
    s->warn_at = 0;
    if (s->warned || gn_host_nat_type(s->config.host)->mapping != GN_NAT_UNKNOWN)
        return;
    s->warned = true;
    GN_LOG(s->config.log, GN_LOG_WARN, "nat.stun.failed", GN_F_STR("why", "only one server address has answered"),
           GN_F_STR("hint", "to learn the NAT type, add a second STUN server with a different IP address"));
}

static void on_timer(void *data)
{
    struct gn_traversal_stun *s = data;
    const gn_time_us now = gn_os_clock_now();
    struct gn_stun_event ev;

    if (s->warn_at && now >= s->warn_at)
        warn_of_single_server(s);
    if (now >= s->round_at)
        begin_round(s, now);
    for (gn_stun_client_step(&s->client, &ev, now); ev.type != GN_STUN_NOTHING;
         gn_stun_client_step(&s->client, &ev, now)) {
        if (ev.type == GN_STUN_SEND_TO)
            (void)gn_uv_udp_send_one(gn_host_udp(s->config.host), &ev.server, NULL, ev.packet, ev.len);
        else
            log_stun_failure(s, NULL, &ev.server, GN_E_TIMEOUT);
    }
    arm_stun_timer(s);
}

/* ---- Responses ---- */

/* Reports the NAT type to the host. If two servers see the same address and port, the mapping is
 * endpoint-independent. */
static void compare_mappings(const struct gn_traversal_stun *s, const struct gn_addr *seen)
{
    gn_host_set_nat_mapping(s->config.host, gn_addr_eq(seen, &s->seen) ? GN_NAT_INDEPENDENT : GN_NAT_DEPENDENT, seen);
}

static void on_answer(void *owner, const struct gn_udp_packet *packet)
{
    struct gn_traversal_stun *s = owner;
    struct gn_stun_event ev;

    gn_stun_client_receive(&s->client, &ev, packet->data, packet->len, &packet->remote);
    if (ev.type != GN_STUN_ANSWER)
        return;
    if (ev.error) {
        log_stun_failure(s, NULL, &ev.server, GN_E_REFUSED);
    } else if (s->first_server.family == GN_ADDR_NONE) {
        s->first_server = ev.server;
        s->seen = ev.mapped;
        s->warn_at = gn_time_add(gn_os_clock_now(), SECOND_ANSWER_WITHIN);
        arm_stun_timer(s);
        if (ev.mapped.family == GN_ADDR_V4 && gn_host_is_own_ip(s->config.host, &ev.mapped))
            /* The server sees a local address, so one response proves that there is no NAT. */
            compare_mappings(s, &ev.mapped);
        if (ev.other.family != GN_ADDR_NONE && !gn_addr_same_ip(&ev.other, &ev.server))
            query_stun_server(s, &ev.other);
    } else if (!gn_addr_same_ip(&s->first_server, &ev.server) && s->seen.family == ev.mapped.family) {
        compare_mappings(s, &ev.mapped);
    }
}

/* ---- Startup and shutdown ---- */

static void free_stun(void *data)
{
    struct gn_traversal_stun *s = data;

    gn_rng_wipe(&s->rng);
    gn_alloc_free(s->config.alloc, s);
}

enum gn_err gn_traversal_stun_new(struct gn_traversal_stun **out, const struct gn_traversal_stun_config *config)
{
    *out = NULL;
    if (config->servers_len > GN_TRAVERSAL_STUN_SERVERS_MAX)
        return GN_E_LIMIT;
    for (size_t i = 0; i < config->servers_len; i++)
        if (!gn_resolve_is_host_port(config->servers[i]))
            return GN_E_INVALID;
    struct gn_traversal_stun *s = gn_alloc_zeroed(config->alloc, 1, sizeof *s);
    const enum gn_err err = s ? gn_os_random_seed(&s->rng) : GN_E_NO_MEMORY;

    if (err) {
        gn_alloc_free(config->alloc, s);
        return err;
    }
    s->config = *config;
    s->config.servers = NULL; /* The caller's array is valid only during this call. */
    for (size_t i = 0; i < config->servers_len; i++)
        s->servers[i] = (struct server){.stun = s, .name = config->servers[i]};
    gn_stun_client_init(&s->client, &s->rng);
    gn_group_init(&s->group, config->loop, NULL, free_stun, s);
    gn_alarm_init(&s->timer, &s->group, on_timer, s);
    gn_host_set_stun_client(config->host, on_answer, s);
    arm_stun_timer(s);
    *out = s;
    return GN_OK;
}

void gn_traversal_stun_network_changed(struct gn_traversal_stun *s)
{
    s->round_at = gn_time_add(gn_os_clock_now(), SETTLE_TIME);
    arm_stun_timer(s);
}

bool gn_traversal_stun_needs_second_server(const struct gn_traversal_stun *s)
{
    return s->warned && gn_host_nat_type(s->config.host)->mapping == GN_NAT_UNKNOWN;
}

void gn_traversal_stun_close(struct gn_traversal_stun *s)
{
    if (!s)
        return;
    gn_host_set_stun_client(s->config.host, NULL, NULL);
    for (size_t i = 0; i < s->config.servers_len; i++)
        gn_resolve_cancel(s->servers[i].resolve);
    gn_group_close(&s->group, NULL, NULL);
}
