/* node/host/bootstrap.c - contacts the bootstrap nodes, retries with backoff, and checks them periodically.
 *
 * Each bootstrap setting is called a name here, and is probed in two ways. A round resolves the name, and joins through
 * some of its addresses from the main port. A sample is one query from another port, which a load balancer may forward
 * to another node. A sample that returns to this node is an echo. node/host/seeds.h records the results.
 *
 * The node never has to know whether a name is a load balancer, because it joins through every unknown responder. The
 * guesses of may_hide_nodes and is_mostly_silent only delay readiness, and make the probes more frequent meanwhile.
 *
 * Invariants:
 * 1. A joining reports exactly one result: its first success, or else an error when its last attempt has ended.
 * 2. The `rounds` of a name counts its joinings that have not reported yet, and is at most ROUNDS_MAX.
 * 3. A name with an id is never sampled, because only one node may respond there.
 * 4. A name is connected only if it has joined. A failed round does not disconnect a name, because the round of a
 *    connected name tries only an address that the routing table does not list as live.
 * 5. No round or sample starts after gn_bootstrap_stop, which stops all alarms. The callbacks of the owner must not
 *    call that function.
 */
#include "node/host/bootstrap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/list.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/config/addr_defaults.h"
#include "node/host/host.h"
#include "node/host/readiness.h"
#include "node/host/seeds.h"
#include "node/loop/loop.h"
#include "node/traversal/resolve.h"
#include "overlay/overlay.h"

#define FIRST_WAIT GN_MS(500)
#define FIRST_ROUND GN_SECONDS(3) /* Startup does not wait longer than this for a bootstrap node. */
#define ROUND GN_SECONDS(10)
#define LONGEST_WAIT GN_SECONDS(12)
#define CHECK_EVERY GN_SECONDS(15) /* The interval between the rounds of a bootstrap name. */
/* After a network change, the routing table needs some seconds to notice which of its addresses no longer work. Checks
 * are more frequent during that time. */
#define CHECK_UNSETTLED GN_SECONDS(3)
#define UNSETTLED_FOR GN_SECONDS(30)
#define FEW_PEERS UINT64_C(16) /* A node with more live peers skips some rounds. */
/* Interval of the periodic timer. It is chosen so that the second tick comes just after FIRST_ROUND has expired. */
#define TICK GN_MS(1800)
#define SAMPLE_PAUSE_MIN GN_SECONDS(4)
#define ECHO_PAUSE GN_MS(150)      /* The pause after an answered sample, if the address needs further samples. */
#define SAMPLE_WAIT GN_SECONDS(1)  /* A separate node waits at least this long for the reply to a sample. */
#define SAMPLE_CONTACTS 3U         /* The node joins through this many contacts of an unknown responder. */
#define DEPARTURE_DELAY GN_MS(100) /* The departures within this time cause one round. */
#define ROUNDS_MAX 4U              /* A departure starts no round while this many rounds of the name are in progress. */
#define SILENT_MIN 3U              /* A few outdated addresses do not keep a node from becoming ready. */
#define TEXT_MAX 384U

struct configured {
    struct gn_bootstrap *bootstrap;
    char text[TEXT_MAX]; /* The node's address as configured. It is a copy, because a reload replaces the settings. */
    struct gn_seeds seeds;
    struct gn_addr last_addr; /* The address that responded last. */
    enum gn_err err;          /* The result of the last attempt to join. */
    bool is_absent;           /* The name has never had an address, and the resolver has confirmed that. */
    bool has_joined;          /* The last attempt to join has succeeded. */
    bool is_connected;        /* In addition, an address led to a live peer when the latest round began. */
    unsigned rounds;          /* The number of rounds in progress. */
    struct gn_backoff backoff;
    gn_time_us due_at; /* When the next round is due, or 0 before the first round. */
    struct gn_backoff sample_backoff;
    struct gn_contact sampled;        /* The responder of the latest sample since the last round ended, or zero. */
    gn_time_us sample_at, sampled_at; /* The times of the next and of the latest sample. */
};

struct gn_bootstrap {
    struct gn_bootstrap_config config;
    struct configured peers[GN_CONF_VALUES_MAX];
    size_t peers_len;
    struct gn_list joinings;
    struct gn_group group; /* Each attempt in progress holds the group. */
    struct gn_alarm timer, resample, departure;
    struct gn_rng rng;
    bool first_round_done, joined, stopped;
    struct gn_readiness readiness;
    gn_time_us first_until;     /* The deadline for reporting readiness, even if a name is still being resolved. */
    size_t saved;               /* The size of the routing table when it was last saved. */
    uint64_t network_changes;   /* The value of gn_host_network_changes at the last tick. */
    gn_time_us unsettled_until; /* The end of the frequent checks that follow a network change. */
    struct gn_addr observed;    /* The latest translated address that a peer has seen and a name lists. */
    struct gn_addr offered;     /* The address that offer_listed_addr has given to the host. */
};

static void free_bootstrap(void *data)
{
    struct gn_bootstrap *b = data;
    for (size_t i = 0; i < GN_CONF_VALUES_MAX; i++)
        gn_seeds_fini(&b->peers[i].seeds);
    gn_rng_wipe(&b->rng);
    free(b);
}

/* Returns a copy of the routing table, which the caller frees. The copy is empty if memory runs out. */
static struct gn_peer_info *copy_table(const struct gn_bootstrap *b, size_t *len)
{
    const struct gn_overlay *overlay = gn_host_overlay(b->config.host);
    struct gn_peer_info first;
    const size_t cap = gn_overlay_peers(overlay, &first, 1);
    struct gn_peer_info *peers = calloc(cap + 1U, sizeof *peers);
    *len = peers ? gn_overlay_peers(overlay, peers, cap) : 0;
    return peers;
}

static bool is_own_id(const struct gn_bootstrap *b, const struct gn_id *id)
{
    return gn_id_eq(id, gn_host_id(b->config.host));
}

/* ---- The state of the names ---- */

static bool has_id(const struct configured *c)
{
    return strchr(c->text, '@') != NULL;
}

/* Returns true if the only bootstrap name may be a load balancer, behind which most nodes are silent. A name with this
 * node's address, or with many addresses, is a list of nodes instead. */
static bool may_hide_nodes(const struct gn_bootstrap *b)
{
    const struct gn_seeds *seeds = &b->peers[0].seeds;
    return b->peers_len == 1 && !has_id(b->peers) && !gn_seeds_has_own(seeds) && !gn_seeds_are_self(seeds) &&
           gn_seeds_count_nodes(seeds) < SILENT_MIN && !gn_seeds_has_steady(seeds);
}

/* Each name has one vote, so that an obsolete name with many addresses cannot outweigh a current one. A single name
 * must also list several nodes, because its silent addresses may belong to clients or to another address family. */
static bool is_mostly_silent(const struct gn_bootstrap *b)
{
    size_t silent = 0;
    int lead = 0;
    for (const struct configured *c = b->peers; c < b->peers + b->peers_len; c++) {
        if (c->is_absent)
            continue;
        silent += c->seeds.len > 0 ? gn_seeds_count_silent(&c->seeds) : 1U;
        lead += gn_seeds_has_majority(&c->seeds) ? 1 : -1;
    }
    return silent >= SILENT_MIN && lead < 0 && (b->peers_len > 1 || gn_bootstrap_named_nodes(b) >= SILENT_MIN);
}

/* Counting the nodes of a long list is slow, so the counts are omitted once they no longer affect readiness. */
static struct gn_readiness_names describe_names(const struct gn_bootstrap *b)
{
    const bool is_starting = gn_readiness_is_waiting(&b->readiness) || gn_host_is_newcomer(b->config.host);
    return (struct gn_readiness_names){.has_joined = b->joined,
                                       .is_done = gn_bootstrap_done(b),
                                       .has_others = gn_bootstrap_others(b) > 0,
                                       .is_mostly_silent = is_starting && (may_hide_nodes(b) || is_mostly_silent(b)),
                                       .nodes = is_starting ? gn_bootstrap_named_nodes(b) : 0};
}

static bool awaits_nodes(const struct gn_bootstrap *b)
{
    const struct gn_readiness_names names = describe_names(b);
    return gn_readiness_awaits_nodes(&b->readiness, &names);
}

bool gn_bootstrap_is_separate(const struct gn_bootstrap *b)
{
    const struct gn_readiness_names names = describe_names(b);
    return gn_readiness_is_separate(&b->readiness, &names);
}

/* ---- Joining through one name ---- */

struct joining;

struct attempt {
    struct joining *joining;
    struct gn_contact contact; /* An unknown id is filled in when a node responds. */
    bool loops_back;           /* A configured address has led to this node. */
};

struct joining {
    struct gn_list_node node;
    struct gn_bootstrap *bootstrap;
    struct configured *configured; /* NULL if the peer was passed to gn_bootstrap_peer. */
    /* The callback that receives the result. It is set to NULL once the result has been reported. */
    gn_bootstrap_fn fn;
    void *data;
    gn_time_us timeout_us;
    gn_time_us deadline;        /* The time limit of the lookup and the attempts together, or 0. */
    struct gn_resolve *resolve; /* The running lookup, or NULL. */
    struct gn_alarm lookup_limit;
    /* The peer's id, if known. The address is set only if the peer was given by IP address. */
    struct gn_contact contact;
    /* One attempt for each chosen address of the name. All attempts run concurrently. */
    struct attempt attempts[GN_SEEDS_CHOSEN_MAX];
    size_t len;     /* The number of entries in `attempts`. */
    size_t running; /* Unfinished attempts, plus one while run_attempts is starting them. */
    enum gn_err err;
};

/* Reports the result to the caller. Only the first call has an effect, so the first successful attempt wins. */
static void report_join(struct joining *j, enum gn_err err, const struct gn_contact *peer, gn_time_us rtt)
{
    gn_bootstrap_fn fn = j->fn;
    j->fn = NULL;
    if (fn)
        fn(j->data, err, peer, rtt);
}

static void free_joining(struct joining *j)
{
    gn_list_remove(&j->node);
    gn_group_release(&j->bootstrap->group);
    free(j);
}

static void end_attempt(struct joining *j)
{
    GN_CHECK(j->running > 0);
    if (--j->running > 0)
        return;
    report_join(j, j->err, NULL, 0);
    free_joining(j);
}

static bool may_be_balanced(const struct configured *c, const struct gn_addr *addr)
{
    return !has_id(c) && !gn_addr_is_loopback(addr) && !gn_host_is_own_ip(c->bootstrap->config.host, addr);
}

static void note_responder(struct joining *j, const struct gn_contact *from)
{
    for (struct attempt *a = j->attempts; a < j->attempts + j->len; a++) {
        if (!gn_addr_eq(&a->contact.addr, &from->addr) ||
            !(gn_id_is_zero(&a->contact.id) || gn_id_eq(&a->contact.id, &from->id)))
            continue;
        a->contact = *from;
        if (j->configured) {
            a->loops_back = is_own_id(j->bootstrap, &from->id);
            gn_seeds_note_reply(&j->configured->seeds, from, a->loops_back, gn_os_clock_now());
            if (a->loops_back && !may_be_balanced(j->configured, &from->addr))
                (void)gn_seeds_note_echoes(&j->configured->seeds, &from->addr, GN_SEEDS_ECHOES);
        }
    }
}

static void on_responder(void *owner, const struct gn_contact *from, const struct gn_addr *observed)
{
    struct gn_bootstrap *b = owner;
    for (size_t i = 0; i < b->peers_len && !gn_addr_is_private(observed); i++)
        if (gn_seeds_has(&b->peers[i].seeds, observed) && !gn_host_has_public_ip(b->config.host, observed->family))
            b->observed = *observed;
    GN_LIST_FOR (n, &b->joinings)
        note_responder(GN_CONTAINER_OF(n, struct joining, node), from);
}

static void on_op(void *data, const struct gn_op_event *ev)
{
    struct attempt *a = data;
    struct joining *j = a->joining;
    if (ev->type != GN_OPEV_DONE)
        return;
    if (ev->err)
        j->err = ev->err;
    else if (!a->loops_back)
        report_join(j, GN_OK, &a->contact, ev->rtt_us);
    end_attempt(j);
}

/* Starts all attempts. `j` is freed when the last attempt ends, which may happen before this function returns. */
static void run_attempts(struct joining *j)
{
    gn_op_id op = 0;
    GN_CHECK(j->running == 0);
    j->running = 1;
    for (size_t i = 0; i < j->len; i++) {
        struct attempt *a = &j->attempts[i];
        struct gn_command command = {.type = GN_CMD_BOOTSTRAP, .contact = a->contact, .timeout_us = j->timeout_us};
        enum gn_err err = gn_host_command(j->bootstrap->config.host, &op, &command, on_op, a);
        if (err)
            j->err = err;
        else
            j->running++;
    }
    end_attempt(j);
}

static void add_attempt(struct joining *j, const struct gn_addr *addr)
{
    GN_CHECK(j->len < GN_ARRAY_LEN(j->attempts));
    struct attempt *a = &j->attempts[j->len++];
    a->joining = j;
    a->contact = j->contact;
    a->contact.addr = *addr;
}

/* Returns true if the host has a socket of this address family, so that it can contact such an address. */
static bool family_open(const struct gn_bootstrap *b, uint8_t family)
{
    struct gn_addr bound[2];
    size_t len = gn_host_listen(b->config.host, bound);
    for (size_t i = 0; i < len; i++)
        if (bound[i].family == family)
            return true;
    return false;
}

static enum gn_err replace_seeds(const struct gn_bootstrap *b, struct gn_seeds *seeds, const struct gn_addr *addrs,
                                 size_t len)
{
    struct gn_addr *usable = calloc(len, sizeof *usable);
    size_t usable_len = 0;
    if (!usable)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < len; i++)
        if (family_open(b, addrs[i].family))
            usable[usable_len++] = addrs[i];
    const enum gn_err err = gn_seeds_replace(seeds, usable, usable_len);
    free(usable);
    return err;
}

/* Compares the addresses with the routing table. Other live peers do not prove that this node is connected to the
 * name's network, because they may form a separate one. `id` is the configured id, or zero. */
static void match_configured(struct configured *c, const struct gn_id *id)
{
    const struct gn_bootstrap *b = c->bootstrap;
    struct gn_addr own[GN_HOST_ADDRS_MAX];
    struct gn_seeds_view view = {.own = own};
    struct gn_peer_info *peers = copy_table(b, &view.peers_len);
    view.peers = peers;
    if (gn_id_is_zero(id) || is_own_id(b, id))
        view.own_len = gn_host_addrs(b->config.host, own);
    c->is_connected = gn_seeds_match(&c->seeds, &view) && c->has_joined && !awaits_nodes(b);
    free(peers);
    if (gn_seeds_has_own(&c->seeds))
        gn_host_note_listed(b->config.host);
}

static void choose_attempts(struct joining *j, struct gn_seeds *seeds)
{
    struct gn_addr chosen[GN_SEEDS_CHOSEN_MAX];
    const bool is_connected = j->configured && j->configured->is_connected;
    const size_t len = gn_seeds_choose(seeds, chosen, &j->bootstrap->rng, is_connected, gn_os_clock_now());
    for (size_t i = 0; i < len; i++)
        add_attempt(j, &chosen[i]);
    if (is_connected)
        j->timeout_us = FIRST_ROUND; /* The address is probably outdated if it does not respond quickly. */
}

static void on_resolved(void *owner, enum gn_err err, const struct gn_addr *addrs, size_t len)
{
    struct joining *j = owner;
    struct gn_seeds temporary = {0}, *seeds = j->configured ? &j->configured->seeds : &temporary;
    if (j->resolve && j->deadline)
        j->timeout_us = gn_time_max(gn_time_sub(j->deadline, gn_os_clock_now()), 1);
    j->resolve = NULL;
    gn_alarm_stop(&j->lookup_limit);
    if (j->bootstrap->stopped) /* During a shutdown, the host may already be closed. */
        err = GN_E_CANCELLED;
    if (j->configured)
        j->configured->is_absent = err == GN_E_NOT_FOUND && seeds->len == 0;
    if (err == GN_E_TIMEOUT)
        err = GN_E_NOT_FOUND;
    if (!err)
        err = replace_seeds(j->bootstrap, seeds, addrs, len);
    if (j->configured && !j->bootstrap->stopped)
        match_configured(j->configured, &j->contact.id);
    if (!err)
        choose_attempts(j, seeds);
    gn_seeds_fini(&temporary);
    j->err = err ? err : GN_E_UNREACHABLE; /* This error is reported if no attempt can be started. */
    run_attempts(j);
}

static void abandon_lookup(void *joining)
{
    const struct joining *j = joining;
    if (j->resolve)
        gn_resolve_abandon(j->resolve);
}

/* `request` sets only the callback, the time limits and `configured`. */
static enum gn_err begin_joining(struct gn_bootstrap *b, const char *typed, const struct joining *request)
{
    char text[TEXT_MAX];
    if (gn_typed_peer(text, sizeof text, typed))
        return GN_E_LIMIT;
    struct joining *j = calloc(1, sizeof *j);
    if (!j)
        return GN_E_NO_MEMORY;
    *j = *request;
    gn_group_hold(&b->group);
    gn_list_push_back(&b->joinings, &j->node);
    j->bootstrap = b;
    gn_alarm_init(&j->lookup_limit, &b->group, abandon_lookup, j);
    enum gn_err err = GN_OK;
    const char *at = strchr(text, '@');
    if (at)
        err = gn_id_parse(&j->contact.id, text, (size_t)(at - text));
    else if (gn_config_bool(b->config.settings, GN_CONF_NETWORK_HIDDEN))
        err = GN_E_INVALID; /* A node of a hidden network responds only to queries that name its id. */
    const char *host_port = at ? at + 1 : text;
    if (!err && gn_addr_parse(&j->contact.addr, host_port, strlen(host_port)) == GN_OK) {
        if (!gn_addr_is_usable(&j->contact.addr))
            err = GN_E_INVALID;
        else if (!family_open(b, j->contact.addr.family))
            err = GN_E_UNREACHABLE;
        else {
            on_resolved(j, GN_OK, &j->contact.addr, 1);
            return GN_OK;
        }
    }
    if (!err)
        err = gn_resolve_begin(&j->resolve, b->config.loop, gn_alloc_default(), host_port, on_resolved, j);
    if (err)
        free_joining(j);
    else if (b->stopped)
        abandon_lookup(j);
    else if (j->deadline)
        gn_alarm_at(&j->lookup_limit, j->deadline);
    else if (j->configured && gn_readiness_is_waiting(&b->readiness))
        gn_resolve_repeat(j->resolve); /* Readiness depends on all addresses of the name. */
    return err;
}

enum gn_err gn_bootstrap_peer(struct gn_bootstrap *b, const char *typed, gn_time_us timeout_us, gn_bootstrap_fn fn,
                              void *data)
{
    const struct joining request = {.timeout_us = timeout_us, .fn = fn, .data = data};
    return b ? begin_joining(b, typed, &request) : GN_E_CLOSED;
}

enum gn_err gn_bootstrap_peer_within(struct gn_bootstrap *b, const char *typed, gn_time_us timeout_us,
                                     gn_bootstrap_fn fn, void *data)
{
    const struct joining request = {
        .timeout_us = timeout_us, .deadline = gn_time_add(gn_os_clock_now(), timeout_us), .fn = fn, .data = data};
    return b ? begin_joining(b, typed, &request) : GN_E_CLOSED;
}

/* ---- The rounds of the configured bootstrap names ---- */

/* Saves the routing table whenever its size has doubled, so that a node that is killed in its first minutes can find
 * its peers again. */
static void save_table(struct gn_bootstrap *b, size_t peers)
{
    if (peers == 0 || peers < 2 * b->saved)
        return;
    b->saved = peers;
    gn_host_save_table(b->config.host);
}

/* Stops waiting for the bootstrap nodes at startup and reports the node as ready, whether or not one of them has
 * responded. */
static void end_first_wait(struct gn_bootstrap *b)
{
    if (b->first_round_done)
        return;
    b->first_round_done = true;
    b->joined = b->joined || gn_overlay_peers_len(gn_host_overlay(b->config.host)) > 0;
    if (!gn_bootstrap_done(b))
        GN_LOG(
            b->config.log, GN_LOG_WARN, "bootstrap.nobody", GN_F_U64("configured", b->peers_len),
            GN_F_STR("advice",
                     "no bootstrap node has responded. The node has started and keeps trying. See 'ghostnet doctor'"));
    b->config.on_ready(b->config.owner);
}

static bool is_any_joining(const struct gn_bootstrap *b)
{
    for (size_t i = 0; i < b->peers_len; i++)
        if (b->peers[i].rounds > 0)
            return true;
    return false;
}

/* Records a failed attempt and schedules the next one. A repeated identical error is logged only at debug level. */
static void note_failure(struct configured *c, enum gn_err err)
{
    struct gn_bootstrap *b = c->bootstrap;
    GN_LOG(b->config.log, err == c->err ? GN_LOG_DEBUG : GN_LOG_WARN, "bootstrap.failed", GN_F_STR("peer", c->text),
           GN_F_ERR("err", err));
    c->err = err;
    c->has_joined = false;
    if (!b->joined) /* A load balancer may keep sending the main port's packets to a dead node, or to this one. */
        c->sample_at = 0;
    c->due_at = gn_time_add(gn_os_clock_now(), gn_backoff_next(&c->backoff, &b->rng));
}

static gn_time_us next_check(const struct gn_bootstrap *b, gn_time_us now)
{
    return gn_time_add(now, now < b->unsettled_until || awaits_nodes(b) ? CHECK_UNSETTLED : CHECK_EVERY);
}

static void note_success(struct configured *c, const struct gn_contact *peer, gn_time_us rtt)
{
    struct gn_bootstrap *b = c->bootstrap;
    const bool changed = !c->has_joined || (!c->is_connected && !gn_addr_eq(&c->last_addr, &peer->addr));
    GN_LOG(b->config.log, changed ? GN_LOG_INFO : GN_LOG_DEBUG, "bootstrap.answered", GN_F_ID("id", &peer->id),
           GN_F_ADDR("addr", &peer->addr), GN_F_U64("rtt_us", rtt));
    c->last_addr = peer->addr;
    c->err = GN_OK;
    c->has_joined = true;
    c->due_at = next_check(b, gn_os_clock_now());
    gn_backoff_reset(&c->backoff);
    b->joined = true;
    b->config.on_ready(b->config.owner); /* One responding bootstrap node is enough to finish the startup. */
}

/* A public node behind a load balancer ignores the forwarded queries of a round, but responds to samples. */
static bool has_joined_by_sample(struct configured *c)
{
    struct gn_addr known;
    if (c->is_connected || c->bootstrap->stopped ||
        !gn_host_table_addr(c->bootstrap->config.host, &known, &c->sampled.id))
        return false;
    gn_seeds_note_reply(&c->seeds, &c->sampled, false, gn_os_clock_now());
    return true;
}

static void check_invariants(const struct configured *c)
{
    unsigned unreported = 0;
    GN_LIST_FOR (n, &c->bootstrap->joinings) {
        const struct joining *j = GN_CONTAINER_OF(n, struct joining, node);
        unreported += j->configured == c && j->fn;
    }
    GN_CHECK(c->rounds == unreported && c->rounds <= ROUNDS_MAX);
    GN_CHECK(!has_id(c) || (c->sampled_at == 0 && gn_id_is_zero(&c->sampled.id)));
    GN_CHECK(c->has_joined || !c->is_connected);
}

static void end_round(void *data, enum gn_err err, const struct gn_contact *peer, gn_time_us rtt)
{
    struct configured *c = data;
    struct gn_bootstrap *b = c->bootstrap;
    c->rounds--;
    check_invariants(c);
    if (gn_group_is_closing(&b->group))
        return;
    if (!err)
        note_success(c, peer, rtt);
    else if (err == GN_E_TIMEOUT && has_joined_by_sample(c))
        note_success(c, &c->sampled, 0);
    else if (gn_seeds_are_self(&c->seeds))
        c->err = GN_OK;
    else if (!c->is_connected && !b->stopped)
        note_failure(c, err);
    c->sampled = (struct gn_contact){0};
    if (gn_alarm_is_set(&b->timer) && !is_any_joining(b))
        end_first_wait(b);
}

static void join_configured(struct configured *c)
{
    struct gn_bootstrap *b = c->bootstrap;
    GN_CHECK(!b->stopped && c->rounds < ROUNDS_MAX);
    c->rounds++;
    const struct joining request = {
        .configured = c, .timeout_us = b->first_round_done ? ROUND : FIRST_ROUND, .fn = end_round, .data = c};
    const enum gn_err err = begin_joining(b, c->text, &request);
    if (err)
        end_round(c, err, NULL, 0);
}

/* All nodes may share one bootstrap node, so a node with many live peers runs a round only with the probability
 * (FEW_PEERS / live)^3. A routing table grows ever more slowly with the network, and the third power keeps the rounds
 * of all nodes together at a few in each interval. One round is enough to connect two networks. */
static bool skips_round(struct gn_bootstrap *b)
{
    size_t len = 0;
    uint64_t live = 0;
    struct gn_peer_info *peers = copy_table(b, &len);
    for (size_t i = 0; i < len; i++)
        live += peers[i].live && !peers[i].replacement;
    free(peers);
    return live > FEW_PEERS && gn_rng_below(&b->rng, live * live * live) >= FEW_PEERS * FEW_PEERS * FEW_PEERS;
}

/* Updates the list of bootstrap nodes from the settings. An entry with an attempt in progress is updated by a later
 * tick. */
static void read_settings(struct gn_bootstrap *b)
{
    b->peers_len = gn_config_len(b->config.settings, GN_CONF_BOOTSTRAP);
    for (size_t i = 0; i < b->peers_len; i++) {
        struct configured *c = &b->peers[i];
        const char *text = gn_config_text_at(b->config.settings, GN_CONF_BOOTSTRAP, i);
        if (c->rounds > 0 || (c->bootstrap && strncmp(c->text, text, sizeof c->text - 1) == 0))
            continue;
        gn_seeds_fini(&c->seeds);
        *c = (struct configured){.bootstrap = b};
        (void)snprintf(c->text, sizeof c->text, "%s", text);
        gn_backoff_init(&c->backoff, FIRST_WAIT, LONGEST_WAIT);
        gn_backoff_init(&c->sample_backoff, SAMPLE_PAUSE_MIN, GN_SEEDS_PAUSE_MAX);
    }
}

static void check_due_peers(struct gn_bootstrap *b, gn_time_us now)
{
    const uint64_t changes = gn_host_network_changes(b->config.host);
    read_settings(b);
    for (size_t i = 0; i < b->peers_len; i++) {
        struct configured *c = &b->peers[i];
        const bool is_first = c->due_at == 0;
        if (changes != b->network_changes) {
            gn_backoff_reset(&c->backoff);
            c->due_at = now;
            b->unsettled_until = gn_time_add(now, UNSETTLED_FOR);
        }
        if (c->rounds > 0 || now < c->due_at)
            continue;
        c->due_at = next_check(b, now);
        if (is_first || gn_readiness_is_waiting(&b->readiness) || !skips_round(b))
            join_configured(c);
    }
    b->network_changes = changes;
}

/* A departure may be a step of a rollout, whose new nodes form a separate network around a replaced bootstrap node. An
 * earlier round may still be waiting for the previous address of that node. */
static void check_after_departure(void *data)
{
    struct gn_bootstrap *b = data;
    for (struct configured *c = b->peers; c < b->peers + b->peers_len; c++)
        if (c->rounds < ROUNDS_MAX && !skips_round(b))
            join_configured(c);
}

static void on_departure(void *owner)
{
    struct gn_bootstrap *b = owner;
    gn_alarm_within(&b->departure, DEPARTURE_DELAY);
}

/* ---- Sampling the addresses ---- */

static void join_through(struct gn_bootstrap *b, const struct gn_contact *contact)
{
    const struct gn_command command = {.type = GN_CMD_BOOTSTRAP, .contact = *contact, .timeout_us = FIRST_ROUND};
    gn_op_id op = 0;
    (void)!gn_host_command(b->config.host, &op, &command, NULL, NULL); /* A later sample tries again. */
}

static bool needs_samples(const struct gn_bootstrap *b)
{
    return b->joined && gn_bootstrap_is_separate(b) && may_hide_nodes(b);
}

static void repeat_sample(struct configured *c)
{
    c->sample_at = 0;
    gn_alarm_within(&c->bootstrap->resample, ECHO_PAUSE);
}

/* Behind a load balancer, the main port reaches another node. The reply's contacts, of which the first is the
 * responder, have direct addresses. */
static void on_sample(void *owner, const struct gn_contact *from, const struct gn_msg_reply *reply)
{
    struct gn_bootstrap *b = owner;
    struct gn_addr known;
    for (struct configured *c = b->peers; c < b->peers + b->peers_len; c++) {
        gn_seeds_note_sample(&c->seeds, &from->addr);
        if (gn_seeds_has(&c->seeds, &from->addr) && !has_id(c))
            c->sampled = *from;
        if (needs_samples(b))
            repeat_sample(c);
        if (!is_own_id(b, &from->id))
            gn_seeds_note_stranger(&c->seeds, &from->addr);
        else if (gn_seeds_note_echoes(&c->seeds, &from->addr, 1))
            repeat_sample(c);
    }
    if (is_own_id(b, &from->id) || gn_host_table_addr(b->config.host, &known, &from->id))
        return;
    join_through(b, &(struct gn_contact){.addr = from->addr});
    for (size_t i = 0; i < reply->contacts_len && i < SAMPLE_CONTACTS; i++) {
        const struct gn_contact *c = &reply->contacts[i];
        if (!is_own_id(b, &c->id) && !gn_addr_eq(&c->addr, &from->addr) && gn_addr_is_in_scope(&c->addr, &from->addr))
            join_through(b, c);
    }
}

/* Starts at most one sample. */
static void sample_due_name(struct gn_bootstrap *b, gn_time_us now)
{
    struct gn_addr addr;
    GN_CHECK(!b->stopped);
    for (struct configured *c = b->peers; c < b->peers + b->peers_len; c++) {
        const bool is_urgent = needs_samples(b) && now >= gn_time_add(c->sampled_at, SAMPLE_WAIT);
        if ((now < c->sample_at && !is_urgent) || has_id(c) || !gn_seeds_choose_sample(&c->seeds, &addr, &b->rng))
            continue;
        const bool is_skipped = !needs_samples(b) && skips_round(b);
        c->sampled_at = now;
        c->sample_at = gn_time_add(now, is_skipped ? CHECK_EVERY : gn_backoff_next(&c->sample_backoff, &b->rng));
        if (!is_skipped)
            gn_host_sample(b->config.host, gn_rng_u64(&b->rng), &addr);
        return;
    }
}

static void on_resample(void *data)
{
    sample_due_name(data, gn_os_clock_now());
}

/* ---- The service ---- */

/* A translated address that a bootstrap name lists is permanent, like that of a cloud machine. The host therefore tests
 * the address as it tests a port mapping. */
static void offer_listed_addr(struct gn_bootstrap *b)
{
    struct gn_host *host = b->config.host;
    if (b->stopped || b->observed.family == GN_ADDR_NONE || gn_host_is_proved(host, &b->offered))
        return;
    if (!gn_addr_eq(&b->offered, &b->observed))
        gn_host_withdraw_addr(host, &b->offered);
    if (gn_host_offer_addr(host, &b->observed) == GN_OK)
        b->offered = b->observed;
}

bool gn_bootstrap_check_ready(struct gn_bootstrap *b)
{
    offer_listed_addr(b);
    if (b->peers_len == 1 && gn_bootstrap_is_separate(b)) /* The silent nodes may have started since the last round. */
        match_configured(b->peers, gn_host_id(b->config.host));
    const struct gn_readiness_names names = describe_names(b);
    return gn_readiness_update(&b->readiness, &names);
}

static void on_timer(void *data)
{
    struct gn_bootstrap *b = data;
    const gn_time_us now = gn_os_clock_now();
    const size_t peers = gn_overlay_peers_len(gn_host_overlay(b->config.host));
    (void)gn_bootstrap_check_ready(b);
    const struct gn_readiness_names names = describe_names(b);
    if (gn_readiness_tick(&b->readiness, &names))
        b->config.on_member(b->config.owner);
    if (now >= b->first_until)
        end_first_wait(b);
    if (b->first_round_done) {
        b->joined = b->joined || peers > 0;
        save_table(b, peers);
        check_due_peers(b, now);
    }
    sample_due_name(b, now);
}

enum gn_err gn_bootstrap_new(struct gn_bootstrap **out, const struct gn_bootstrap_config *config)
{
    static const struct gn_host_responders responders = {
        .on_reply = on_responder, .on_sample = on_sample, .on_departure = on_departure};
    *out = NULL;
    struct gn_bootstrap *b = calloc(1, sizeof *b);
    if (!b)
        return GN_E_NO_MEMORY;
    enum gn_err err = gn_os_random_seed(&b->rng);
    if (err) {
        free(b);
        return err;
    }
    b->config = *config;
    b->first_until = gn_time_add(gn_os_clock_now(), FIRST_ROUND + GN_MS(500));
    gn_readiness_init(&b->readiness, config->host, config->is_new);
    gn_group_init(&b->group, config->loop, NULL, free_bootstrap, b);
    gn_alarm_init(&b->timer, &b->group, on_timer, b);
    gn_alarm_init(&b->resample, &b->group, on_resample, b);
    gn_alarm_init(&b->departure, &b->group, check_after_departure, b);
    gn_list_init(&b->joinings);
    gn_host_watch_responders(config->host, &responders, b);
    *out = b;
    check_due_peers(b, gn_os_clock_now());
    gn_alarm_repeat(&b->timer, TICK, TICK);
    if (!is_any_joining(b))
        end_first_wait(b);
    return GN_OK;
}

static void log_reload_result(void *data, enum gn_err err, const struct gn_contact *peer, gn_time_us rtt_us)
{
    const struct gn_bootstrap *b = data;
    (void)rtt_us;
    if (err)
        GN_LOG(b->config.log, GN_LOG_WARN, "bootstrap.failed", GN_F_ERR("err", err));
    else
        GN_LOG(b->config.log, GN_LOG_INFO, "bootstrap.answered", GN_F_ID("id", &peer->id),
               GN_F_ADDR("addr", &peer->addr));
}

void gn_bootstrap_reload(struct gn_bootstrap *b, const struct gn_config *settings)
{
    b->config.settings = settings;
    read_settings(b);
    for (size_t i = 0; i < gn_config_len(settings, GN_CONF_BOOTSTRAP); i++) {
        const char *text = gn_config_text_at(settings, GN_CONF_BOOTSTRAP, i);
        const enum gn_err err = gn_bootstrap_peer(b, text, ROUND, log_reload_result, b);
        if (err)
            GN_LOG(b->config.log, GN_LOG_WARN, "bootstrap.failed", GN_F_STR("peer", text), GN_F_ERR("err", err));
    }
}

void gn_bootstrap_stop(struct gn_bootstrap *b)
{
    if (!b || b->stopped)
        return;
    b->stopped = true;
    gn_alarm_stop(&b->timer);
    gn_alarm_stop(&b->resample);
    gn_alarm_stop(&b->departure);
    GN_LIST_FOR (n, &b->joinings)
        abandon_lookup(GN_CONTAINER_OF(n, struct joining, node));
    gn_host_watch_responders(b->config.host, NULL, NULL);
}

size_t gn_bootstrap_others(const struct gn_bootstrap *b)
{
    size_t own = 0, absent = 0;
    for (const struct configured *c = b->peers; c < b->peers + b->peers_len; c++) {
        own += gn_seeds_are_self(&c->seeds);
        absent += c->is_absent;
    }
    return b->peers_len - (own > 0 ? own + absent : 0);
}

size_t gn_bootstrap_named_nodes(const struct gn_bootstrap *b)
{
    struct gn_overlay_health health;
    size_t most = 0;
    gn_overlay_health(gn_host_overlay(b->config.host), &health);
    for (size_t i = 0; i < b->peers_len && health.declined == 0; i++) {
        const size_t nodes = has_id(&b->peers[i]) ? 1U : gn_seeds_count_nodes(&b->peers[i].seeds);
        most = nodes > most ? nodes : most;
    }
    return most;
}

size_t gn_bootstrap_silent_addrs(const struct gn_bootstrap *b)
{
    size_t count = 0;
    for (size_t i = 0; i < b->peers_len; i++)
        count += gn_seeds_count_silent(&b->peers[i].seeds);
    return count;
}

bool gn_bootstrap_done(const struct gn_bootstrap *b)
{
    return b->joined || (b->first_round_done && gn_bootstrap_others(b) == 0);
}

bool gn_bootstrap_is_peer(const struct gn_bootstrap *b, const struct gn_addr *addr)
{
    for (size_t i = 0; i < b->peers_len; i++)
        if (gn_seeds_has_peer(&b->peers[i].seeds, addr))
            return true;
    return false;
}

bool gn_bootstrap_has_node(const struct gn_bootstrap *b, const struct gn_id *id)
{
    for (size_t i = 0; i < b->peers_len; i++)
        if (gn_seeds_has_responder(&b->peers[i].seeds, id))
            return true;
    return false;
}

const struct gn_addr *gn_bootstrap_shared_addr(const struct gn_bootstrap *b)
{
    const struct gn_addr *addr = NULL;
    for (size_t i = 0; i < b->peers_len && !addr; i++)
        addr = gn_seeds_shared_own(&b->peers[i].seeds);
    return addr;
}

const char *gn_bootstrap_failure(const struct gn_bootstrap *b, enum gn_err *err)
{
    const struct configured *first = NULL;
    for (const struct configured *c = b->peers; c < b->peers + b->peers_len; c++) {
        if (gn_seeds_are_self(&c->seeds))
            continue;
        if (!c->err)
            return NULL;
        first = first ? first : c;
    }
    *err = first ? first->err : GN_OK;
    return first ? first->text : NULL;
}

void gn_bootstrap_close(struct gn_bootstrap *b)
{
    if (b)
        gn_group_close(&b->group, NULL, NULL);
}
