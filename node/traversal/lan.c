/* node/traversal/lan.c - runs an mDNS engine on each LAN interface, and queries each node that it discovers. */
#include "node/traversal/lan.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/addr_zone.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "base/ratelimit.h"
#include "node/host/host.h"
#include "node/loop/loop.h"
#include "node/traversal/os_multicast.h"
#include "transport/mdns/txt_record.h"

#define DATAGRAM_MAX 9000U /* The largest mDNS packet (RFC 6762, section 17). */
#define READS_MAX 32U      /* The most datagrams to read from one socket in one loop iteration. */
/* Maximum number of discovered neighbours that are queried per second. This limits the traffic that a node can
 * trigger by announcing fake neighbours. */
#define DIALS_PER_S 1U
#define DIALS_BURST GN_TRAVERSAL_NEIGHBOURS_MAX
#define RETRY_MS 30000U
#define TRIES_MAX 5U
#define AWAITED_MAX 8U /* Further queries to the LAN are not watched. */
#define REPLY_WAIT GN_MS(150)
/* After a burst, a node repeats its announcement only once in this number of seconds. */
#define REPEAT_EVERY_S 10U
#define REPEAT_BURST 3U
#define OPENERS_PER_S 8U

enum { V4, V6, FAMILIES };
static const uint8_t family_of[FAMILIES] = {GN_ADDR_V4, GN_ADDR_V6};

struct link {
    struct gn_traversal_lan *lan;
    struct gn_multicast_link where;
    struct gn_mdns engine;
    uint8_t datagram[DATAGRAM_MAX];
    int fds[FAMILIES]; /* One socket per address family, or -1 if that family is not used. */
    uv_poll_t polls[FAMILIES];
    struct gn_group group;
    struct gn_alarm timer;
};

struct neighbour {
    struct gn_contact contact; /* The neighbour's id, and the LAN address at which it is queried. */
    const struct link *link;
    unsigned tries; /* The number of consecutive queries without a response. */
    bool answered;
};

struct gn_traversal_lan {
    struct gn_traversal_lan_config config;
    struct gn_rng rng;
    struct link *links[GN_MULTICAST_LINKS_MAX];
    size_t links_len;
    struct neighbour neighbours[GN_TRAVERSAL_NEIGHBOURS_MAX];
    size_t neighbours_len;
    struct gn_ratelimit dials, repeats, openers;
    struct gn_host_observer observer;
    struct {
        struct gn_addr addr;
        gn_time_us due;
    } awaited[AWAITED_MAX]; /* The addresses in the LAN that owe a reply. */
    size_t awaited_len;
    struct gn_group group; /* Each interface and each running query hold the group. */
    struct gn_alarm retry, reply_timer;
};

static void free_lan(void *data)
{
    struct gn_traversal_lan *l = data;
    gn_rng_wipe(&l->rng);
    gn_alloc_free(l->config.alloc, l);
}

/* ---- Neighbours ---- */

struct dial {
    struct gn_traversal_lan *lan;
    struct gn_contact to;
};

static struct neighbour *find_neighbour(struct gn_traversal_lan *l, const struct gn_id *id)
{
    for (size_t i = 0; i < l->neighbours_len; i++)
        if (gn_id_eq(&l->neighbours[i].contact.id, id))
            return &l->neighbours[i];
    return NULL;
}

static void on_dialled(void *data, const struct gn_op_event *ev)
{
    struct dial *d = data;
    struct gn_traversal_lan *l = d->lan;
    if (ev->type != GN_OPEV_DONE)
        return;
    struct neighbour *n = gn_group_is_closing(&l->group) ? NULL : find_neighbour(l, &d->to.id);
    if (n && gn_addr_eq(&n->contact.addr, &d->to.addr)) {
        if (!ev->err && !n->answered)
            GN_LOG(l->config.log, GN_LOG_INFO, "local.found", GN_F_ID("id", &d->to.id), GN_F_ADDR("addr", &d->to.addr));
        n->answered = !ev->err;
        n->tries = ev->err ? n->tries + 1 : 0;
    }
    gn_alloc_free(l->config.alloc, d);
    gn_group_release(&l->group);
}

/* Queries a discovered neighbour. If the routing table is empty, the node joins the network through the neighbour.
 * Otherwise a ping is enough to add it to the table. */
static void dial_neighbour(struct gn_traversal_lan *l, const struct gn_contact *to)
{
    const bool alone = gn_overlay_peers_len(gn_host_overlay(l->config.host)) == 0;
    gn_op_id op = 0;
    struct dial *d =
        gn_ratelimit_take(&l->dials, 1, gn_os_clock_now()) ? gn_alloc_zeroed(l->config.alloc, 1, sizeof *d) : NULL;
    if (!d) /* The retry timer queries this neighbour later. */
        return;
    *d = (struct dial){.lan = l, .to = *to};
    const struct gn_command command = {.type = alone ? GN_CMD_BOOTSTRAP : GN_CMD_PING, .contact = *to};
    if (gn_host_command(l->config.host, &op, &command, on_dialled, d)) {
        gn_alloc_free(l->config.alloc, d);
        return;
    }
    gn_group_hold(&l->group);
}

static void on_retry(void *data)
{
    struct gn_traversal_lan *l = data;
    const bool alone = gn_overlay_peers_len(gn_host_overlay(l->config.host)) == 0;
    for (size_t i = 0; i < l->neighbours_len; i++) {
        const struct neighbour *n = &l->neighbours[i];
        if (alone || (!n->answered && n->tries < TRIES_MAX))
            dial_neighbour(l, &n->contact);
    }
}

static bool can_dial(const struct link *link, const struct gn_addr *addr)
{
    struct gn_addr bound[2], zoned = *addr;
    const size_t len = gn_host_listen(link->lan->config.host, bound);
    gn_addr_zone_pack(&zoned, link->where.index);
    for (size_t i = 0; i < len; i++)
        if (bound[i].family == addr->family)
            return gn_addr_is_usable(&zoned) && gn_multicast_is_on_link(&link->where, addr);
    return false;
}

/* Sends a datagram that the neighbour ignores, so that this host's firewall admits the neighbour's packets. */
static void open_firewall(struct gn_traversal_lan *l, const struct gn_addr *to)
{
    static const uint8_t opener[1] = {0};
    if (!gn_ratelimit_take(&l->openers, 1, gn_os_clock_now()))
        return;
    gn_host_note_sent(l->config.host, to);
    gn_uv_udp_send_now(gn_host_udp(l->config.host), to, 0, opener, sizeof opener);
}

static void on_announcement(struct link *link, const struct gn_mdns_neighbour *who, bool is_repeat)
{
    struct gn_traversal_lan *l = link->lan;
    struct gn_txt_record record;
    size_t at = 0;
    if (gn_txt_record_read(&record, who, l->config.net_id, l->config.own_network) ||
        gn_id_eq(&record.id, gn_host_id(l->config.host)))
        return;
    while (at < record.addrs_len && !can_dial(link, &record.addrs[at]))
        at++;
    if (at == record.addrs_len)
        return;
    gn_addr_zone_pack(&record.addrs[at], link->where.index);
    open_firewall(l, &record.addrs[at]);
    if (is_repeat)
        return;
    struct neighbour *n = find_neighbour(l, &record.id);
    if (n && n->answered && gn_addr_eq(&n->contact.addr, &record.addrs[at]))
        return; /* The neighbour is already known at this address, possibly through another interface. */
    if (!n && l->neighbours_len == GN_TRAVERSAL_NEIGHBOURS_MAX)
        return; /* The list is full, and that many neighbours are enough to join the network. */
    if (!n)
        n = &l->neighbours[l->neighbours_len++];
    *n = (struct neighbour){.contact = {.id = record.id, .addr = record.addrs[at]}, .link = link};
    dial_neighbour(l, &n->contact);
}

static void remove_neighbours(struct gn_traversal_lan *l, const struct link *link, const struct gn_id *id)
{
    for (size_t i = l->neighbours_len; i-- > 0;) {
        const struct neighbour *n = &l->neighbours[i];
        if (n->link == link && (!id || gn_id_eq(&n->contact.id, id)))
            l->neighbours[i] = l->neighbours[--l->neighbours_len];
    }
}

static void lose_neighbour(struct link *link, const struct gn_mdns_neighbour *who)
{
    struct gn_traversal_lan *l = link->lan;
    struct gn_txt_record record;
    if (gn_txt_record_read(&record, who, l->config.net_id, l->config.own_network))
        return;
    GN_LOG(l->config.log, GN_LOG_DEBUG, "local.lost", GN_F_ID("id", &record.id));
    remove_neighbours(l, link, &record.id);
}

size_t gn_traversal_lan_neighbours(const struct gn_traversal_lan *l, struct gn_contact out[GN_TRAVERSAL_NEIGHBOURS_MAX])
{
    size_t len = 0;
    for (size_t i = 0; i < l->neighbours_len; i++)
        if (l->neighbours[i].answered)
            out[len++] = l->neighbours[i].contact;
    return len;
}

/* ---- One network interface ---- */

static void send_all(const struct link *link, const uint8_t *data, size_t len)
{
    for (unsigned f = 0; f < FAMILIES; f++)
        if (link->fds[f] >= 0 && !gn_multicast_send(link->fds[f], &link->where, family_of[f], data, len))
            GN_LOG(link->lan->config.log, GN_LOG_DEBUG, "local.unsent", GN_F_STR("interface", link->where.name),
                   GN_F_STR("why", strerror(errno)));
}

static void step_mdns_link(struct link *link)
{
    const gn_time_us now = gn_os_clock_now();
    struct gn_mdns_event ev;
    for (gn_mdns_step(&link->engine, &ev, now); ev.type != GN_MDNS_NOTHING; gn_mdns_step(&link->engine, &ev, now)) {
        if (ev.type == GN_MDNS_SEND)
            send_all(link, ev.packet, ev.len);
        else if (ev.type == GN_MDNS_LOST)
            lose_neighbour(link, &ev.who);
        else
            on_announcement(link, &ev.who, ev.type == GN_MDNS_REPEATED);
    }
    const gn_time_us wait = gn_time_sub(gn_mdns_deadline(&link->engine), now);
    gn_alarm_after(&link->timer, GN_MS(wait / GN_MS(1) + 1));
}

static void on_timer(void *data)
{
    step_mdns_link(data);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct link *link = poll->data;
    const int fd = link->fds[poll - link->polls];
    size_t len = 1;
    (void)events;
    if (status < 0) /* libuv stops the handle when the socket has an error. The next read clears the error. */
        (void)uv_poll_start(poll, UV_READABLE, on_readable);
    for (unsigned i = 0; i < READS_MAX && len > 0; i++) {
        uint16_t port = 0;
        len = gn_multicast_receive(fd, link->datagram, sizeof link->datagram, &port);
        if (len > 0 && port == GN_MDNS_PORT) /* Accept only packets from the mDNS port (RFC 6762). */
            gn_mdns_receive(&link->engine, link->datagram, len, gn_os_clock_now());
    }
    step_mdns_link(link);
}

static void free_link(void *data)
{
    struct link *link = data;
    struct gn_traversal_lan *l = link->lan;
    for (unsigned f = 0; f < FAMILIES; f++)
        if (link->fds[f] >= 0)
            (void)close(link->fds[f]);
    gn_alloc_free(l->config.alloc, link);
    gn_group_release(&l->group);
}

static void close_link(struct link *link)
{
    uint8_t packet[GN_MDNS_PACKET_MAX];
    send_all(link, packet, gn_mdns_goodbye(&link->engine, packet));
    remove_neighbours(link->lan, link, NULL);
    for (unsigned f = 0; f < FAMILIES; f++)
        if (link->fds[f] >= 0)
            gn_group_close_handle(&link->group, &link->polls[f]);
    gn_group_close(&link->group, NULL, NULL);
}

/* Fills `record` with the addresses on this interface at which the host is listening. */
static void choose_addrs(struct gn_txt_record *record, const struct gn_multicast_link *where,
                         const struct gn_host *host)
{
    static const uint8_t any[16] = {0};
    struct gn_addr bound[2];
    const size_t len = gn_host_listen(host, bound);
    record->addrs_len = 0;
    for (size_t i = 0; i < len; i++)
        for (size_t j = 0; j < where->addrs_len && record->addrs_len < GN_MDNS_ADDRS_MAX; j++) {
            struct gn_addr a = where->addrs[j].addr;
            if (a.family != bound[i].family ||
                (memcmp(bound[i].ip, any, sizeof any) != 0 && !gn_addr_same_ip(&bound[i], &a)))
                continue;
            a.port = bound[i].port;
            record->addrs[record->addrs_len++] = a;
        }
}

/* Removes the addresses whose port differs from the first one, because an SRV record holds only one port. */
static void keep_one_port(struct gn_txt_record *record)
{
    size_t len = 0;
    for (size_t i = 0; i < record->addrs_len; i++)
        if (record->addrs[i].port == record->addrs[0].port)
            record->addrs[len++] = record->addrs[i];
    record->addrs_len = len;
}

static bool set_up_engine(struct link *link)
{
    struct gn_traversal_lan *l = link->lan;
    struct gn_txt_record record = {.id = *gn_host_id(l->config.host)};
    struct gn_txt_record_text text;
    choose_addrs(&record, &link->where, l->config.host);
    if (record.addrs_len == 0)
        return false;
    if (!l->config.own_network)
        keep_one_port(&record);
    gn_txt_record_write(&text, &record, l->config.net_id, l->config.own_network, &l->rng);
    const struct gn_mdns_config config = {.service = text.service,
                                          .instance = text.instance,
                                          .txt = gn_slice_of(text.txt, text.txt_len),
                                          .port = l->config.own_network ? 0 : record.addrs[0].port,
                                          .listed = !l->config.own_network};
    if (gn_mdns_init(&link->engine, &config, &l->rng))
        return false;
    gn_mdns_begin(&link->engine, record.addrs, record.addrs_len, gn_os_clock_now());
    return true;
}

/* Opens an mDNS socket for each address family that is announced on the interface. Returns false if no socket is
 * open. */
static bool open_sockets(struct link *link)
{
    bool open = false;
    for (unsigned f = 0; f < FAMILIES; f++) {
        bool wanted = false;
        for (size_t i = 0; i < link->engine.addrs_len; i++)
            wanted = wanted || link->engine.addrs[i].family == family_of[f];
        link->fds[f] = wanted ? gn_multicast_open(&link->where, family_of[f]) : -1;
        if (wanted && link->fds[f] < 0)
            GN_LOG(link->lan->config.log, GN_LOG_WARN, "local.unavailable", GN_F_STR("interface", link->where.name),
                   GN_F_STR("why", strerror(errno)));
        open = open || link->fds[f] >= 0;
    }
    return open;
}

static void open_link(struct gn_traversal_lan *l, const struct gn_multicast_link *where)
{
    struct link *link = gn_alloc_zeroed(l->config.alloc, 1, sizeof *link);
    if (!link)
        return;
    link->lan = l;
    link->where = *where;
    if (!set_up_engine(link) || !open_sockets(link)) {
        gn_alloc_free(l->config.alloc, link);
        return;
    }
    gn_group_init(&link->group, l->config.loop, NULL, free_link, link);
    gn_alarm_init(&link->timer, &link->group, on_timer, link);
    for (unsigned f = 0; f < FAMILIES; f++) {
        if (link->fds[f] < 0)
            continue;
        (void)uv_poll_init(l->config.loop, &link->polls[f], link->fds[f]);
        link->polls[f].data = link;
        (void)uv_poll_start(&link->polls[f], UV_READABLE, on_readable);
    }
    l->links[l->links_len++] = link;
    gn_group_hold(&l->group);
    step_mdns_link(link);
}

/* ---- Queries without a reply ---- */

static struct link *link_towards(const struct gn_traversal_lan *l, const struct gn_addr *addr)
{
    for (size_t i = 0; i < l->links_len; i++)
        if (gn_multicast_is_on_link(&l->links[i]->where, addr))
            return l->links[i];
    return NULL;
}

static void await_reply(void *owner, const struct gn_addr *to)
{
    struct gn_traversal_lan *l = owner;
    if (l->neighbours_len == 0 || l->awaited_len == AWAITED_MAX || !link_towards(l, to))
        return;
    l->awaited[l->awaited_len].addr = *to;
    l->awaited[l->awaited_len++].due = gn_time_add(gn_os_clock_now(), REPLY_WAIT);
    gn_alarm_within(&l->reply_timer, REPLY_WAIT);
}

static void stop_awaiting(void *owner, const struct gn_seal_event *ev)
{
    struct gn_traversal_lan *l = owner;
    for (size_t i = l->awaited_len; i-- > 0;)
        if (gn_addr_eq(&l->awaited[i].addr, &ev->addr))
            l->awaited[i] = l->awaited[--l->awaited_len];
}

static void on_reply_timer(void *data)
{
    struct gn_traversal_lan *l = data;
    const gn_time_us now = gn_os_clock_now();
    for (size_t i = l->awaited_len; i-- > 0;) {
        if (now < l->awaited[i].due) {
            gn_alarm_within(&l->reply_timer, l->awaited[i].due - now + GN_MS(1));
            continue;
        }
        struct link *link = link_towards(l, &l->awaited[i].addr);
        l->awaited[i] = l->awaited[--l->awaited_len];
        if (link && link->engine.tell_at == GN_TIME_NEVER && gn_ratelimit_take(&l->repeats, REPEAT_EVERY_S, now)) {
            gn_mdns_announce(&link->engine, now);
            gn_alarm_soon(&link->timer);
        }
    }
}

/* ---- Network changes, startup and shutdown ---- */

static bool is_same_link(const struct gn_multicast_link *a, const struct gn_multicast_link *b)
{
    bool same = a->index == b->index && a->addrs_len == b->addrs_len;
    for (size_t i = 0; same && i < a->addrs_len; i++)
        same = gn_addr_eq(&a->addrs[i].addr, &b->addrs[i].addr) && a->addrs[i].prefix == b->addrs[i].prefix;
    return same;
}

void gn_traversal_lan_network_changed(struct gn_traversal_lan *l)
{
    struct gn_multicast_link now[GN_MULTICAST_LINKS_MAX];
    const size_t len = gn_multicast_links(now);
    bool known[GN_MULTICAST_LINKS_MAX] = {false};
    for (size_t i = l->links_len; i-- > 0;) {
        size_t j = 0;
        while (j < len && !is_same_link(&l->links[i]->where, &now[j]))
            j++;
        if (j < len) {
            known[j] = true;
            continue;
        }
        close_link(l->links[i]);
        l->links[i] = l->links[--l->links_len];
    }
    for (size_t j = 0; j < len; j++)
        if (!known[j] && l->links_len < GN_MULTICAST_LINKS_MAX)
            open_link(l, &now[j]);
}

enum gn_err gn_traversal_lan_new(struct gn_traversal_lan **out, const struct gn_traversal_lan_config *config)
{
    struct gn_traversal_lan *l = gn_alloc_zeroed(config->alloc, 1, sizeof *l);
    *out = NULL;
    if (!l)
        return GN_E_NO_MEMORY;
    const enum gn_err err = gn_os_random_seed(&l->rng);
    if (err) {
        gn_alloc_free(config->alloc, l);
        return err;
    }
    l->config = *config;
    gn_ratelimit_init(&l->dials, DIALS_PER_S, DIALS_BURST, gn_os_clock_now());
    gn_ratelimit_init(&l->repeats, 1, (uint64_t)REPEAT_BURST * REPEAT_EVERY_S, gn_os_clock_now());
    gn_ratelimit_init(&l->openers, OPENERS_PER_S, GN_TRAVERSAL_NEIGHBOURS_MAX, gn_os_clock_now());
    l->observer = (struct gn_host_observer){.on_query_sent = await_reply, .on_received = stop_awaiting, .owner = l};
    gn_host_observe(config->host, &l->observer);
    gn_group_init(&l->group, config->loop, NULL, free_lan, l);
    gn_alarm_init(&l->reply_timer, &l->group, on_reply_timer, l);
    gn_alarm_init(&l->retry, &l->group, on_retry, l);
    gn_alarm_repeat(&l->retry, GN_MS(RETRY_MS), GN_MS(RETRY_MS));
    gn_traversal_lan_network_changed(l);
    *out = l;
    return GN_OK;
}

void gn_traversal_lan_close(struct gn_traversal_lan *l)
{
    if (!l)
        return;
    gn_list_remove(&l->observer.node);
    gn_group_close(&l->group, NULL, NULL);
    for (size_t i = 0; i < l->links_len; i++)
        close_link(l->links[i]);
    l->links_len = 0;
}
