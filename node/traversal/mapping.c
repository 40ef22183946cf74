#include "node/traversal/mapping.h"

#include "base/os_random.h"
#include "transport/nat/portmap/uv_portmap.h"

struct gn_traversal_mapping {
    struct gn_traversal_mapping_config config;
    struct gn_uv_portmap *portmap; /* The port mapping client, or NULL if the node does not listen on IPv4. */
    struct gn_portmap_news news;
    /* The external address that was offered to the host. The family is GN_ADDR_NONE if there is none. */
    struct gn_addr offered;
};

/* Offers the mapped address to the host and withdraws the previous address. The host advertises the address only
 * after a peer has reached it there, which confirms that the mapping works. */
static void offer_mapped_addr(struct gn_traversal_mapping *m)
{
    static const struct gn_addr none = {.family = GN_ADDR_NONE};
    const struct gn_addr now = m->news.state == GN_PORTMAP_MAPPED ? m->news.external : none;
    if (m->offered.family != GN_ADDR_NONE && !gn_addr_eq(&m->offered, &now))
        gn_host_withdraw_addr(m->config.host, &m->offered);
    m->offered = now;
    if (now.family == GN_ADDR_NONE)
        return;
    const enum gn_err err = gn_host_offer_addr(m->config.host, &now);
    if (err)
        GN_LOG(m->config.log, GN_LOG_INFO, "portmap.useless", GN_F_ADDR("addr", &now), GN_F_ERR("err", err));
}

static void on_portmap_change(void *owner, const struct gn_portmap_news *news)
{
    struct gn_traversal_mapping *m = owner;
    const struct gn_log *log = m->config.log;
    const char *by = gn_portmap_way_name(news->way);
    m->news = *news;
    switch (news->state) {
    case GN_PORTMAP_MAPPED:
        GN_LOG(log, GN_LOG_INFO, "portmap.mapped", GN_F_ADDR("addr", &news->external), GN_F_STR("by", by));
        break;
    case GN_PORTMAP_CARRIER_NAT:
        GN_LOG(log, GN_LOG_INFO, "portmap.carrier_nat", GN_F_ADDR("addr", &news->external), GN_F_STR("by", by),
               GN_F_STR("hint", "the router has no public address. Ask your internet provider for one, or use IPv6"));
        break;
    case GN_PORTMAP_REFUSED:
        GN_LOG(log, GN_LOG_INFO, "portmap.refused",
               GN_F_STR("hint", "allow port mappings in the router, or forward the port manually"));
        break;
    case GN_PORTMAP_NO_SERVICE:
        GN_LOG(log, GN_LOG_INFO, "portmap.no_service",
               GN_F_STR("hint", "no response to PCP, NAT-PMP or UPnP has arrived. Forward the port manually"));
        break;
    case GN_PORTMAP_ASKING:
    case GN_PORTMAP_NOT_NEEDED:
        break;
    }
    offer_mapped_addr(m);
}

static enum gn_err open_portmap(struct gn_traversal_mapping *m)
{
    struct gn_addr listen[2];
    struct gn_rng rng;
    enum gn_err err = gn_os_random_seed(&rng);
    const size_t len = gn_host_listen(m->config.host, listen);
    m->news = (struct gn_portmap_news){.state = GN_PORTMAP_NOT_NEEDED};
    m->portmap = NULL;
    for (size_t i = 0; i < len && !err; i++) {
        const struct gn_uv_portmap_config portmap = {
            .loop = m->config.loop, .rng = &rng, .listen = listen[i], .told = on_portmap_change, .owner = m};
        if (listen[i].family == GN_ADDR_V4)
            err = gn_uv_portmap_new(&m->portmap, &portmap);
    }
    gn_rng_wipe(&rng);
    return err;
}

enum gn_err gn_traversal_mapping_new(struct gn_traversal_mapping **out,
                                     const struct gn_traversal_mapping_config *config)
{
    struct gn_traversal_mapping *m = gn_alloc_zeroed(config->alloc, 1, sizeof *m);
    *out = NULL;
    if (!m)
        return GN_E_NO_MEMORY;
    m->config = *config;
    const enum gn_err err = open_portmap(m);
    if (err) {
        gn_alloc_free(config->alloc, m);
        return err;
    }
    *out = m;
    return GN_OK;
}

void gn_traversal_mapping_network_changed(struct gn_traversal_mapping *m)
{
    if (m->portmap && !gn_uv_portmap_is_bypassed(m->portmap)) {
        gn_uv_portmap_again(m->portmap);
    } else {
        if (m->portmap)
            gn_uv_portmap_close(m->portmap, NULL, NULL);
        const enum gn_err err = open_portmap(m);
        if (err) /* The next network change tries again. */
            GN_LOG(m->config.log, GN_LOG_WARN, "portmap.no_service", GN_F_ERR("err", err));
    }
    offer_mapped_addr(m); /* The host refuses the address while it has no default route, so offer it again. */
}

void gn_traversal_mapping_seen(struct gn_traversal_mapping *m, const struct gn_addr *seen)
{
    if (m->news.state == GN_PORTMAP_MAPPED && seen->family == GN_ADDR_V4 && !gn_addr_same_ip(seen, &m->news.external))
        gn_uv_portmap_again(m->portmap);
}

bool gn_traversal_mapping_status(const struct gn_traversal_mapping *m, struct gn_portmap_news *news)
{
    *news = m->news;
    return m->offered.family != GN_ADDR_NONE && gn_host_is_proved(m->config.host, &m->offered);
}

void gn_traversal_mapping_close(struct gn_traversal_mapping *m)
{
    if (!m)
        return;
    if (m->portmap)
        gn_uv_portmap_close(m->portmap, NULL, NULL);
    gn_alloc_free(m->config.alloc, m);
}
