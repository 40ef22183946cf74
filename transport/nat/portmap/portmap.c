#include "transport/nat/portmap/portmap.h"

#include <string.h>

#include "base/check.h"
#include "base/delay.h"

/* Maximum number of times that a PCP request is sent. It is sent after 0, 0.25 and 0.75 s, and times out after 1.75
 * s. */
#define TRIES 3U
#define FIRST_WAIT GN_MS(250)
/* Maximum delay before all port mapping protocols are tried again after they have failed. */
#define REST GN_MINUTES(10)
/* Interval between checks of whether the PCP server has restarted, which its epoch time reveals. */
#define CHECK GN_MINUTES(2)
#define RENEW GN_MINUTES(10) /* Maximum interval between renewals of a NAT-PMP or UPnP port mapping. */
/* Initial delay before trying again after a port mapping was lost. The delay doubles up to REST. */
#define FIRST_REST GN_SECONDS(5)
#define NETWORK_FAILURE 7U /* The PCP result code for a router without an external address. */
/* Minimum interval between renewals of a port mapping, even if the router grants a very short lifetime. */
#define SHORTEST GN_SECONDS(10)

void gn_portmap_init(struct gn_portmap *p, struct gn_rng *rng)
{
    *p = (struct gn_portmap){
        .phase = GN_PORTMAP_RESTS, .due = GN_TIME_NEVER, .check_at = GN_TIME_NEVER, .ends_at = GN_TIME_NEVER};
    p->rest = REST;
    gn_rng_bytes(rng, p->map.nonce, sizeof p->map.nonce);
}

static void set_portmap_news(struct gn_portmap *p, enum gn_portmap_state state)
{
    struct gn_portmap_news news = {.state = state};
    if (state == GN_PORTMAP_MAPPED || state == GN_PORTMAP_CARRIER_NAT) {
        news.way = p->way;
        news.external = p->granted ? p->map.external : news.external;
        news.lifetime_s = p->granted ? p->map.lifetime_s : 0;
    }
    bool same = news.state == p->news.state && news.way == p->news.way && gn_addr_eq(&news.external, &p->news.external);
    p->news = news;
    p->news_due = p->news_due || !same;
}

static void begin_mapping(struct gn_portmap *p, enum gn_portmap_way way, gn_time_us now)
{
    bool has_client = p->map.client.family != GN_ADDR_NONE;
    p->phase = has_client ? GN_PORTMAP_ASKS : GN_PORTMAP_RESTS;
    p->way = way;
    p->tries = 0;
    p->due = has_client ? now : GN_TIME_NEVER;
    p->check_at = GN_TIME_NEVER;
}

/* Handles a request that the gateway refused or did not respond to. */
static void on_mapping_failed(struct gn_portmap *p, gn_time_us now)
{
    if (p->granted && p->ends_at > now) {
        /* The existing mapping is still valid, so try to renew it again after half of its remaining lifetime. */
        p->phase = GN_PORTMAP_HOLDS;
        p->due = gn_time_min(p->ends_at, now + gn_time_max(SHORTEST, gn_time_min(RENEW, (p->ends_at - now) / 2)));
    } else if (p->granted) {
        p->granted = false;
        set_portmap_news(p, GN_PORTMAP_ASKING);
        begin_mapping(p, GN_PORTMAP_PCP, now);
    } else if (p->way + 1 < GN_PORTMAP_WAYS) {
        begin_mapping(p, p->way + 1, now);
    } else {
        set_portmap_news(p, p->carrier   ? GN_PORTMAP_CARRIER_NAT
                            : p->refused ? GN_PORTMAP_REFUSED
                                         : GN_PORTMAP_NO_SERVICE);
        p->phase = GN_PORTMAP_RESTS;
        p->due = gn_time_add(now, p->rest);
        p->rest = gn_delay_next(p->rest, FIRST_REST, REST);
    }
}

static bool is_global_addr(const struct gn_addr *a)
{
    return gn_addr_is_usable(a) && !gn_addr_is_private(a);
}

static void on_mapping_granted(struct gn_portmap *p, const struct gn_addr *external, uint32_t lifetime_s,
                               gn_time_us now)
{
    gn_time_us life = lifetime_s ? GN_SECONDS(lifetime_s) : GN_TIME_NEVER;
    p->phase = GN_PORTMAP_HOLDS;
    p->granted = true;
    /* If this mapping is lost later, retry soon, because a restarted router takes a moment to start its mapping
     * service. */
    p->rest = FIRST_REST;
    p->map.external = *external;
    p->map.lifetime_s = lifetime_s;
    p->ends_at = gn_time_add(now, life);
    p->due =
        gn_time_add(now, gn_time_max(SHORTEST, p->way == GN_PORTMAP_PCP ? life / 2 : gn_time_min(RENEW, life / 2)));
    p->check_at = p->way == GN_PORTMAP_PCP ? gn_time_add(now, CHECK) : GN_TIME_NEVER;
    set_portmap_news(p, is_global_addr(external) ? GN_PORTMAP_MAPPED : GN_PORTMAP_CARRIER_NAT);
}

/* ---- Requests ---- */

static void send_map(struct gn_portmap *p, struct gn_portmap_event *ev, uint32_t lifetime_s, gn_time_us now)
{
    struct gn_pcp_map map = p->map;
    map.lifetime_s = lifetime_s;
    /* A request that deletes the mapping must not contain a suggested external address (RFC 6887 section 15.1). */
    if (!lifetime_s)
        map.external = (struct gn_addr){0};
    gn_pcp_write_map(ev->packet, &map);
    ev->type = GN_PORTMAP_SEND;
    ev->len = GN_PCP_MAP;
    p->due = gn_time_add(now, gn_delay_doubled(FIRST_WAIT, p->tries++, GN_TIME_NEVER));
}

/* Emits an event that asks the caller to send a NAT-PMP or UPnP request. The caller reports the result with
 * gn_portmap_answered. */
static void request_mapping(struct gn_portmap *p, struct gn_portmap_event *ev, uint32_t lifetime_s)
{
    ev->type = GN_PORTMAP_ASK;
    ev->way = p->way;
    ev->port = p->map.external.port;
    ev->lifetime_s = lifetime_s;
    p->waiting = true;
    p->tries = lifetime_s ? 0 : 1;
    p->due = GN_TIME_NEVER;
}

static void end_portmap(struct gn_portmap *p, struct gn_portmap_event *ev)
{
    ev->type = GN_PORTMAP_GONE;
    p->phase = GN_PORTMAP_ENDED;
    p->due = GN_TIME_NEVER;
    p->check_at = GN_TIME_NEVER;
}

static void step_due(struct gn_portmap *p, struct gn_portmap_event *ev, gn_time_us now)
{
    uint32_t lifetime_s = p->phase == GN_PORTMAP_REMOVES ? 0 : GN_PORTMAP_LIFETIME_S;
    if (p->phase == GN_PORTMAP_RESTS) {
        p->refused = p->carrier = false;
        begin_mapping(p, GN_PORTMAP_PCP, now);
    } else if (p->phase == GN_PORTMAP_HOLDS) {
        begin_mapping(p, p->way, now);
    }
    if (p->phase == GN_PORTMAP_REMOVES && (!p->granted || p->tries == TRIES))
        end_portmap(p, ev);
    else if (p->way != GN_PORTMAP_PCP)
        request_mapping(p, ev, lifetime_s);
    else if (p->tries < TRIES)
        send_map(p, ev, lifetime_s, now);
    else
        on_mapping_failed(p, now);
}

void gn_portmap_step(struct gn_portmap *p, struct gn_portmap_event *ev, gn_time_us now)
{
    *ev = (struct gn_portmap_event){.type = GN_PORTMAP_NOTHING};
    while (ev->type == GN_PORTMAP_NOTHING && !p->news_due && p->due <= now)
        step_due(p, ev, now);
    if (ev->type != GN_PORTMAP_NOTHING)
        return;
    if (p->news_due) {
        p->news_due = false;
        ev->type = GN_PORTMAP_TELL;
        ev->news = p->news;
    } else if (p->check_at <= now) {
        p->check_at = gn_time_add(now, CHECK);
        gn_pcp_write_announce(ev->packet, &p->map.client);
        ev->type = GN_PORTMAP_SEND;
        ev->len = GN_PCP_HEADER;
    }
}

gn_time_us gn_portmap_deadline(const struct gn_portmap *p)
{
    return p->news_due ? 0 : gn_time_min(p->due, p->check_at);
}

void gn_portmap_again(struct gn_portmap *p, const struct gn_addr *client, gn_time_us now)
{
    static const struct gn_addr none = {0};
    if (p->phase >= GN_PORTMAP_REMOVES)
        return;
    if (!client || !gn_addr_eq(client, &p->map.client)) {
        /* The local address has changed, so forget the mapping from the previous network. */
        p->map.client = client ? *client : none;
        p->map.external = (struct gn_addr){.port = p->map.client.port};
        p->granted = false;
        p->epoch_at = 0;
        set_portmap_news(p, client ? GN_PORTMAP_ASKING : GN_PORTMAP_NOT_NEEDED);
    }
    /* The router may have restarted, so treat the mapping as lost until the router grants it again. */
    p->ends_at = now;
    p->stale = p->waiting;
    if (!p->waiting)
        begin_mapping(p, p->granted ? p->way : GN_PORTMAP_PCP, now);
}

void gn_portmap_remove(struct gn_portmap *p, gn_time_us now)
{
    GN_CHECK(p->phase < GN_PORTMAP_REMOVES);
    p->phase = GN_PORTMAP_REMOVES;
    p->news_due = false;
    p->check_at = GN_TIME_NEVER;
    p->tries = 0;
    if (!p->waiting)
        p->due = now;
}

/* ---- Responses ---- */

/* Returns true if the epoch time in the router's response shows that the router has lost its mappings (RFC 6887
 * section 8.5). */
static bool has_restarted(struct gn_portmap *p, uint32_t epoch_s, gn_time_us now)
{
    uint64_t ours = gn_time_sub(now, p->epoch_at) / GN_SECONDS(1), its = epoch_s - (uint64_t)p->epoch_s;
    bool known = p->epoch_at != 0;
    bool back = (uint64_t)epoch_s + 1 < p->epoch_s;
    if (epoch_s < p->epoch_s)
        its = 0;
    p->epoch_s = epoch_s;
    p->epoch_at = now;
    return known && (back || ours + 2 < its - its / 16 || its + 2 < ours - ours / 16);
}

void gn_portmap_receive(struct gn_portmap *p, const uint8_t *data, size_t len, gn_time_us now)
{
    struct gn_pcp_answer answer;
    enum gn_err err = gn_pcp_read(&answer, data, len);
    bool asked = p->phase == GN_PORTMAP_ASKS && p->tries > 0;
    if (p->way != GN_PORTMAP_PCP || err == GN_E_MALFORMED)
        return;
    if (err) { /* The router uses a different protocol version, probably NAT-PMP. */
        if (asked)
            on_mapping_failed(p, now);
        return;
    }
    bool restarted = has_restarted(p, answer.epoch_s, now);
    if (answer.external.family == GN_ADDR_NONE) {
        if (restarted && p->phase == GN_PORTMAP_HOLDS) {
            /* The router has restarted, so treat the mapping as lost until the router grants it again. */
            p->ends_at = now;
            begin_mapping(p, GN_PORTMAP_PCP, now);
        }
        return;
    }
    if (memcmp(answer.nonce, p->map.nonce, sizeof answer.nonce) != 0 || answer.client_port != p->map.client.port)
        return;
    if (p->phase == GN_PORTMAP_REMOVES && (answer.result || !answer.lifetime_s)) {
        p->granted = false;
        p->due = now;
    } else if (asked && answer.result) {
        p->refused = true;
        p->carrier = p->carrier || answer.result == NETWORK_FAILURE;
        on_mapping_failed(p, now);
    } else if (asked && answer.lifetime_s) {
        on_mapping_granted(p, &answer.external, answer.lifetime_s, now);
    }
}

void gn_portmap_unreachable(struct gn_portmap *p, gn_time_us now)
{
    if (p->way != GN_PORTMAP_PCP)
        return;
    if (p->phase == GN_PORTMAP_ASKS)
        on_mapping_failed(p, now);
    else if (p->phase == GN_PORTMAP_REMOVES)
        p->granted = false, p->due = now;
}

void gn_portmap_answered(struct gn_portmap *p, const struct gn_portmap_answer *answer, gn_time_us now)
{
    GN_CHECK(p->waiting);
    p->waiting = false;
    if (p->phase == GN_PORTMAP_REMOVES) {
        /* The mapping is being removed. This is the response either to the delete request, or to an earlier request
         * that created a mapping which must now be deleted. */
        if (!answer->err)
            p->map.external = answer->external;
        p->granted = p->tries == 0 && (p->granted || !answer->err);
        p->due = now;
        return;
    }
    if (p->stale) {
        p->stale = false;
        begin_mapping(p, GN_PORTMAP_PCP, now);
        return;
    }
    p->refused = p->refused || answer->err == GN_E_REFUSED;
    p->carrier = p->carrier || (answer->external.family != GN_ADDR_NONE && !is_global_addr(&answer->external));
    if (answer->err)
        on_mapping_failed(p, now);
    else
        on_mapping_granted(p, &answer->external, answer->lifetime_s, now);
}

const char *gn_portmap_way_name(enum gn_portmap_way way)
{
    static const char *const names[GN_PORTMAP_WAYS] = {"pcp", "nat-pmp", "upnp"};
    return (unsigned)way < GN_PORTMAP_WAYS ? names[way] : "none";
}
