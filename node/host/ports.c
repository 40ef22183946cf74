/* node/host/ports.c - opens, reopens and closes a host's UDP ports. */
#include "node/host/ports.h"

#include "base/backoff.h"
#include "base/check.h"

#define FIRST_WAIT GN_SECONDS(1)
#define LONGEST_WAIT GN_SECONDS(60)

struct gn_host_ports {
    struct gn_host_ports_config config;
    struct gn_uv_udp *udp;
    /* The configured addresses with their actual ports, even while a socket is closed. */
    struct gn_addr listen_addrs[2];
    size_t listen_addrs_len;
    struct gn_alarm reopen; /* Timer that tries again to open a listening socket after that has failed. */
    struct gn_backoff reopen_wait;
    /* A second UDP socket, for testing whether peers are reachable (dial-backs) and for some probes. NULL until it
     * is first needed. */
    struct gn_uv_udp *second_port;
    struct gn_uv_udp *sample_port; /* The socket of the latest gn_host_sample, or NULL. */
};

/* ---- The main port ---- */

static void on_main_port_packet(void *owner, const struct gn_udp_packet *packet)
{
    const struct gn_host_ports *p = owner;
    p->config.on_packet(p->config.owner, p->udp, packet);
}

static void on_main_port_received(void *owner)
{
    const struct gn_host_ports *p = owner;
    p->config.on_received(p->config.owner);
}

static void on_main_port_writable(void *owner)
{
    const struct gn_host_ports *p = owner;
    p->config.on_writable(p->config.owner);
}

struct gn_uv_udp *gn_host_ports_main(const struct gn_host_ports *p)
{
    return p->udp;
}

size_t gn_host_ports_bound(const struct gn_host_ports *p, struct gn_addr out[2])
{
    size_t len = 0;
    if (gn_uv_udp_bound(p->udp, &out[len], GN_ADDR_V4) == GN_OK)
        len++;
    if (gn_uv_udp_bound(p->udp, &out[len], GN_ADDR_V6) == GN_OK)
        len++;
    return len;
}

enum gn_err gn_host_ports_open(struct gn_host_ports *p, struct gn_addr *failed, const struct gn_addr *addrs, size_t len)
{
    GN_CHECK(p->listen_addrs_len == 0);
    for (size_t i = 0; i < len; i++) {
        const enum gn_err err = gn_uv_udp_open(p->udp, &addrs[i]);
        if (err && failed)
            *failed = addrs[i];
        if (err)
            return err;
    }
    p->listen_addrs_len = gn_host_ports_bound(p, p->listen_addrs);
    return GN_OK;
}

/* Schedules another attempt to open the missing sockets. Polling is needed because there is no notification when
 * another program releases a port. */
static void schedule_reopen(struct gn_host_ports *p)
{
    gn_alarm_after(&p->reopen, GN_MS(gn_backoff_next(&p->reopen_wait, p->config.rng) / 1000 + 100));
}

static void on_reopen(void *data)
{
    struct gn_host_ports *p = data;
    struct gn_addr bound;
    size_t missing = 0, opened = 0;
    for (size_t i = 0; i < p->listen_addrs_len; i++) {
        if (gn_uv_udp_bound(p->udp, &bound, p->listen_addrs[i].family) == GN_OK)
            continue;
        if (gn_uv_udp_open(p->udp, &p->listen_addrs[i]) == GN_OK)
            opened++;
        else
            missing++;
    }
    if (missing > 0)
        schedule_reopen(p);
    if (opened > 0)
        p->config.on_reopened(p->config.owner);
}

void gn_host_ports_reopen(struct gn_host_ports *p)
{
    size_t missing = 0;
    for (size_t i = 0; i < p->listen_addrs_len; i++)
        missing += gn_uv_udp_open(p->udp, &p->listen_addrs[i]) != GN_OK; /* gn_uv_udp_open logs any error. */
    gn_backoff_reset(&p->reopen_wait);
    if (missing > 0)
        schedule_reopen(p);
    else
        gn_alarm_stop(&p->reopen);
}

/* ---- The extra ports ----
 *
 * A firewall usually admits packets from an address and port to which it has recently sent packets. A dial-back
 * therefore proves that a peer is reachable only if it is sent from a port that the peer has not contacted.
 */

static void on_second_port_packet(void *owner, const struct gn_udp_packet *packet)
{
    const struct gn_host_ports *p = owner;
    p->config.on_packet(p->config.owner, p->second_port, packet);
}

static void on_sample_port_packet(void *owner, const struct gn_udp_packet *packet)
{
    const struct gn_host_ports *p = owner;
    p->config.on_sample_packet(p->config.owner, p->sample_port, packet);
}

/* Opens a free port on each listen address. Returns NULL if memory runs out. `log` may be NULL. */
static struct gn_uv_udp *open_extra_port(struct gn_host_ports *p, const struct gn_log *log,
                                         void (*receive)(void *owner, const struct gn_udp_packet *))
{
    const struct gn_uv_udp_config config = {
        .pool = p->config.pool, .alloc = p->config.alloc, .log = log, .receive = receive, .owner = p};
    struct gn_uv_udp *udp = NULL;
    if (gn_uv_udp_new(&udp, &config) != GN_OK)
        return NULL;
    for (size_t i = 0; i < p->listen_addrs_len; i++) {
        struct gn_addr any = p->listen_addrs[i];
        any.port = 0;
        (void)!gn_uv_udp_open(udp, &any); /* After an error, the other family remains usable. */
    }
    return udp;
}

static void close_extra_port(struct gn_host_ports *p, struct gn_uv_udp *udp)
{
    if (!udp)
        return;
    gn_group_hold(p->config.group);
    gn_uv_udp_close(udp, gn_group_release, p->config.group);
}

struct gn_uv_udp *gn_host_ports_dial_back(struct gn_host_ports *p, uint8_t family)
{
    struct gn_addr bound;
    if (!p->second_port)
        p->second_port = open_extra_port(p, p->config.log, on_second_port_packet);
    return p->second_port && gn_uv_udp_bound(p->second_port, &bound, family) == GN_OK ? p->second_port : p->udp;
}

struct gn_uv_udp *gn_host_ports_renew_sample(struct gn_host_ports *p)
{
    GN_CHECK(!gn_group_is_closing(p->config.group));
    close_extra_port(p, p->sample_port);
    p->sample_port = open_extra_port(p, NULL, on_sample_port_packet);
    return p->sample_port;
}

/* ---- Startup and shutdown ---- */

enum gn_err gn_host_ports_new(struct gn_host_ports **out, const struct gn_host_ports_config *config)
{
    struct gn_host_ports *p = gn_alloc_zeroed(config->alloc, 1, sizeof *p);
    *out = NULL;
    if (!p)
        return GN_E_NO_MEMORY;
    p->config = *config;
    gn_alarm_init(&p->reopen, p->config.group, on_reopen, p);
    gn_backoff_init(&p->reopen_wait, FIRST_WAIT, LONGEST_WAIT);
    struct gn_uv_udp_config udp = {.pool = p->config.pool,
                                   .alloc = p->config.alloc,
                                   .log = p->config.log,
                                   .receive = on_main_port_packet,
                                   .received = on_main_port_received,
                                   .writable = on_main_port_writable,
                                   .owner = p};
    enum gn_err err = gn_uv_udp_new(&p->udp, &udp);
    if (err)
        gn_host_ports_free(p);
    else
        *out = p;
    return err;
}

void gn_host_ports_close_extra(struct gn_host_ports *p)
{
    close_extra_port(p, p->second_port);
    close_extra_port(p, p->sample_port);
}

void gn_host_ports_close_main(struct gn_host_ports *p)
{
    gn_uv_udp_close(p->udp, gn_group_release, p->config.group);
}

void gn_host_ports_free(struct gn_host_ports *p)
{
    if (p)
        gn_alloc_free(p->config.alloc, p);
}
