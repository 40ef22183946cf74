/* transport/mainline/mainline.c - the Mainline client's interface, and the order in which its operations may send. */
#include "transport/mainline/mainline.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/delay.h"
#include "transport/mainline/mainline_target.h"

#define BOOTSTRAP_EVENT_PERIOD GN_SECONDS(60)
#define RESOLVE_RETRY_PERIOD GN_SECONDS(5) /* The period of that event while there is no bootstrap address. */
#define BOOTSTRAP_EVENT_PERIOD_MAX GN_MINUTES(4)
/* A doubt about the public address is checked after a delay, in which a running lookup may settle it. The pause between
 * checks doubles until the address really changes, so that a lying node cannot cause much traffic. */
#define CHECK_DELAY GN_SECONDS(1)
#define CHECK_PAUSE_MIN GN_SECONDS(5)
#define CHECK_PAUSE_MAX GN_SECONDS(300)
#define CHECK_PAUSE_UNKNOWN_MAX GN_MINUTES(60) /* The limit while no address is known, or IPv4 is silent. */

struct gn_mainline {
    const struct gn_alloc *alloc;
    struct gn_mainline_rpc rpc;
    /* The targets, in the order in which their operations started. One of them is `checker`. */
    struct gn_mainline_target *targets[GN_MAINLINE_TARGETS_MAX + 1];
    size_t targets_len;
    struct gn_mainline_target checker; /* Queries random nodes for the public address. */
    gn_time_us check_at, checked_at, check_pause;
    bool bootstrap_is_new;         /* The bootstrap addresses have not been needed since they were set. */
    gn_time_us bootstrap_event_at; /* Time of the latest GN_MAINLINE_BOOTSTRAP event, or GN_TIME_NEVER. */
    gn_time_us starving_since;     /* Time of the first such event since the latest response. */
    gn_time_us wake_at;
};

struct gn_mainline *gn_mainline_new(const struct gn_alloc *alloc, struct gn_rng *rng)
{
    struct gn_mainline *m = gn_alloc_zeroed(alloc, 1, sizeof *m);
    if (!m)
        return NULL;
    m->alloc = alloc;
    m->rpc.rng = rng;
    m->checker.method = GN_KRPC_FIND_NODE;
    m->targets[m->targets_len++] = &m->checker;
    gn_mainline_set_families(m, true, true);
    m->check_at = m->wake_at = m->bootstrap_event_at = GN_TIME_NEVER;
    return m;
}

static void free_target(struct gn_mainline *m, struct gn_mainline_target *t)
{
    sodium_memzero(&t->versions, sizeof t->versions);
    gn_alloc_free(m->alloc, t);
}

void gn_mainline_free(struct gn_mainline *m)
{
    if (!m)
        return;
    for (size_t i = 0; i < m->targets_len; i++)
        if (m->targets[i] != &m->checker)
            free_target(m, m->targets[i]);
    gn_alloc_free(m->alloc, m);
}

/* Makes the next step due if the client is not idle. */
static void wake_if_busy(struct gn_mainline *m)
{
    if (m->wake_at != GN_TIME_NEVER)
        m->wake_at = 0;
}

void gn_mainline_set_families(struct gn_mainline *m, bool ipv4, bool ipv6)
{
    const bool enabled[GN_MAINLINE_FAMILIES] = {ipv4, ipv6};
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES; f++) {
        if (m->rpc.families[f].enabled == enabled[f])
            continue;
        m->rpc.families[f] = (struct gn_mainline_family){.enabled = enabled[f]};
        for (size_t i = 0; i < m->targets_len; i++)
            gn_mainline_target_reset_family(m->targets[i], f);
        wake_if_busy(m);
    }
}

void gn_mainline_set_port(struct gn_mainline *m, uint16_t port)
{
    m->rpc.port = port;
}

void gn_mainline_set_bootstrap(struct gn_mainline *m, const struct gn_addr *addrs, size_t len)
{
    m->rpc.bootstrap_len = 0;
    for (size_t i = 0; i < len && i < GN_MAINLINE_BOOTSTRAP_MAX; i++)
        if (gn_addr_is_usable(&addrs[i]))
            m->rpc.bootstrap[m->rpc.bootstrap_len++] = addrs[i];
    m->bootstrap_is_new = m->rpc.bootstrap_len > 0;
    wake_if_busy(m);
}

size_t gn_mainline_save(const struct gn_mainline *m, uint8_t out[GN_MAINLINE_SAVED_MAX])
{
    return gn_mainline_nodes_save(&m->rpc.nodes, out);
}

enum gn_err gn_mainline_load(struct gn_mainline *m, struct gn_slice saved)
{
    return gn_mainline_nodes_load(&m->rpc.nodes, saved);
}

static struct gn_mainline_target *open_target(struct gn_mainline *m, enum gn_krpc_method method, void *user)
{
    if (m->targets_len > GN_MAINLINE_TARGETS_MAX)
        return NULL;
    struct gn_mainline_target *t = gn_alloc_zeroed(m->alloc, 1, sizeof *t);
    if (!t)
        return NULL;
    t->user = user;
    t->method = method;
    m->targets[m->targets_len++] = t;
    return t;
}

struct gn_mainline_target *gn_mainline_open_item(struct gn_mainline *m, const uint8_t seed[32], void *user)
{
    uint8_t id[GN_MAINLINE_ID];
    struct gn_mainline_target *t = open_target(m, GN_KRPC_GET, user);
    if (!t)
        return NULL;
    gn_mainline_item_init(&t->versions, seed);
    gn_mainline_item_target(id, t->versions.key);
    gn_mainline_lookup_init(&t->lookup, id);
    return t;
}

struct gn_mainline_target *gn_mainline_open_swarm(struct gn_mainline *m, const uint8_t info_hash[GN_MAINLINE_ID],
                                                  void *user)
{
    struct gn_mainline_target *t = open_target(m, GN_KRPC_GET_PEERS, user);
    if (t)
        gn_mainline_lookup_init(&t->lookup, info_hash);
    return t;
}

static void unlist(struct gn_mainline *m, const struct gn_mainline_target *t)
{
    size_t at = 0;
    while (at < m->targets_len && m->targets[at] != t)
        at++;
    GN_CHECK(at < m->targets_len);
    for (m->targets_len--; at < m->targets_len; at++)
        m->targets[at] = m->targets[at + 1];
}

void gn_mainline_close(struct gn_mainline *m, struct gn_mainline_target *t)
{
    if (!t)
        return;
    unlist(m, t);
    gn_mainline_rpc_detach(&m->rpc, t);
    free_target(m, t);
}

bool gn_mainline_is_scarce(struct gn_mainline_target *t)
{
    return gn_mainline_lookup_is_scarce(&t->lookup);
}

static void count_target_bytes(struct gn_mainline_target *t, uint64_t bytes)
{
    t->current.bytes += bytes;
    t->bytes += bytes;
}

uint64_t gn_mainline_take_bytes(struct gn_mainline_target *t)
{
    if (!t)
        return 0;
    const uint64_t bytes = t->bytes;
    t->bytes = 0;
    return bytes;
}

bool gn_mainline_is_busy(const struct gn_mainline_target *t)
{
    return t->current.phase != GN_MAINLINE_IDLE;
}

static void start(struct gn_mainline *m, struct gn_mainline_target *t, struct gn_mainline_request request,
                  gn_time_us now)
{
    const bool for_swarm = request.op == GN_MAINLINE_GET_PEERS || request.op == GN_MAINLINE_ANNOUNCE;
    GN_CHECK(for_swarm == (t->method != GN_KRPC_GET));
    unlist(m, t);
    m->targets[m->targets_len++] = t;
    m->wake_at = now;
    gn_mainline_target_start(t, &m->rpc, &request, now);
}

void gn_mainline_get(struct gn_mainline *m, struct gn_mainline_target *t, gn_time_us now)
{
    start(m, t, (struct gn_mainline_request){.op = GN_MAINLINE_GET}, now);
}

void gn_mainline_poll(struct gn_mainline *m, struct gn_mainline_target *t, unsigned count, gn_time_us now)
{
    GN_CHECK(count >= 1 && count <= 4);
    start(m, t, (struct gn_mainline_request){.op = GN_MAINLINE_POLL, .count = count}, now);
}

void gn_mainline_put(struct gn_mainline *m, struct gn_mainline_target *t, const struct gn_mainline_put *put,
                     gn_time_us now)
{
    gn_mainline_item_draft(&t->versions, put->value);
    start(m, t, (struct gn_mainline_request){.op = GN_MAINLINE_PUT, .cas = put->cas, .seq_min = put->seq_min}, now);
}

void gn_mainline_get_peers(struct gn_mainline *m, struct gn_mainline_target *t, gn_time_us now)
{
    start(m, t, (struct gn_mainline_request){.op = GN_MAINLINE_GET_PEERS}, now);
}

void gn_mainline_announce(struct gn_mainline *m, struct gn_mainline_target *t, uint16_t port, gn_time_us now)
{
    start(m, t, (struct gn_mainline_request){.op = GN_MAINLINE_ANNOUNCE, .port = port}, now);
}

void gn_mainline_check_address(struct gn_mainline *m, gn_time_us now)
{
    uint8_t id[GN_MAINLINE_ID];
    gn_rng_bytes(m->rpc.rng, id, sizeof id);
    gn_mainline_lookup_init(&m->checker.lookup, id);
    gn_mainline_get_peers(m, &m->checker, now);
    m->check_at = GN_TIME_NEVER;
    m->checked_at = now;
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES; f++)
        m->rpc.families[f].votes.doubt = 0;
}

void gn_mainline_network_changed(struct gn_mainline *m, gn_time_us now)
{
    m->rpc.moved_at = now;
    m->bootstrap_event_at = GN_TIME_NEVER;
    m->check_pause = 0;
    for (size_t i = 0; i < m->targets_len; i++)
        m->targets[i]->budget_full_at = 0;
}

void gn_mainline_pause_refreshes(struct gn_mainline *m, bool is_paused)
{
    m->rpc.are_refreshes_paused = is_paused;
}

static void check_doubts(struct gn_mainline *m, gn_time_us now)
{
    if (m->rpc.families[0].votes.doubt + m->rpc.families[1].votes.doubt == 0) {
        m->check_at = GN_TIME_NEVER;
    } else if (m->check_at == GN_TIME_NEVER) {
        m->check_at = gn_time_max(now + CHECK_DELAY, m->checked_at + m->check_pause);
    } else if (m->check_at <= now) {
        const struct gn_mainline_family *v4 = &m->rpc.families[0], *v6 = &m->rpc.families[1];
        const bool is_known =
            v4->votes.agreed.addr.family != GN_ADDR_NONE || v6->votes.agreed.addr.family != GN_ADDR_NONE;
        const bool is_ipv4_silent = v4->enabled && v4->responded_at < m->checked_at;
        m->check_pause = gn_delay_next(m->check_pause, CHECK_PAUSE_MIN,
                                       is_known && !is_ipv4_silent ? CHECK_PAUSE_MAX : CHECK_PAUSE_UNKNOWN_MAX);
        gn_mainline_check_address(m, now);
    }
}

static bool report_address(struct gn_mainline *m, struct gn_mainline_event *ev)
{
    for (struct gn_mainline_family *f = m->rpc.families; f < m->rpc.families + GN_MAINLINE_FAMILIES; f++) {
        if (f->address_is_news) {
            f->address_is_news = false;
            m->check_pause = 0;
            *ev =
                (struct gn_mainline_event){.type = GN_MAINLINE_ADDRESS, .address = gn_mainline_votes_result(&f->votes)};
            return true;
        }
    }
    return false;
}

/* The pause between two events is a third of the time for which the client has had no response. */
static void request_bootstrap(struct gn_mainline *m, struct gn_mainline_event *ev, gn_time_us now)
{
    const bool is_first = m->bootstrap_event_at == GN_TIME_NEVER;
    if (is_first || m->starving_since < m->rpc.responded_at)
        m->starving_since = now;
    const gn_time_us least = m->rpc.bootstrap_len > 0 ? BOOTSTRAP_EVENT_PERIOD : RESOLVE_RETRY_PERIOD;
    const gn_time_us pause =
        gn_time_min(gn_time_sub(m->bootstrap_event_at, m->starving_since) / 3, BOOTSTRAP_EVENT_PERIOD_MAX);
    if (is_first || m->bootstrap_event_at + gn_time_max(least, pause) <= now) {
        m->bootstrap_event_at = now;
        if (!m->bootstrap_is_new)
            ev->type = GN_MAINLINE_BOOTSTRAP;
    }
    m->bootstrap_is_new = false;
}

/* Steps the targets that are in a lookup, or all other targets, until there is an event. */
static void step_targets(struct gn_mainline *m, struct gn_mainline_event *ev, bool lookups, gn_time_us now)
{
    for (size_t i = 0; i < m->targets_len && ev->type == GN_MAINLINE_NOTHING; i++) {
        struct gn_mainline_target *t = m->targets[i];
        if ((t->current.phase == GN_MAINLINE_LOOKUP) != lookups)
            continue;
        const uint64_t sent = m->rpc.stats.bytes_sent;
        if (gn_mainline_target_step(t, &m->rpc, ev, &m->wake_at, now))
            request_bootstrap(m, ev, now);
        count_target_bytes(t, m->rpc.stats.bytes_sent - sent);
        if (t == &m->checker && ev->type == GN_MAINLINE_DONE)
            *ev = (struct gn_mainline_event){0};
    }
}

void gn_mainline_step(struct gn_mainline *m, struct gn_mainline_event *ev, gn_time_us now)
{
    *ev = (struct gn_mainline_event){0};
    if (report_address(m, ev))
        return;
    check_doubts(m, now);
    m->wake_at = gn_time_min(gn_mainline_rpc_expire(&m->rpc, now), m->check_at);
    gn_mainline_rpc_request_vote(&m->rpc, ev, now);
    /* When the rate limit is reached, polls and writes go first. Older lookups go before newer ones, so that some of
     * them finish in time. */
    step_targets(m, ev, false, now);
    step_targets(m, ev, true, now);
    if (ev->type != GN_MAINLINE_NOTHING)
        m->wake_at = now;
}

gn_time_us gn_mainline_deadline(const struct gn_mainline *m)
{
    return m->wake_at;
}

bool gn_mainline_receive(struct gn_mainline *m, struct gn_mainline_event *ev, struct gn_slice datagram,
                         const struct gn_addr *from, gn_time_us now)
{
    struct gn_krpc_response response;
    struct gn_mainline_pending query;
    const uint64_t received = m->rpc.stats.bytes_received;
    if (!gn_mainline_rpc_receive(&m->rpc, &response, &query, datagram, from, now))
        return false;
    *ev = (struct gn_mainline_event){0};
    m->wake_at = now;
    if (query.target) {
        count_target_bytes(query.target, m->rpc.stats.bytes_received - received);
        gn_mainline_target_receive(query.target, &m->rpc, ev, &query, &response);
    }
    return true;
}

struct gn_mainline_address gn_mainline_address(const struct gn_mainline *m, enum gn_addr_family family)
{
    return gn_mainline_votes_result(&m->rpc.families[gn_mainline_rpc_index(family)].votes);
}

gn_time_us gn_mainline_responded_at(const struct gn_mainline *m)
{
    return m->rpc.responded_at;
}

struct gn_mainline_stats gn_mainline_stats(const struct gn_mainline *m)
{
    struct gn_mainline_stats stats = m->rpc.stats;
    stats.nodes =
        gn_mainline_nodes_count(&m->rpc.nodes, GN_ADDR_V4) + gn_mainline_nodes_count(&m->rpc.nodes, GN_ADDR_V6);
    return stats;
}
