/* node/traversal/dual_stack.c - announces a dual-stack relay in the DHT, and looks up such relays. */
#include "node/traversal/dual_stack.h"

#include <sodium.h>

#include "base/delay.h"
#include "overlay/msg/record.h"
#include "overlay/overlay.h"

#define KEY_TEXT "ghostnet/dual-stack-relay"
/* Initial interval between DHT announcements or lookups of dual-stack relays. It doubles each time. Early retries
 * help while the routing table is still growing. */
#define FIRST_INTERVAL GN_SECONDS(2)
/* A client is reachable for most peers without a dual-stack relay, so it starts later and makes fewer lookups. */
#define CLIENT_FIRST_INTERVAL GN_SECONDS(16)
#define LONGEST_INTERVAL GN_MINUTES(20)
#define ANNOUNCE_FOR_S 3600U

void gn_dual_stack_init(struct gn_dual_stack *d, struct gn_host *host, const struct gn_crypto *crypto)
{
    *d = (struct gn_dual_stack){.host = host, .crypto = crypto, .interval = FIRST_INTERVAL};
    (void)crypto_generichash(d->key.b, sizeof d->key.b, (const uint8_t *)KEY_TEXT, sizeof KEY_TEXT - 1, NULL, 0);
}

static const struct gn_addr *find_public_addr(const struct gn_addr *addrs, size_t len, uint8_t family)
{
    for (size_t i = 0; i < len; i++)
        if (addrs[i].family == family && gn_addr_is_usable(&addrs[i]) && !gn_addr_is_private(&addrs[i]))
            return &addrs[i];
    return NULL;
}

/* Adds or updates a relay. If the list is full, the new relay replaces the oldest one. */
static void add_relay(struct gn_dual_stack *d, const struct gn_contact *relay)
{
    for (size_t i = 0; i < d->relays_len; i++)
        if (gn_id_eq(&d->relays[i].id, &relay->id)) {
            d->relays[i] = *relay;
            return;
        }
    d->relays[d->relays_next++ % GN_DUAL_STACK_RELAYS_MAX] = *relay;
    if (d->relays_len < GN_DUAL_STACK_RELAYS_MAX)
        d->relays_len++;
}

static void on_event(void *data, const struct gn_op_event *ev)
{
    struct gn_dual_stack *d = data;
    struct gn_record r;

    if (ev->type == GN_OPEV_DONE)
        d->running = false;
    if (ev->type != GN_OPEV_RECORD || d->family == GN_ADDR_NONE || gn_record_decode(&r, ev->record, d->crypto) ||
        r.kind != GN_RECORD_PROVIDER || gn_id_eq(&r.owner, gn_host_id(d->host)))
        return;
    const struct gn_addr *v4 = find_public_addr(r.addrs, r.addrs_len, GN_ADDR_V4);
    const struct gn_addr *v6 = find_public_addr(r.addrs, r.addrs_len, GN_ADDR_V6);

    if (v4 && v6)
        add_relay(d, &(struct gn_contact){.id = r.owner, .addr = d->family == GN_ADDR_V4 ? *v4 : *v6});
}

/* Returns true if the node has a public address of the family, and unknown peers can reach the node there. */
static bool is_reachable(const struct gn_dual_stack *d, const struct gn_addr *addrs, size_t len, uint8_t family)
{
    const struct gn_addr *addr = find_public_addr(addrs, len, family);

    return addr && gn_overlay_is_reachable_from(gn_host_overlay(d->host), addr);
}

/* Returns the address family in which this node dials a dual-stack relay. */
static uint8_t family_to_dial(const struct gn_addr *addrs, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (addrs[i].family == GN_ADDR_V4 && !gn_addr_is_loopback(&addrs[i]))
            return GN_ADDR_V4;
    return find_public_addr(addrs, len, GN_ADDR_V6) ? GN_ADDR_V6 : GN_ADDR_NONE;
}

/* Decides whether this node announces itself or searches for relays. The state is reset when that decision, the node's
 * mode or its address family changes. */
static void update_role(struct gn_dual_stack *d, bool relaying, gn_time_us now)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    const size_t len = gn_host_addrs(d->host, addrs);
    const bool is_server = gn_overlay_is_server(gn_host_overlay(d->host));
    const bool v4 = is_reachable(d, addrs, len, GN_ADDR_V4), v6 = is_reachable(d, addrs, len, GN_ADDR_V6);
    const uint8_t server_family = v4 == v6 ? GN_ADDR_NONE : v4 ? GN_ADDR_V4 : GN_ADDR_V6;
    const uint8_t family = is_server ? server_family : family_to_dial(addrs, len);
    const bool announces = v4 && v6 && relaying;

    if (family == d->family && announces == d->announces && is_server == d->is_server)
        return;
    d->family = family;
    d->announces = announces;
    d->is_server = is_server;
    d->relays_len = d->relays_next = 0;
    d->interval = is_server ? FIRST_INTERVAL : CLIENT_FIRST_INTERVAL;
    d->next_at = is_server ? 0 : gn_time_add(now, d->interval);
}

void gn_dual_stack_tick(struct gn_dual_stack *d, bool relaying, bool has_relay, gn_time_us now)
{
    gn_op_id op = 0;

    update_role(d, relaying, now);
    if ((!d->announces && d->family == GN_ADDR_NONE) || d->running || now < d->next_at)
        return;
    if (!d->announces && (gn_overlay_peers_len(gn_host_overlay(d->host)) == 0 || (!d->is_server && !has_relay)))
        return;
    const struct gn_command command = {.type = d->announces ? GN_CMD_PROVIDE : GN_CMD_GET_PROVIDERS,
                                       .flags = GN_CMDF_BACKGROUND,
                                       .target = d->key,
                                       .ttl_s = d->announces ? ANNOUNCE_FOR_S : 0};

    d->running = gn_host_command(d->host, &op, &command, on_event, d) == GN_OK;
    d->next_at = gn_time_add(now, d->interval);
    d->interval = gn_delay_doubled(d->interval, 1, LONGEST_INTERVAL);
}

bool gn_dual_stack_needs_relay(const struct gn_dual_stack *d)
{
    return d->is_server && d->relays_len > 0;
}

size_t gn_dual_stack_relays(const struct gn_dual_stack *d, struct gn_contact *out, size_t cap)
{
    size_t len = 0;

    /* The relays are DHT servers, so a node that has forgotten all of its peers does not retry them either. */
    if (gn_overlay_peers_len(gn_host_overlay(d->host)) == 0)
        return 0;
    for (; len < d->relays_len && len < cap; len++)
        out[len] = d->relays[len];
    return len;
}
