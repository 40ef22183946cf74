/* node/traversal/dual_stack.c - announces a dual-stack relay in the DHT, and looks up such relays. */
#include "node/traversal/dual_stack.h"

#include <sodium.h>

#include "overlay/msg/record.h"

#define KEY_TEXT "ghostnet/dual-stack-relay"
/* Initial interval between DHT announcements or lookups of dual-stack relays. It doubles each time. Early retries
 * help while the routing table is still growing. */
#define FIRST_INTERVAL GN_SECONDS(2)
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

/* Decides whether this node announces itself or searches for relays. The state is reset when the node gains or loses
 * an address family, or stops being a DHT server. */
static void update_role(struct gn_dual_stack *d, bool relaying)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    const size_t len = gn_overlay_is_server(gn_host_overlay(d->host)) ? gn_host_addrs(d->host, addrs) : 0;
    const bool v4 = len > 0 && find_public_addr(addrs, len, GN_ADDR_V4);
    const bool v6 = len > 0 && find_public_addr(addrs, len, GN_ADDR_V6);
    const uint8_t family = v4 == v6 ? GN_ADDR_NONE : v4 ? GN_ADDR_V4 : GN_ADDR_V6;
    const bool announces = v4 && v6 && relaying;

    if (family == d->family && announces == d->announces)
        return;
    d->family = family;
    d->announces = announces;
    d->relays_len = d->relays_next = 0;
    d->next_at = 0;
    d->interval = FIRST_INTERVAL;
}

void gn_dual_stack_tick(struct gn_dual_stack *d, bool relaying, gn_time_us now)
{
    gn_op_id op = 0;

    update_role(d, relaying);
    if ((!d->announces && d->family == GN_ADDR_NONE) || d->running || now < d->next_at)
        return;
    if (!d->announces && gn_overlay_peers_len(gn_host_overlay(d->host)) == 0)
        return;
    const struct gn_command command = {.type = d->announces ? GN_CMD_PROVIDE : GN_CMD_GET_PROVIDERS,
                                       .flags = GN_CMDF_BACKGROUND,
                                       .target = d->key,
                                       .ttl_s = d->announces ? ANNOUNCE_FOR_S : 0};

    d->running = gn_host_command(d->host, &op, &command, on_event, d) == GN_OK;
    d->next_at = gn_time_add(now, d->interval);
    d->interval = gn_time_min(2U * d->interval, LONGEST_INTERVAL);
}

bool gn_dual_stack_needs_relay(const struct gn_dual_stack *d)
{
    return d->relays_len > 0;
}

size_t gn_dual_stack_relays(const struct gn_dual_stack *d, struct gn_contact *out, size_t cap)
{
    size_t len = 0;

    for (; len < d->relays_len && len < cap; len++)
        out[len] = d->relays[len];
    return len;
}
