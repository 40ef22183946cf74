#include "transport/mdns/mdns.h"

#include <stdio.h>
#include <string.h>

#include "base/addr_zone.h"
#include "base/check.h"
#include "base/delay.h"

#define TTL_S 4500U     /* Lifetime of PTR and TXT records (RFC 6762 section 10). */
#define HOST_TTL_S 120U /* Lifetime of records that contain a host name or an address. */
#define BURST GN_SECONDS(1)
#define ASK_MOST GN_HOURS(1)
#define TELL_FIRST 2U
/* Delay before a neighbour that has sent a goodbye packet is removed, in case it is only restarting (RFC 6762
 * section 10.1). */
#define GOODBYE GN_SECONDS(1)

/* ---- Initialization ---- */

enum gn_err gn_mdns_init(struct gn_mdns *m, const struct gn_mdns_config *config, struct gn_rng *rng)
{
    const struct gn_slice label = gn_slice_str(config->instance);
    char type[GN_MDNS_SERVICE_MAX + 16];
    memset(m, 0, sizeof *m);
    m->rng = rng;
    m->port = config->port;
    m->listed = config->listed;
    m->tell_at = m->ask_at = GN_TIME_NEVER;
    if (config->txt.len > sizeof m->txt || strlen(config->service) > GN_MDNS_SERVICE_MAX)
        return GN_E_INVALID;
    memcpy(m->txt, config->txt.data, config->txt.len);
    m->txt_len = (uint8_t)config->txt.len;
    (void)snprintf(type, sizeof type, "%s._udp.local", config->service);
    if (gn_mdns_name_parse(&m->type, type) || gn_mdns_name_parse(&m->services, "_services._dns-sd._udp.local") ||
        gn_mdns_name_parse(&m->host, "local"))
        return GN_E_INVALID;
    m->instance = m->type;
    return gn_mdns_name_prepend(&m->instance, label) || gn_mdns_name_prepend(&m->host, label) ? GN_E_INVALID : GN_OK;
}

/* Returns the time at which to respond. A random delay keeps the responses of several hosts from colliding (RFC 6762
 * section 6). */
static gn_time_us random_answer_time(struct gn_mdns *m, gn_time_us now)
{
    return gn_time_add(now, GN_MS(20) + gn_rng_below(m->rng, GN_MS(100)));
}

void gn_mdns_begin(struct gn_mdns *m, const struct gn_addr *addrs, size_t len, gn_time_us now)
{
    m->addrs_len = len < GN_MDNS_ADDRS_MAX ? len : GN_MDNS_ADDRS_MAX;
    if (m->addrs_len > 0)
        memcpy(m->addrs, addrs, m->addrs_len * sizeof addrs[0]);
    m->tells = TELL_FIRST;
    m->tell_at = m->ask_at = random_answer_time(m, now);
    m->asks = 0;
}

gn_time_us gn_mdns_deadline(const struct gn_mdns *m)
{
    gn_time_us next = gn_time_min(m->tell_at, m->ask_at);
    for (size_t i = 0; i < GN_MDNS_NEIGHBOURS_MAX; i++) {
        const struct gn_mdns_entry *e = &m->entries[i];
        if (e->ends_at)
            next = gn_time_min(next, e->is_news || e->is_repeat ? 0 : e->ends_at);
    }
    return next;
}

/* ---- Sending ---- */

/* Writes all of this node's records. If `over` is true, their TTL is 0, which makes the packet a goodbye. */
static size_t write_self(const struct gn_mdns *m, uint8_t out[GN_MDNS_PACKET_MAX], bool over)
{
    const uint32_t ttl = over ? 0 : TTL_S, host_ttl = over ? 0 : HOST_TTL_S;
    /* Do not withdraw the service type, because other nodes may still offer it. */
    const bool listed = m->listed && !over;
    uint64_t types = 0;
    struct gn_writer w;
    gn_writer_init(&w, out, GN_MDNS_PACKET_MAX);
    gn_mdns_put_header(&w, true, 0, (uint16_t)(2U + listed + (m->port ? 2U + m->addrs_len : 0U)));
    gn_mdns_put_ptr(&w, &m->type, &m->instance, ttl);
    gn_mdns_put_txt(&w, &m->instance, gn_slice_of(m->txt, m->txt_len), ttl);
    if (listed)
        gn_mdns_put_ptr(&w, &m->services, &m->type, ttl);
    if (m->port) {
        gn_mdns_put_srv(&w, &m->instance, &m->host, m->port, host_ttl);
        for (size_t i = 0; i < m->addrs_len; i++) {
            gn_mdns_put_addr(&w, &m->host, &m->addrs[i], host_ttl);
            types |= UINT64_C(1) << (m->addrs[i].family == GN_ADDR_V4 ? GN_MDNS_A : GN_MDNS_AAAA);
        }
        gn_mdns_put_nsec(&w, &m->host, types, host_ttl);
    }
    GN_CHECK(!w.overflow);
    return w.len;
}

size_t gn_mdns_goodbye(const struct gn_mdns *m, uint8_t out[GN_MDNS_PACKET_MAX])
{
    return write_self(m, out, true);
}

static size_t write_question(const struct gn_mdns *m, uint8_t out[GN_MDNS_PACKET_MAX], gn_time_us now)
{
    struct gn_writer w;
    uint16_t known = 1;
    gn_writer_init(&w, out, GN_MDNS_PACKET_MAX);
    gn_mdns_put_header(&w, false, 1, 0);
    gn_mdns_put_question(&w, &m->type, GN_MDNS_PTR);
    /* List this node as a known answer, so that it does not respond when it receives its own query. */
    gn_mdns_put_ptr(&w, &m->type, &m->instance, TTL_S);
    for (size_t i = 0; i < GN_MDNS_NEIGHBOURS_MAX; i++) {
        /* List the known neighbours in the query, so that they do not respond (RFC 6762 section 7.1). */
        const struct gn_mdns_entry *e = &m->entries[i];
        struct gn_mdns_name name = m->type;
        const uint32_t left_s = gn_time_seconds(gn_time_sub(e->ends_at, now));
        if (left_s <= TTL_S / 2 || gn_mdns_name_prepend(&name, gn_slice_of(e->who.instance, e->who.instance_len)))
            continue;
        struct gn_writer before = w;
        gn_mdns_put_ptr(&w, &m->type, &name, left_s);
        if (w.overflow) { /* The packet is full. Neighbours that are not listed will respond, which is harmless. */
            w = before;
            break;
        }
        known++;
    }
    gn_store_u16(out + 6, known);
    return w.len;
}

/* ---- Receiving ---- */

static struct gn_mdns_entry *find_mdns_neighbour(struct gn_mdns *m, const struct gn_mdns_neighbour *neighbour)
{
    for (size_t i = 0; i < GN_MDNS_NEIGHBOURS_MAX; i++) {
        struct gn_mdns_entry *e = &m->entries[i];
        if (e->ends_at && gn_slice_eq(gn_slice_of(e->who.instance, e->who.instance_len),
                                      gn_slice_of(neighbour->instance, neighbour->instance_len)))
            return e;
    }
    return NULL;
}

static struct gn_mdns_entry *choose_neighbour_place(struct gn_mdns *m)
{
    struct gn_mdns_entry *oldest = &m->entries[0];
    for (size_t i = 0; i < GN_MDNS_NEIGHBOURS_MAX; i++) {
        struct gn_mdns_entry *e = &m->entries[i];
        if (!e->ends_at)
            return e;
        if (e->heard_at < oldest->heard_at)
            oldest = e;
    }
    return oldest;
}

static bool is_same(const struct gn_mdns_neighbour *a, const struct gn_mdns_neighbour *b)
{
    bool same = a->port == b->port && a->addrs_len == b->addrs_len &&
                gn_slice_eq(gn_slice_of(a->txt, a->txt_len), gn_slice_of(b->txt, b->txt_len));
    for (size_t i = 0; same && i < a->addrs_len; i++)
        same = gn_addr_eq(&a->addrs[i], &b->addrs[i]);
    return same;
}

static void store_neighbour(struct gn_mdns *m, const struct gn_mdns_neighbour *neighbour, uint32_t ttl_s,
                            gn_time_us now)
{
    struct gn_mdns_entry *e = find_mdns_neighbour(m, neighbour);
    if (ttl_s == 0) {
        if (e)
            e->ends_at = gn_time_min(e->ends_at, gn_time_add(now, GOODBYE));
        return;
    }
    const bool known = e && is_same(&e->who, neighbour);
    if (!e)
        e = choose_neighbour_place(m);
    *e = (struct gn_mdns_entry){.who = *neighbour,
                                .ends_at = gn_time_add(now, GN_SECONDS(ttl_s < TTL_S ? ttl_s : TTL_S)),
                                .heard_at = now,
                                .is_news = !known || e->is_news,
                                .is_repeat = known};
}

static void add_neighbour_addr(struct gn_mdns_neighbour *neighbour, const struct gn_mdns_record *r)
{
    struct gn_addr a = {.family = r->type == GN_MDNS_A ? GN_ADDR_V4 : GN_ADDR_V6, .port = neighbour->port};
    memcpy(a.ip, r->data.data, r->data.len);
    const bool usable = gn_addr_is_usable(&a) || (gn_addr_zone_is_needed(&a) && a.port != 0);
    if (!usable || gn_addr_is_loopback(&a) || neighbour->addrs_len == GN_MDNS_ADDRS_MAX)
        return;
    size_t at = neighbour->addrs_len++;
    for (; a.family == GN_ADDR_V4 && at > 0 && neighbour->addrs[at - 1].family == GN_ADDR_V6; at--)
        neighbour->addrs[at] = neighbour->addrs[at - 1];
    neighbour->addrs[at] = a;
}

/* Reads the TXT, SRV and address records of `instance`. Returns false if the message has no usable TXT record. */
static bool read_neighbour(struct gn_mdns_neighbour *neighbour, struct gn_mdns_message message,
                           const struct gn_mdns_name *instance)
{
    const struct gn_mdns_message again = message;
    struct gn_mdns_name host = {.len = 0};
    struct gn_mdns_record r;
    bool has_txt = false;
    neighbour->instance_len = instance->data[0];
    memcpy(neighbour->instance, instance->data + 1, neighbour->instance_len);
    while (gn_mdns_next_record(&message, &r)) {
        if (!gn_mdns_name_eq(&r.name, instance))
            continue;
        if (r.type == GN_MDNS_TXT && r.data.len > 0 && r.data.len <= sizeof neighbour->txt) {
            has_txt = true;
            neighbour->txt_len = (uint8_t)r.data.len;
            memcpy(neighbour->txt, r.data.data, r.data.len);
        } else if (r.type == GN_MDNS_SRV) {
            neighbour->port = r.port;
            host = r.target;
        }
    }
    message = again;
    while (neighbour->port && gn_mdns_next_record(&message, &r))
        if ((r.type == GN_MDNS_A || r.type == GN_MDNS_AAAA) && gn_mdns_name_eq(&r.name, &host))
            add_neighbour_addr(neighbour, &r);
    return has_txt;
}

/* Handles a response. Only the first service instance in it is used, because each node announces only itself. */
static void receive_response(struct gn_mdns *m, struct gn_mdns_message *message, gn_time_us now)
{
    const struct gn_mdns_message all = *message;
    struct gn_mdns_neighbour neighbour = {0};
    struct gn_mdns_record r;
    while (gn_mdns_next_record(message, &r)) {
        if (r.type != GN_MDNS_PTR || !gn_mdns_name_eq(&r.name, &m->type))
            continue;
        if (gn_mdns_name_is_child(&r.target, &m->type) && !gn_mdns_name_eq(&r.target, &m->instance) &&
            read_neighbour(&neighbour, all, &r.target))
            store_neighbour(m, &neighbour, r.ttl_s, now);
        return;
    }
}

static bool asks_for_us(const struct gn_mdns *m, const struct gn_mdns_question *q, bool *can_be_known)
{
    const bool ptr = q->type == GN_MDNS_PTR || q->type == GN_MDNS_ANY;
    *can_be_known = ptr && gn_mdns_name_eq(&q->name, &m->type);
    return *can_be_known || (ptr && m->listed && gn_mdns_name_eq(&q->name, &m->services)) ||
           gn_mdns_name_eq(&q->name, &m->instance) || (m->port && gn_mdns_name_eq(&q->name, &m->host));
}

static bool knows_us(const struct gn_mdns *m, struct gn_mdns_message *message)
{
    struct gn_mdns_record r;
    while (gn_mdns_next_record(message, &r))
        if (r.type == GN_MDNS_PTR && r.ttl_s >= TTL_S / 2 && gn_mdns_name_eq(&r.target, &m->instance))
            return true;
    return false;
}

void gn_mdns_announce(struct gn_mdns *m, gn_time_us now)
{
    gn_time_us at = random_answer_time(m, now);
    if (m->told_at) /* Send the records at most once per second (RFC 6762 section 6). */
        at = gn_time_max(at, gn_time_add(m->told_at, BURST));
    m->tell_at = gn_time_min(m->tell_at, at);
}

static void receive_query(struct gn_mdns *m, struct gn_mdns_message *message, gn_time_us now)
{
    struct gn_mdns_question q;
    bool asked = false, needed = false;
    while (gn_mdns_next_question(message, &q)) {
        bool can_be_known = false;
        if (!asks_for_us(m, &q, &can_be_known))
            continue;
        asked = true;
        needed = needed || !can_be_known;
    }
    if (asked && (needed || !knows_us(m, message)))
        gn_mdns_announce(m, now);
}

void gn_mdns_receive(struct gn_mdns *m, const uint8_t *data, size_t len, gn_time_us now)
{
    struct gn_mdns_message message;
    if (m->tell_at == GN_TIME_NEVER && m->ask_at == GN_TIME_NEVER) /* gn_mdns_begin has not been called yet. */
        return;
    if (gn_mdns_read(&message, gn_slice_of(data, len)))
        return;
    if (message.response)
        receive_response(m, &message, now);
    else
        receive_query(m, &message, now);
}

/* ---- Events ---- */

static bool give_neighbour_news(struct gn_mdns *m, struct gn_mdns_event *ev, gn_time_us now)
{
    for (size_t i = 0; i < GN_MDNS_NEIGHBOURS_MAX; i++) {
        struct gn_mdns_entry *e = &m->entries[i];
        const bool lost = e->ends_at && e->ends_at <= now;
        if (!lost && !(e->ends_at && (e->is_news || e->is_repeat)))
            continue;
        ev->type = lost ? GN_MDNS_LOST : e->is_news ? GN_MDNS_FOUND : GN_MDNS_REPEATED;
        ev->who = e->who;
        e->is_news = e->is_repeat = false;
        if (lost)
            e->ends_at = 0;
        return true;
    }
    return false;
}

void gn_mdns_step(struct gn_mdns *m, struct gn_mdns_event *ev, gn_time_us now)
{
    ev->type = GN_MDNS_NOTHING;
    ev->len = 0;
    if (give_neighbour_news(m, ev, now))
        return;
    if (m->tell_at <= now) {
        m->told_at = now;
        m->tells -= m->tells > 0;
        m->tell_at = m->tells > 0 ? gn_time_add(now, BURST) : GN_TIME_NEVER;
        ev->type = GN_MDNS_SEND;
        ev->len = write_self(m, ev->packet, false);
    } else if (m->ask_at <= now) {
        m->ask_at = gn_time_add(now, gn_delay_doubled(BURST, m->asks++, ASK_MOST));
        ev->type = GN_MDNS_SEND;
        ev->len = write_question(m, ev->packet, now);
    }
}
