/* sim/world/system/network.c - assigns addresses, and carries packets over LANs, routers and uplinks. */
#include "sim/world/system/network.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/testbed/path.h"
#include "sim/world/system/memory.h"

#define LAN_DELAY 200U
#define INTERNET_HOPS 8U  /* A packet with a lower TTL leaves its router but does not reach another site. */
#define QUEUE_MS 200U     /* The capacity of an uplink's queue, as the time that it takes to drain. */
#define FLOWS_MAX 256U    /* Sockets per router. A further socket replaces the least valuable one. */
#define RETIRED_MAX 1024U /* Addresses that are remembered after a machine or a site has lost them. */
#define FIRST_OCTET 20U   /* Site N has the public IPv4 addresses (20 + N % 50).(generation + N / 50).(N / 50).host. */
#define OCTETS 50U
#define ROUTER_HOST 1U

/* The router's state for one socket on the LAN. */
struct flow {
    struct gn_addr inside;
    struct gn_nat *nat;
    struct gn_nat_rules rules;
    gn_time_us sent_at;
    gn_time_us assured_until; /* The end of the timeout after the latest inbound packet. */
};

struct site {
    struct uplink uplink;
    uint8_t generation; /* Changes when the site is renumbered. */
    unsigned leases;
    unsigned first, end; /* The numbers of all machines at the site are in this range. */
    struct flow flows[FLOWS_MAX];
    size_t flows_len, flows_created;
    gn_time_us up_free, down_free; /* The times at which the two queues will be empty. */
    uint64_t loss_draws;
};

struct attachment {
    unsigned site;
    enum families families; /* 0 until the machine is attached. */
    uint8_t host;
    bool is_pod;
    gn_time_us isolated_until;
};

static struct {
    uint64_t seed;
    void (*deliver)(struct machine *m, struct packet *p);
    struct site sites[SITES_MAX];
    struct attachment attachments[MACHINES_MAX];
    struct {
        struct gn_addr addr;
        uint64_t *hits;
    } retired[RETIRED_MAX];
    size_t retired_len;
    struct gn_addr named[2], mainline[2];
    unsigned named_pods, response_max, response_start;
    struct gn_addr balancer; /* The family is GN_ADDR_NONE unless the name of the pods leads to a load balancer. */
    struct gn_addr balanced[MACHINES_MAX][2]; /* Its clients: each pod's main port, and one other port. */
    void (*inspect)(const struct machine *m, const struct packet *p);
    void (*receive_outside)(const struct packet *p);
    void (*carry)(unsigned from, struct packet *p);
    uint64_t refused;
    gn_time_us isolation_end; /* No pod is isolated after this time. */
    unsigned split_at;
    uint64_t *split_hits;
} network;

void network_init(uint64_t seed, void (*deliver)(struct machine *m, struct packet *p))
{
    network.seed = seed;
    network.deliver = deliver;
    for (unsigned i = 0; i < SITES_MAX; i++)
        network.sites[i].uplink =
            (struct uplink){.nat_timeout_s = 120, .delay_ms = 10, .kbit = 20000, .mtu = NETWORK_LAN_MTU};
}

struct uplink *network_uplink(unsigned site)
{
    GN_CHECK(site < SITES_MAX);
    return &network.sites[site].uplink;
}

void network_split(unsigned site, uint64_t *hits)
{
    network.split_at = site;
    network.split_hits = hits;
}

bool network_is_split(void)
{
    return network.split_at > 0;
}

/* ---- Addresses ---- */

static struct gn_addr public_addr(unsigned site, uint8_t family, uint8_t host)
{
    const uint8_t generation = network.sites[site].generation, low = (uint8_t)(site % OCTETS),
                  high = (uint8_t)(site / OCTETS);
    if (family == GN_ADDR_V4)
        return (struct gn_addr){.family = family,
                                .ip = {(uint8_t)(FIRST_OCTET + low), (uint8_t)(generation + high), high, host}};
    return (struct gn_addr){.family = family, .ip = {0x2a, low, high, generation, [15] = host}};
}

/* Returns SITES_MAX if the address belongs to no site. */
static unsigned site_of_addr(const struct gn_addr *addr)
{
    const unsigned low = addr->family == GN_ADDR_V4 ? addr->ip[0] - FIRST_OCTET : addr->ip[1];
    const unsigned site = low < OCTETS ? low + OCTETS * addr->ip[2] : SITES_MAX;
    const bool is_assigned = addr->family == GN_ADDR_V4 || addr->ip[0] == 0x2a;
    return site < SITES_MAX && is_assigned && !gn_addr_is_private(addr) ? site : SITES_MAX;
}

static void retire_addr(const struct gn_addr *addr, uint64_t *hits)
{
    if (!hits || addr->family == GN_ADDR_NONE || network.retired_len == RETIRED_MAX)
        return;
    network.retired[network.retired_len].addr = *addr;
    network.retired[network.retired_len++].hits = hits;
}

static void count_misdirected(const struct gn_addr *to)
{
    for (size_t i = 0; i < network.retired_len; i++)
        if (gn_addr_same_ip(&network.retired[i].addr, to))
            ++*network.retired[i].hits;
}

/* Half of the private LANs use the same subnet, so a private address often exists at several sites. */
static void assign_addrs(struct machine *m, uint64_t *hits)
{
    const struct attachment *a = &network.attachments[m->index];
    struct gn_addr addrs[2] = {public_addr(a->site, GN_ADDR_V4, a->host), public_addr(a->site, GN_ADDR_V6, a->host)};
    if (network.sites[a->site].uplink.nat != GN_NAT_NONE)
        addrs[0] = (struct gn_addr){.family = GN_ADDR_V4, .ip = {192, 168, (uint8_t)(a->site % 2U), a->host}};
    for (unsigned i = 0; i < 2; i++) {
        if (!(a->families >> i & 1U))
            addrs[i] = (struct gn_addr){.family = GN_ADDR_NONE};
        if (!gn_addr_eq(&m->addrs[i], &addrs[i]))
            retire_addr(&m->addrs[i], hits);
        m->addrs[i] = addrs[i];
    }
}

static void add_to_site(struct site *s, const struct machine *m)
{
    s->first = s->end == 0 || m->index < s->first ? m->index : s->first;
    s->end = m->index < s->end ? s->end : m->index + 1;
}

void network_attach(struct machine *m, unsigned site, enum families families, uint64_t *hits)
{
    struct attachment *a = &network.attachments[m->index];
    GN_CHECK(site < SITES_MAX);
    if (a->families == 0 || a->site != site)
        a->host = (uint8_t)(ROUTER_HOST + 1U + network.sites[site].leases++ % 250U);
    add_to_site(&network.sites[site], m);
    a->site = site;
    a->families = families;
    assign_addrs(m, hits);
}

void network_attach_pod(struct machine *m, const struct gn_addr *addr)
{
    const bool v6 = addr->family == GN_ADDR_V6;
    network.attachments[m->index] = (struct attachment){.families = v6 ? FAMILY_V6 : FAMILY_V4, .is_pod = true};
    add_to_site(&network.sites[0], m);
    m->addrs[v6] = *addr;
    m->addrs[!v6] = (struct gn_addr){.family = GN_ADDR_NONE};
}

void network_renumber(unsigned site, uint64_t *hits)
{
    struct site *s = &network.sites[site];
    const struct gn_addr router = public_addr(site, GN_ADDR_V4, ROUTER_HOST);
    retire_addr(&router, hits);
    s->generation++;
    for (; s->flows_len > 0; s->flows[s->flows_len].nat = NULL)
        gn_nat_free(s->flows[--s->flows_len].nat);
    for (unsigned i = 0; i < MACHINES_MAX; i++)
        if (network.attachments[i].families != 0 && network.attachments[i].site == site)
            assign_addrs(machine_at(i), hits);
}

unsigned network_site_of(const struct machine *m)
{
    return network.attachments[m->index].site;
}

enum families network_families_of(const struct machine *m)
{
    return network.attachments[m->index].families;
}

/* ---- Routers ---- */

static struct gn_nat_remote remote_of(const struct gn_addr *addr)
{
    const uint32_t ip = gn_load_u32(addr->ip) ^ (uint32_t)addr->ip[15] << 24U;
    return (struct gn_nat_remote){.ip = ip, .port = addr->port};
}

/* Like Linux, a full router first drops the mappings that get no replies. */
static bool is_replaced_before(const struct flow *a, const struct flow *b)
{
    const bool a_is_assured = a->assured_until > scheduler_now(), b_is_assured = b->assured_until > scheduler_now();
    return a_is_assured == b_is_assured ? a->sent_at < b->sent_at : b_is_assured;
}

static struct flow *flow_of(unsigned site, const struct gn_addr *inside)
{
    struct site *s = &network.sites[site];
    const bool v6 = inside->family == GN_ADDR_V6;
    bool preserve =
        v6 || (s->uplink.nat != GN_NAT_SYMMETRIC && s->uplink.nat != GN_NAT_CARRIER && !s->uplink.nat_changes_ports);
    for (size_t i = 0; i < s->flows_len; i++) {
        if (gn_addr_eq(&s->flows[i].inside, inside))
            return &s->flows[i];
        if (!v6 && s->flows[i].inside.family == GN_ADDR_V4 && s->flows[i].inside.port == inside->port)
            preserve = false; /* Only the first machine gets its own port as the external port. */
    }
    const bool is_full = s->flows_len == FLOWS_MAX;
    struct flow *f = &s->flows[is_full ? 0 : s->flows_len++];
    for (size_t i = 1; is_full && i < FLOWS_MAX; i++)
        if (is_replaced_before(&s->flows[i], f))
            f = &s->flows[i];
    gn_nat_free(f->nat);
    *f = (struct flow){.inside = *inside,
                       .rules = {.timeout_us = s->uplink.nat_timeout_s * 1000000U,
                                 .rebind_us = s->uplink.nat_rebind_us,
                                 .preserve = preserve}};
    GN_CHECK(gn_nat_new(&f->nat, &lasting_alloc, v6 ? GN_NAT_PORT_BOTH : s->uplink.nat, network.seed,
                        (uint32_t)(site << 16U | s->flows_created++)) == GN_OK);
    return f;
}

static bool translate_outbound(unsigned site, struct packet *p)
{
    uint16_t port = 0;
    if (network.sites[site].uplink.nat == GN_NAT_NONE)
        return true;
    struct flow *f = flow_of(site, &p->from);
    f->sent_at = scheduler_now();
    if (gn_nat_out(f->nat, &port, remote_of(&p->to), &f->rules, scheduler_now()) != GN_OK)
        return false;
    if (p->from.family == GN_ADDR_V4) {
        p->from = public_addr(site, GN_ADDR_V4, ROUTER_HOST);
        p->from.port = f->rules.preserve && port == GN_NAT_PORT ? f->inside.port : port;
    }
    return true;
}

static bool translate_inbound(struct packet *p)
{
    struct site *s = &network.sites[p->site];
    const struct gn_addr router = public_addr(p->site, GN_ADDR_V4, ROUTER_HOST);
    const bool v6 = p->to.family == GN_ADDR_V6;
    if (s->uplink.nat == GN_NAT_NONE)
        return true;
    for (size_t i = 0; i < s->flows_len; i++) {
        struct flow *f = &s->flows[i];
        if (v6 ? !gn_addr_eq(&f->inside, &p->to) : f->inside.family != GN_ADDR_V4 || !gn_addr_same_ip(&router, &p->to))
            continue;
        /* Every flow is offered the packet, but only the flow that owns the port may suffer a clash. */
        const bool is_own_port = f->rules.preserve && p->to.port == f->inside.port;
        if (f->rules.preserve && !is_own_port && p->to.port == GN_NAT_PORT)
            continue; /* gn_nat calls every preserved port GN_NAT_PORT. */
        f->rules.clashes = s->uplink.nat_clashes && !v6 && is_own_port;
        if (gn_nat_in(f->nat, remote_of(&p->from), is_own_port ? GN_NAT_PORT : p->to.port, &f->rules,
                      scheduler_now())) {
            p->to = f->inside;
            f->assured_until = scheduler_now() + f->rules.timeout_us;
            return true;
        }
    }
    return false;
}

/* ---- Packets ---- */

static gn_time_us drop(uint64_t *hits)
{
    if (hits)
        ++*hits;
    return GN_TIME_NEVER;
}

/* Returns the time at which the packet has crossed the site's uplink, or GN_TIME_NEVER if the uplink drops it. */
static gn_time_us cross_uplink(unsigned site, const struct packet *p, bool outbound)
{
    struct site *s = &network.sites[site];
    const struct uplink *u = &s->uplink;
    const uint32_t bytes = (uint32_t)p->len + (p->to.family == GN_ADDR_V4 ? 28U : 48U);
    if (u->down || p->to.family == u->dead_family)
        return drop(u->down_hits);
    if (bytes > u->mtu && !p->may_fragment)
        return drop(u->mtu_hits);
    if (u->loss_ppm > 0 && gn_draw_hit(gn_draw(network.seed, site, GN_DRAW_LOSS, s->loss_draws++), u->loss_ppm))
        return drop(u->loss_hits);
    const gn_time_us sent = gn_path_queue(outbound ? &s->up_free : &s->down_free, u->kbit, u->kbit * QUEUE_MS / 8U,
                                          bytes, false, scheduler_now());
    return sent == GN_TIME_NEVER ? sent : sent + GN_MS(u->delay_ms);
}

static void forward(struct packet *p, void (*run)(struct event *e), gn_time_us at)
{
    p->arrival.run = run;
    if (at == GN_TIME_NEVER)
        free(p);
    else
        scheduler_add(&p->arrival, at);
}

static struct packet *new_packet(unsigned site, const struct gn_addr *from, const struct gn_addr *to,
                                 struct gn_slice data)
{
    struct packet *p = gn_alloc_resize(&lasting_alloc, NULL, sizeof *p + data.len);
    GN_CHECK(p);
    *p = (struct packet){.from = *from, .to = *to, .site = site, .len = data.len};
    memcpy(p->data, data.data, data.len);
    return p;
}

static bool is_multicast(const struct gn_addr *addr)
{
    return addr->family == GN_ADDR_V4 ? addr->ip[0] >> 4U == 14U : addr->ip[0] == 0xffU;
}

void network_isolate_pod(const struct machine *m, gn_time_us until)
{
    network.attachments[m->index].isolated_until = until;
    if (until != GN_TIME_NEVER)
        network.isolation_end = gn_time_max(network.isolation_end, until);
}

/* Returns the end of the isolation of the pod that has this address, or 0 if no such pod is isolated. */
static gn_time_us isolation_of(const struct gn_addr *addr)
{
    for (unsigned i = 0; i < MACHINES_MAX && scheduler_now() < network.isolation_end; i++)
        if (network.attachments[i].isolated_until > scheduler_now() &&
            gn_addr_same_ip(&machine_at(i)->addrs[addr->family == GN_ADDR_V6], addr))
            return network.attachments[i].isolated_until;
    return 0;
}

static bool may_cross(gn_time_us isolation, gn_time_us other)
{
    return isolation == other || isolation == GN_TIME_NEVER || other == GN_TIME_NEVER;
}

static void on_lan(struct event *e)
{
    struct packet *p = GN_CONTAINER_OF(e, struct packet, arrival);
    for (unsigned i = network.sites[p->site].first; i < network.sites[p->site].end; i++) {
        const struct gn_addr *own =
            network.attachments[i].site == p->site ? machine_addr(machine_at(i), p->to.family) : NULL;
        if (own && is_multicast(&p->to)) {
            network.deliver(machine_at(i), new_packet(p->site, &p->from, &p->to, gn_slice_of(p->data, p->len)));
        } else if (own && gn_addr_same_ip(own, &p->to) && may_cross(isolation_of(own), p->isolation)) {
            network.deliver(machine_at(i), p);
            return;
        }
    }
    count_misdirected(&p->to);
    free(p);
}

static void on_router(struct event *e)
{
    struct packet *p = GN_CONTAINER_OF(e, struct packet, arrival);
    if (translate_inbound(p)) {
        on_lan(e);
        return;
    }
    network.refused++;
    count_misdirected(&p->to);
    free(p);
}

void network_set_carrier(void (*carry)(unsigned from, struct packet *p))
{
    network.carry = carry;
}

void network_arrive(struct packet *p, gn_time_us at)
{
    forward(p, on_router, at);
}

uint64_t network_refused(void)
{
    return network.refused;
}

static void on_internet(struct event *e)
{
    struct packet *p = GN_CONTAINER_OF(e, struct packet, arrival);
    if (p->site == SITES_MAX) {
        network.receive_outside(p);
        free(p);
        return;
    }
    forward(p, on_router, cross_uplink(p->site, p, false));
}

void network_set_outside(void (*inspect)(const struct machine *m, const struct packet *p),
                         void (*receive)(const struct packet *p))
{
    network.inspect = inspect;
    network.receive_outside = receive;
}

void network_send_from_outside(const struct gn_addr *from, const struct gn_addr *to, struct gn_slice data,
                               gn_time_us delay)
{
    struct packet *p = new_packet(site_of_addr(to), from, to, data);
    p->may_fragment = true;
    forward(p, on_internet, scheduler_now() + delay);
}

static bool traces_packets;

void network_trace_packets(bool on)
{
    traces_packets = on;
}

static void trace_packet(const struct machine *m, const struct packet *p)
{
    char to[GN_ADDR_TEXT_MAX];
    gn_addr_print(to, &p->to);
    world_trace("    node %u sends %zu bytes from port %u to %s", m->index, p->len, p->from.port, to);
}

static const struct gn_addr *backend_of(const struct gn_addr *client)
{
    const uint64_t draw = gn_draw(network.seed, remote_of(client).ip, GN_DRAW_LOSS, client->port);
    return &machine_at((unsigned)(draw % network.named_pods))->addrs[client->family == GN_ADDR_V6];
}

/* The balancer chooses a pod from the hash of the client's address and port. That pod sees the client's own address.
 * Its packets return from the balancer's address, until the client contacts the pod directly. */
static void translate_balanced(const struct machine *m, struct packet *p)
{
    struct gn_addr *client = &network.balanced[m->index][p->from.port != p->to.port];
    if (gn_addr_same_ip(&p->to, &network.balancer)) {
        *client = p->from;
        memcpy(p->to.ip, backend_of(client)->ip, sizeof p->to.ip);
        return;
    }
    if (gn_addr_eq(client, &p->from) && gn_addr_same_ip(backend_of(client), &p->to) && !gn_addr_eq(client, &p->to))
        *client = (struct gn_addr){.family = GN_ADDR_NONE};
    for (unsigned i = 0; i < MACHINES_MAX && gn_addr_same_ip(backend_of(&p->to), &p->from); i++)
        if (gn_addr_eq(&network.balanced[i][0], &p->to) || gn_addr_eq(&network.balanced[i][1], &p->to))
            memcpy(p->from.ip, network.balancer.ip, sizeof p->from.ip);
}

void network_send(struct machine *m, const struct gn_addr *from, const struct gn_addr *to, struct gn_slice data,
                  unsigned ttl)
{
    const unsigned site = network_site_of(m);
    struct packet *p = new_packet(site, from, to, data);
    if (traces_packets)
        trace_packet(m, p);
    if (network.inspect)
        network.inspect(m, p);
    world_count_packet();
    world_hash(to->ip, sizeof to->ip);
    world_hash(data.data, data.len);
    p->isolation = isolation_of(from);
    if (network.balancer.family == to->family)
        translate_balanced(m, p);
    if (is_multicast(to) || machine_is_on_link(m, to) || network.attachments[m->index].is_pod) {
        forward(p, on_lan, scheduler_now() + LAN_DELAY);
        return;
    }
    /* As with most home routers, a packet for the router's own public address does not return to the LAN. */
    p->site = site_of_addr(to);
    const bool leaves = !gn_addr_is_private(to) && p->site != site && translate_outbound(site, p);
    const bool expires = ttl > 0 && ttl < INTERNET_HOPS;
    if (leaves && network.carry) {
        p->site = expires ? SITES_MAX : p->site;
        network.carry(site, p);
        return;
    }
    gn_time_us at = leaves ? cross_uplink(site, p, true) : GN_TIME_NEVER;
    if (leaves && (site < network.split_at) != (p->site < network.split_at))
        at = drop(network.split_hits);
    forward(p, on_internet, expires ? GN_TIME_NEVER : at);
}

/* ---- Names ---- */

void network_publish_name(const struct machine *m)
{
    memcpy(network.named, m->addrs, sizeof network.named);
}

void network_publish_mainline(const struct gn_addr addrs[2])
{
    memcpy(network.mainline, addrs, sizeof network.mainline);
}

void network_publish_pods(unsigned count)
{
    network.named_pods = count;
}

void network_limit_responses(unsigned addrs)
{
    network.response_max = addrs;
}

void network_balance_pods(const struct gn_addr *addr)
{
    network.balancer = *addr;
}

/* As in the C library, the addresses of the caller's own subnet are first (RFC 6724, rule 9). */
static int resolve_pods(const struct machine *m, struct gn_addr out[MACHINES_MAX])
{
    int len = 0;
    if (network.balancer.family != GN_ADDR_NONE) {
        out[0] = network.balancer;
        return 1;
    }
    network.response_start++;
    for (unsigned pass = 0; pass < 2; pass++) {
        for (unsigned i = 0; i < network.named_pods; i++) {
            if (network.response_max > 0 && (i + network.response_start) % network.named_pods >= network.response_max)
                continue;
            const struct gn_addr *addr = &machine_at(i)->addrs[network.attachments[i].families == FAMILY_V6];
            if (machine_is_on_link(m, addr) == (pass == 0))
                out[len++] = *addr;
        }
    }
    return len;
}

int network_resolve(const struct machine *m, struct gn_addr out[MACHINES_MAX], const char *name)
{
    int len = 0;
    if (network.sites[network_site_of(m)].uplink.down)
        return -1;
    if (strcmp(name, NETWORK_PODS_NAME) == 0)
        return resolve_pods(m, out);
    const struct gn_addr *named = strcmp(name, NETWORK_SEED_NAME) == 0       ? network.named
                                  : strcmp(name, NETWORK_MAINLINE_NAME) == 0 ? network.mainline
                                                                             : NULL;
    for (unsigned i = 2; i-- > 0 && named;)
        if (named[i].family != GN_ADDR_NONE && m->addrs[i].family != GN_ADDR_NONE)
            out[len++] = named[i];
    return len;
}
