#include "node/traversal/nat.h"

#include <string.h>

#include "node/loop/loop.h"
#include "node/traversal/stun.h"

#define POLL_MS 2000U

struct gn_traversal_nat {
    struct gn_traversal_nat_config config;
    struct gn_traversal_lan *lan;         /* NULL if LAN discovery is disabled. */
    struct gn_traversal_mapping *mapping; /* NULL if port mapping is disabled. */
    struct gn_traversal_stun *stun;       /* NULL if no STUN server is configured. */
    /* The address at which most peers see this node. The family is GN_ADDR_NONE if it is unknown. */
    struct gn_addr seen;
    enum gn_traversal_nat_kind kind; /* The NAT type at the previous poll, so that only changes are logged. */
    struct gn_group group;
    struct gn_alarm timer;
};

/* ---- Reporting ---- */

const char *gn_traversal_nat_kind_name(enum gn_traversal_nat_kind kind)
{
    static const char *const names[] = {"unknown", "none", "endpoint-independent", "endpoint-dependent"};
    return names[kind];
}

static enum gn_traversal_nat_kind find_kind(const struct gn_traversal_nat *n)
{
    const struct gn_nat_type *type = gn_host_nat_type(n->config.host);
    if (type->mapping == GN_NAT_UNKNOWN)
        return GN_TRAVERSAL_NAT_UNKNOWN;
    if (gn_host_is_own_ip(n->config.host, &type->last[0].addr))
        return GN_TRAVERSAL_NAT_NONE;
    return type->mapping == GN_NAT_INDEPENDENT ? GN_TRAVERSAL_NAT_INDEPENDENT : GN_TRAVERSAL_NAT_DEPENDENT;
}

void gn_traversal_nat_report(const struct gn_traversal_nat *n, struct gn_traversal_nat_report *out)
{
    memset(out, 0, sizeof *out);
    out->kind = find_kind(n);
    out->seen = gn_overlay_observed(gn_host_overlay(n->config.host));
    out->needs_second_stun = n->stun && gn_traversal_stun_needs_second_server(n->stun);
    out->mdns = n->config.mdns;
    out->portmap = n->config.portmap;
    out->mapping.state = GN_PORTMAP_NOT_NEEDED;
    if (n->mapping)
        out->mapping_reached = gn_traversal_mapping_status(n->mapping, &out->mapping);
    out->carrier_nat = out->mapping.state == GN_PORTMAP_CARRIER_NAT;
    if (n->lan)
        out->neighbours_len = gn_traversal_lan_neighbours(n->lan, out->neighbours);
}

static void log_nat_kind(struct gn_traversal_nat *n)
{
    const enum gn_traversal_nat_kind kind = find_kind(n);
    if (kind != n->kind && kind != GN_TRAVERSAL_NAT_UNKNOWN)
        GN_LOG(n->config.log, GN_LOG_INFO, "nat.type", GN_F_STR("mapping", gn_traversal_nat_kind_name(kind)),
               GN_F_ADDR("seen", &gn_host_nat_type(n->config.host)->last[0].addr));
    n->kind = kind;
}

/* ---- Startup and shutdown ---- */

static void on_timer(void *data)
{
    struct gn_traversal_nat *n = data;
    const struct gn_addr seen = gn_overlay_observed(gn_host_overlay(n->config.host));
    log_nat_kind(n);
    if (gn_addr_eq(&seen, &n->seen))
        return;
    n->seen = seen;
    if (n->mapping)
        gn_traversal_mapping_seen(n->mapping, &seen);
}

static void free_nat(void *data)
{
    struct gn_traversal_nat *n = data;
    gn_alloc_free(n->config.alloc, n);
}

enum gn_err gn_traversal_nat_new(struct gn_traversal_nat **out, const struct gn_traversal_nat_config *config)
{
    struct gn_traversal_nat *n = gn_alloc_zeroed(config->alloc, 1, sizeof *n);
    enum gn_err err = n ? GN_OK : GN_E_NO_MEMORY;
    *out = NULL;
    if (err)
        return err;
    n->config = *config;
    gn_group_init(&n->group, config->loop, NULL, free_nat, n);
    gn_alarm_init(&n->timer, &n->group, on_timer, n);
    gn_alarm_repeat(&n->timer, GN_MS(POLL_MS), GN_MS(POLL_MS));
    struct gn_traversal_lan_config lan = {.loop = config->loop,
                                          .host = config->host,
                                          .alloc = config->alloc,
                                          .log = config->log,
                                          .own_network = config->own_network};
    memcpy(lan.net_id, config->net_id, sizeof lan.net_id);
    const struct gn_traversal_mapping_config mapping = {
        .loop = config->loop, .host = config->host, .alloc = config->alloc, .log = config->log};
    const struct gn_traversal_stun_config stun = {.loop = config->loop,
                                                  .host = config->host,
                                                  .alloc = config->alloc,
                                                  .log = config->log,
                                                  .servers = config->stun,
                                                  .servers_len = config->stun_len};
    if (config->mdns)
        err = gn_traversal_lan_new(&n->lan, &lan);
    if (!err && config->portmap)
        err = gn_traversal_mapping_new(&n->mapping, &mapping);
    if (!err && config->stun_len > 0)
        err = gn_traversal_stun_new(&n->stun, &stun);
    if (err) {
        gn_traversal_nat_close(n);
        return err;
    }
    *out = n;
    return GN_OK;
}

void gn_traversal_nat_interfaces_changed(struct gn_traversal_nat *n)
{
    if (n->lan)
        gn_traversal_lan_network_changed(n->lan);
}

void gn_traversal_nat_network_changed(struct gn_traversal_nat *n)
{
    gn_traversal_nat_interfaces_changed(n);
    if (n->mapping)
        gn_traversal_mapping_network_changed(n->mapping);
    if (n->stun)
        gn_traversal_stun_network_changed(n->stun);
}

void gn_traversal_nat_close(struct gn_traversal_nat *n)
{
    if (!n)
        return;
    gn_traversal_lan_close(n->lan);
    gn_traversal_mapping_close(n->mapping);
    gn_traversal_stun_close(n->stun);
    gn_group_close(&n->group, NULL, NULL);
}
