/* node/observe/export.c - groups the observed peers by subnet, fits a churn model, and prints a simulator scenario. */
#include "node/observe/export.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/minmax.h"

/* The following limits keep the export within the ranges that the simulator accepts in a scenario file. */
#define SITES_MAX 6U
#define NODES_MIN 20U
/* Maximum number of nodes in an exported scenario. More nodes would take too long to simulate. */
#define NODES_MAX 10000U
#define MEAN_MAX_S (UINT64_C(30) * 86400U)
#define RTT_MAX_US 60000000U

#define WITHIN_SITE_US 1000U
/* Minimum number of peers that must have gone offline before the mean session length is estimated. */
#define DEPARTURES_MIN 3U

const char *const gn_export_names[GN_EXPORT_FILES] = {"swarm.ini", "latency.csv", "sessions.csv"};

const char *const gn_export_biases[] = {
    "Routing tables prefer long-lived peers, and a departure can go unnoticed for up to an hour, so churn is too low.",
    "Sessions shorter than 30 s are missed. A peer that is evicted, or an outage of this node, counts as a departure.",
    "Peers behind a NAT are seen only while they are connected to this node, so their share is usually too low.",
    "NAT types are guessed: symmetric for relayed peers, and port-restricted for others outside the routing table.",
    "Round-trip times were measured only from this node. The time between two sites is the larger of their two times.",
    "Packet loss, bandwidth and the workload were not measured. The workload in the scenario is an example.",
    NULL,
};

struct printer {
    struct gn_buffer *out;
    const struct gn_alloc *alloc;
    bool failed;
};

__attribute__((format(printf, 2, 3))) static void put_text(struct printer *p, const char *format, ...)
{
    char line[400];
    va_list args;

    va_start(args, format);
    const int len = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    if (len < 0 || (size_t)len >= sizeof line || !gn_buffer_append(p->out, p->alloc, line, (size_t)len))
        p->failed = true;
}

/* ---- Grouping peers into sites by subnet ---- */

/* A site is the group of peers in one /24 (IPv4) or /48 (IPv6) subnet. If there are too many subnets, the last site
 * combines the smallest ones. */
struct site {
    struct gn_addr addr; /* The address of one of the peers. */
    uint32_t peers, measured, percent;
    uint64_t rtt_sum_us;
    bool is_mixed;
};

struct sites {
    struct site list[GN_PEER_HISTORY_PEERS];
    size_t len;
};

static int by_size(const void *a, const void *b)
{
    const struct site *x = a, *y = b;
    const uint64_t one = gn_addr_group(&x->addr), other = gn_addr_group(&y->addr);

    return x->peers != y->peers ? (x->peers < y->peers) - (x->peers > y->peers) : (one > other) - (one < other);
}

static void add_to_site(struct sites *s, const struct gn_observed_peer *p)
{
    size_t i = 0;

    while (i < s->len && gn_addr_group(&s->list[i].addr) != gn_addr_group(&p->addr))
        i++;
    s->len += i == s->len;
    s->list[i].addr = p->addr;
    s->list[i].peers++;
    s->list[i].measured += p->rtt_us > 0;
    s->list[i].rtt_sum_us += p->rtt_us < RTT_MAX_US ? p->rtt_us : RTT_MAX_US;
}

static void find_sites(struct sites *s, const struct gn_peer_history *h)
{
    uint32_t peers = 0, rest = 100;

    for (size_t i = 0; i < h->peers_len; i++) {
        if (h->peers[i].addr.family != GN_ADDR_NONE) {
            add_to_site(s, &h->peers[i]);
            peers++;
        }
    }
    qsort(s->list, s->len, sizeof *s->list, by_size);
    for (struct site *last = &s->list[SITES_MAX - 1U]; s->len > SITES_MAX; s->len--) {
        last->peers += s->list[s->len - 1U].peers;
        last->measured += s->list[s->len - 1U].measured;
        last->rtt_sum_us += s->list[s->len - 1U].rtt_sum_us;
        last->is_mixed = true;
    }
    /* Give every site 1% of the nodes, and divide the remainder in proportion to each site's number of peers. */
    rest -= (uint32_t)s->len;
    for (size_t i = 0; i < s->len && peers > 0; i++) {
        const uint32_t share = (rest * s->list[i].peers + peers / 2U) / peers;
        s->list[i].percent = 1U + share;
        rest -= share;
        peers -= s->list[i].peers;
    }
}

static uint64_t site_rtt(const struct site *s)
{
    return s->measured > 0 ? s->rtt_sum_us / s->measured : WITHIN_SITE_US;
}

/* Prints the table of round-trip times between sites. Only the times from this node to each site were measured. The
 * time between two sites is estimated as the larger of their two measured times, which is the middle of the range
 * that the triangle inequality allows. */
static void put_latency(struct printer *p, const struct sites *s)
{
    for (size_t i = 0; i < s->len; i++)
        put_text(p, ",site%zu", i + 1U);
    for (size_t i = 0; i < s->len; i++) {
        put_text(p, "\nsite%zu", i + 1U);
        for (size_t j = 0; j < s->len; j++) {
            uint64_t us = gn_time_max(site_rtt(&s->list[i]), site_rtt(&s->list[j]));
            us = i == j && !s->list[i].is_mixed ? gn_time_min(us, WITHIN_SITE_US) : us;
            put_text(p, ",%" PRIu64 ".%02" PRIu64, us / 1000U, us % 1000U / 10U);
        }
    }
    put_text(p, "\n");
}

static void put_sites(struct printer *p, const struct sites *s)
{
    put_text(p, "\n[network]\nlatency = %s\n\n[regions]\n", gn_export_names[GN_EXPORT_LATENCY]);
    for (size_t i = 0; i < s->len; i++) {
        const struct site *site = &s->list[i];
        const uint8_t *ip = site->addr.ip;
        put_text(p, "# site%zu: ", i + 1U);
        if (site->is_mixed)
            put_text(p, "all other networks");
        else if (site->addr.family == GN_ADDR_V4)
            put_text(p, "%u.%u.%u.0/24", ip[0], ip[1], ip[2]);
        else
            put_text(p, "%x:%x:%x::/48", ip[0] * 256U + ip[1], ip[2] * 256U + ip[3], ip[4] * 256U + ip[5]);
        put_text(p, ", %" PRIu32 " of the peers, %" PRIu64 " ms from this node\n", site->peers, site_rtt(site) / 1000U);
    }
    for (size_t i = 0; i < s->len; i++)
        put_text(p, "%ssite%zu %" PRIu32 "%%", i == 0 ? "places = " : ", ", i + 1U, s->list[i].percent);
    put_text(p, "\n");
}

/* ---- Sessions ---- */

static void put_sessions(struct printer *p, const struct gn_peer_history *h)
{
    const uint64_t kept = gn_time_min(h->departures, GN_PEER_HISTORY_SESSIONS);

    put_text(p, "node,start,end\n");
    for (uint64_t i = h->departures - kept; i < h->departures; i++) {
        const struct gn_observed_session *s = &h->sessions[i % GN_PEER_HISTORY_SESSIONS];
        put_text(p, "peer%" PRIu32 ",%" PRIu32 ",%" PRIu32 "\n", s->number, s->start_s, s->end_s);
    }
    for (size_t i = 0; i < h->peers_len; i++)
        if (h->peers[i].is_online)
            put_text(p, "peer%" PRIu32 ",%" PRIu32 ",-\n", h->peers[i].number, h->peers[i].changed_s);
}

/* Returns the total number of seconds that all observed peers have been online, including their current sessions. */
static uint64_t total_online_s(const struct gn_peer_history *h)
{
    uint64_t total = h->online_s;

    for (size_t i = 0; i < h->peers_len; i++)
        total += h->peers[i].is_online ? h->now_s - h->peers[i].changed_s : 0;
    return total;
}

/* Estimates the mean time in seconds that a peer stays online, assuming an exponential distribution (maximum
 * likelihood estimate). h->departures must not be 0. */
static uint64_t mean_session_s(const struct gn_peer_history *h)
{
    return gn_time_min(gn_time_max(total_online_s(h) / h->departures, 1), MEAN_MAX_S);
}

static uint64_t mean_absence_s(const struct gn_peer_history *h)
{
    return h->returns > 0 ? gn_time_min(h->absent_s / h->returns, MEAN_MAX_S) : 0;
}

static void put_churn(struct printer *p, const struct gn_peer_history *h)
{
    put_text(p, "\n[churn]\n# Departures: %" PRIu64 ". Returns: %" PRIu64 ". Total time online: %" PRIu64 " s.\n",
             h->departures, h->returns, total_online_s(h));
    put_text(p, "# To replay the observed sessions instead, make `trace = %s` the only setting of this section.\n",
             gn_export_names[GN_EXPORT_SESSIONS]);
    if (h->departures < DEPARTURES_MIN) {
        put_text(p, "# There were too few departures to fit a churn model, so no node leaves.\n");
        return;
    }
    put_text(p, "session = exponential mean %" PRIu64 "s\n", mean_session_s(h));
    put_text(p, "offline = exponential mean %" PRIu64 "s\n", mean_absence_s(h));
    put_text(p, "new_identity = %" PRIu64 "%%\n", 100U - 100U * h->returns / h->departures);
}

/* ---- The scenario ---- */

/* Returns the number of nodes to simulate. The number includes offline nodes, so that as many simulated nodes are
 * online as in the real network. */
static uint64_t count_nodes(const struct gn_peer_history *h, uint32_t network_size)
{
    uint64_t servers = 0, clients = 0;

    for (size_t i = 0; i < h->peers_len; i++) {
        servers += h->peers[i].is_online;
        clients += h->peers[i].reach != GN_PEER_SERVER && h->peers[i].seen_s == h->now_s;
    }
    const uint64_t running = gn_max(servers + 1U, network_size) * (servers + 1U + clients) / (servers + 1U);
    return h->departures < DEPARTURES_MIN ? running : running + running * mean_absence_s(h) / mean_session_s(h);
}

static void put_scenario(struct printer *p, const struct gn_peer_history *h, const struct sites *s, uint64_t nodes)
{
    size_t counts[GN_PEER_SERVER + 1] = {0};

    put_text(p, "# The network as one node observed it for %" PRIu32 " s. The sample of %zu peers is biased:\n",
             h->now_s, h->peers_len);
    for (size_t i = 0; gn_export_biases[i]; i++)
        put_text(p, "# - %s\n", gn_export_biases[i]);
    put_text(p, "\n[scenario]\nname = swarm\nline = a forecast from the observations of one node\nduration = 30m\n");
    if (nodes < NODES_MIN || nodes > NODES_MAX)
        put_text(p, "# The network has about %" PRIu64 " nodes, but exports are limited to between %u and %u nodes.\n",
                 nodes, NODES_MIN, NODES_MAX);
    put_text(p, "nodes = %" PRIu64 "\n", gn_time_min(gn_time_max(nodes, NODES_MIN), NODES_MAX));
    put_text(p, "\n[users]\nlookup_every = 2m\nput_every = 10m\nget_every = 4m\n");
    put_sites(p, s);
    put_churn(p, h);
    for (size_t i = 0; i < h->peers_len; i++)
        counts[h->peers[i].reach]++;
    put_text(p, "\n[nat]\nport_restricted = %zu%%\nsymmetric = %zu%%\n", 100U * counts[GN_PEER_CLIENT] / h->peers_len,
             100U * counts[GN_PEER_RELAYED] / h->peers_len);
}

enum gn_err gn_peer_history_export(struct gn_buffer files[GN_EXPORT_FILES], const struct gn_alloc *alloc,
                                   const struct gn_peer_history *h, uint32_t network_size)
{
    struct sites *s = gn_alloc_zeroed(alloc, 1, sizeof *s);
    struct printer p = {.out = &files[GN_EXPORT_SCENARIO], .alloc = alloc};

    if (!s)
        return GN_E_NO_MEMORY;
    find_sites(s, h);
    if (s->len == 0 || h->peers_len == 0) {
        gn_alloc_free(alloc, s);
        return GN_E_NOT_FOUND;
    }
    put_scenario(&p, h, s, count_nodes(h, network_size));
    p.out = &files[GN_EXPORT_LATENCY];
    put_latency(&p, s);
    p.out = &files[GN_EXPORT_SESSIONS];
    put_sessions(&p, h);
    gn_alloc_free(alloc, s);
    for (size_t i = 0; i < GN_EXPORT_FILES; i++)
        p.failed |= !gn_buffer_append(&files[i], alloc, "", 1);
    return p.failed ? GN_E_NO_MEMORY : GN_OK;
}
