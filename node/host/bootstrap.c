/* node/host/bootstrap.c - contacts the bootstrap nodes, retries with backoff, and checks them periodically. */
#include "node/host/bootstrap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/config/addr_defaults.h"
#include "node/loop/loop.h"
#include "node/traversal/resolve.h"

#define FIRST_WAIT GN_MS(500)
#define FIRST_ROUND GN_SECONDS(3) /* Startup does not wait longer than this for a bootstrap node. */
#define ROUND GN_SECONDS(10)
#define LONGEST_WAIT GN_SECONDS(12)
#define CHECK_EVERY GN_SECONDS(15) /* How often a bootstrap node that has responded is checked again. */
/* After a network change, the routing table needs some seconds to notice which of its addresses no longer work. Checks
 * are more frequent during that time. */
#define CHECK_UNSETTLED GN_SECONDS(3)
#define UNSETTLED_FOR GN_SECONDS(30)
#define HEALTHY_PEERS 16U /* With this many live peers, the node is assumed to be well connected. */
/* Interval at which a node that is already well connected retries a bootstrap node that has failed. */
#define HEALTHY_WAIT GN_MINUTES(10)
#define PEERS_SAMPLED 64U
/* Interval of the periodic timer. It is chosen so that the second tick comes just after FIRST_ROUND has expired. */
#define TICK GN_MS(1800)
#define TEXT_MAX 384U

struct configured {
    struct gn_bootstrap *bootstrap;
    char text[TEXT_MAX]; /* The node's address as configured. It is a copy, because a reload replaces the settings. */
    /* The contact that last responded. The family is GN_ADDR_NONE until a response has arrived. */
    struct gn_contact contact;
    enum gn_err err;            /* The result of the last attempt. */
    bool joining;               /* True while an attempt to join is in progress. */
    struct gn_resolve *resolve; /* The periodic DNS lookup that is in progress, or NULL. */
    struct gn_backoff backoff;
    gn_time_us ended_at; /* When the last attempt ended. */
    gn_time_us due_at;   /* When the next attempt or check is due. */
};

struct gn_bootstrap {
    struct gn_bootstrap_config config;
    struct configured peers[GN_CONF_VALUES_MAX];
    size_t peers_len;
    struct gn_group group; /* Each attempt in progress holds the group. */
    struct gn_alarm timer;
    struct gn_rng rng;
    bool first_round_done, joined, stopped;
    gn_time_us first_until;     /* The deadline for reporting readiness, even if a name is still being resolved. */
    size_t saved;               /* The size of the routing table when it was last saved. */
    uint64_t network_changes;   /* The value of gn_host_network_changes at the last tick. */
    gn_time_us unsettled_until; /* The end of the frequent checks that follow a network change. */
};

static void free_bootstrap(void *data)
{
    struct gn_bootstrap *b = data;
    gn_rng_wipe(&b->rng);
    free(b);
}

/* ---- Joining through one peer ---- */

struct joining;

struct attempt {
    struct joining *joining;
    struct gn_contact contact;
};

struct joining {
    struct gn_bootstrap *bootstrap;
    /* The callback that receives the result. It is set to NULL once the result has been reported. */
    gn_bootstrap_fn fn;
    void *data;
    gn_time_us timeout_us;
    /* The peer's id, if known. The address is set only if the peer was given by IP address. */
    struct gn_contact contact;
    /* One attempt for each address of the name. All attempts run concurrently. */
    struct attempt attempts[GN_RESOLVE_ADDRS_MAX];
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

static void end_attempt(struct joining *j)
{
    if (--j->running > 0)
        return;
    report_join(j, j->err, NULL, 0);
    gn_group_release(&j->bootstrap->group);
    free(j);
}

static void on_op(void *data, const struct gn_op_event *ev)
{
    struct attempt *a = data;
    struct joining *j = a->joining;
    if (ev->type != GN_OPEV_DONE)
        return;
    struct gn_contact peer = a->contact;
    if (!ev->err && ev->closest_len > 0 && gn_id_is_zero(&peer.id))
        for (size_t i = 0; i < ev->closest_len; i++)
            if (gn_addr_eq(&ev->closest[i].addr, &peer.addr))
                peer = ev->closest[i];
    if (ev->err)
        j->err = ev->err;
    else
        report_join(j, GN_OK, &peer, ev->rtt_us);
    end_attempt(j);
}

/* Starts all attempts. `j` is freed when the last attempt ends, which may happen before this function returns. */
static void run_attempts(struct joining *j)
{
    gn_op_id op = 0;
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

static void on_resolved(void *owner, enum gn_err err, const struct gn_addr *addrs, size_t len)
{
    struct joining *j = owner;
    const bool draining = j->bootstrap->stopped; /* During a shutdown, the host may already be closed. */
    for (size_t i = 0; !draining && i < len; i++)
        if (family_open(j->bootstrap, addrs[i].family))
            add_attempt(j, &addrs[i]);
    /* This error is reported if no attempt can be started. */
    j->err = draining ? GN_E_CANCELLED : err ? err : GN_E_UNREACHABLE;
    run_attempts(j);
}

enum gn_err gn_bootstrap_peer(struct gn_bootstrap *b, const char *typed, gn_time_us timeout_us, gn_bootstrap_fn fn,
                              void *data)
{
    char text[TEXT_MAX];
    if (!b)
        return GN_E_CLOSED;
    if (gn_typed_peer(text, sizeof text, typed))
        return GN_E_LIMIT;
    struct joining *j = calloc(1, sizeof *j);
    if (!j)
        return GN_E_NO_MEMORY;
    gn_group_hold(&b->group);
    j->bootstrap = b;
    j->fn = fn;
    j->data = data;
    j->timeout_us = timeout_us;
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
            add_attempt(j, &j->contact.addr);
            run_attempts(j);
            return GN_OK;
        }
    }
    struct gn_resolve *resolve = NULL;
    if (!err)
        err = gn_resolve_begin(&resolve, b->config.loop, gn_alloc_default(), host_port, on_resolved, j);
    if (err) {
        gn_group_release(&b->group);
        free(j);
    }
    return err;
}

/* ---- Checking the configured bootstrap nodes ---- */

struct table_sample {
    struct gn_peer_info peers[PEERS_SAMPLED];
    size_t len, live;
};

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
    if (b->peers_len > 0 && !b->joined)
        GN_LOG(
            b->config.log, GN_LOG_WARN, "bootstrap.nobody", GN_F_U64("configured", b->peers_len),
            GN_F_STR("advice",
                     "no bootstrap node has responded. The node has started and keeps trying. See 'ghostnet doctor'"));
    b->config.on_ready(b->config.owner);
}

static bool is_any_joining(const struct gn_bootstrap *b)
{
    for (size_t i = 0; i < b->peers_len; i++)
        if (b->peers[i].joining)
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
    c->ended_at = gn_os_clock_now();
    c->due_at = gn_time_add(c->ended_at, gn_backoff_next(&c->backoff, &b->rng));
}

static gn_time_us next_check(const struct gn_bootstrap *b, gn_time_us now)
{
    return gn_time_add(now, now < b->unsettled_until ? CHECK_UNSETTLED : CHECK_EVERY);
}

static void note_success(struct configured *c, const struct gn_contact *peer, gn_time_us rtt)
{
    struct gn_bootstrap *b = c->bootstrap;
    const bool changed = c->err || !gn_addr_eq(&c->contact.addr, &peer->addr);
    GN_LOG(b->config.log, changed ? GN_LOG_INFO : GN_LOG_DEBUG, "bootstrap.answered", GN_F_ID("id", &peer->id),
           GN_F_ADDR("addr", &peer->addr), GN_F_U64("rtt_us", rtt));
    c->contact = *peer;
    c->err = GN_OK;
    c->ended_at = gn_os_clock_now();
    c->due_at = next_check(b, c->ended_at);
    gn_backoff_reset(&c->backoff);
    b->joined = true;
    b->config.on_ready(b->config.owner); /* One responding bootstrap node is enough to finish the startup. */
}

static void on_peer(void *data, enum gn_err err, const struct gn_contact *peer, gn_time_us rtt)
{
    struct configured *c = data;
    struct gn_bootstrap *b = c->bootstrap;
    c->joining = false;
    if (gn_group_is_closing(&b->group))
        return;
    if (err)
        note_failure(c, err);
    else
        note_success(c, peer, rtt);
    if (gn_alarm_is_set(&b->timer) && !is_any_joining(b))
        end_first_wait(b);
}

static void join_configured(struct configured *c)
{
    struct gn_bootstrap *b = c->bootstrap;
    c->joining = true;
    const enum gn_err err = gn_bootstrap_peer(b, c->text, b->first_round_done ? ROUND : FIRST_ROUND, on_peer, c);
    if (err)
        on_peer(c, err, NULL, 0);
}

static void on_name_checked(void *owner, enum gn_err err, const struct gn_addr *addrs, size_t len)
{
    struct configured *c = owner;
    c->resolve = NULL;
    for (size_t i = 0; i < len; i++)
        if (gn_addr_eq(&addrs[i], &c->contact.addr))
            return;
    if (!err && !c->bootstrap->stopped)
        join_configured(c);
}

/* Resolves the bootstrap node's host name again, and rejoins if the name no longer resolves to the address that
 * responded. The check itself sends no packet to the node. */
static void check_name(struct configured *c)
{
    char text[TEXT_MAX];
    struct gn_addr numeric;
    if (gn_typed_peer(text, sizeof text, c->text))
        return;
    const char *at = strchr(text, '@'), *host_port = at ? at + 1 : text;
    if (gn_addr_parse(&numeric, host_port, strlen(host_port)) != GN_OK)
        (void)!gn_resolve_begin(&c->resolve, c->bootstrap->config.loop, gn_alloc_default(), host_port, on_name_checked,
                                c); /* If the lookup cannot start, the next check tries again. */
}

static void sample_table(const struct gn_bootstrap *b, struct table_sample *out)
{
    const size_t all = gn_overlay_peers(gn_host_overlay(b->config.host), out->peers, PEERS_SAMPLED);
    out->len = all < PEERS_SAMPLED ? all : PEERS_SAMPLED;
    out->live = 0;
    for (size_t i = 0; i < out->len; i++)
        out->live += out->peers[i].live;
}

/* Returns true if `peer` is live in the routing table. A match of either id or address is enough, because the table
 * may list another address for the peer, and its id may be unknown. */
static bool is_live(const struct table_sample *table, const struct gn_contact *peer)
{
    for (size_t i = 0; i < table->len; i++) {
        const struct gn_contact *known = &table->peers[i].contact;
        if (table->peers[i].live && (gn_id_eq(&known->id, &peer->id) || gn_addr_eq(&known->addr, &peer->addr)))
            return true;
    }
    return false;
}

/* Decides whether to contact a bootstrap node again. A small routing table does not prove that this node is
 * connected to the network, because all of those peers may be on its LAN. */
static void check_configured(struct configured *c, const struct table_sample *table, gn_time_us now)
{
    const bool has_replied = !c->err && c->contact.addr.family != GN_ADDR_NONE;
    c->due_at = next_check(c->bootstrap, now);
    if (table->live >= HEALTHY_PEERS && c->ended_at != 0) {
        if (!has_replied && gn_time_sub(now, c->ended_at) >= HEALTHY_WAIT)
            join_configured(c);
    } else if (has_replied && is_live(table, &c->contact)) {
        check_name(c);
    } else {
        join_configured(c);
    }
}

/* Updates the list of bootstrap nodes from the settings. An entry with an attempt in progress is updated by a later
 * tick. */
static void read_settings(struct gn_bootstrap *b)
{
    b->peers_len = gn_config_len(b->config.settings, GN_CONF_BOOTSTRAP);
    for (size_t i = 0; i < b->peers_len; i++) {
        struct configured *c = &b->peers[i];
        const char *text = gn_config_text_at(b->config.settings, GN_CONF_BOOTSTRAP, i);
        if (c->joining || (c->bootstrap && strncmp(c->text, text, sizeof c->text - 1) == 0))
            continue;
        gn_resolve_cancel(c->resolve);
        *c = (struct configured){.bootstrap = b};
        (void)snprintf(c->text, sizeof c->text, "%s", text);
        gn_backoff_init(&c->backoff, FIRST_WAIT, LONGEST_WAIT);
    }
}

static void check_due_peers(struct gn_bootstrap *b, gn_time_us now)
{
    struct table_sample table = {.len = 0};
    const uint64_t changes = gn_host_network_changes(b->config.host);
    read_settings(b);
    for (size_t i = 0; i < b->peers_len; i++) {
        struct configured *c = &b->peers[i];
        if (changes != b->network_changes) {
            gn_backoff_reset(&c->backoff);
            c->due_at = now;
            b->unsettled_until = gn_time_add(now, UNSETTLED_FOR);
        }
        if (c->joining || c->resolve || now < c->due_at)
            continue;
        if (table.len == 0)
            sample_table(b, &table);
        check_configured(c, &table, now);
    }
    b->network_changes = changes;
}

static void on_timer(void *data)
{
    struct gn_bootstrap *b = data;
    const gn_time_us now = gn_os_clock_now();
    const size_t peers = gn_overlay_peers_len(gn_host_overlay(b->config.host));
    if (b->stopped)
        return;
    if (now >= b->first_until)
        end_first_wait(b);
    if (!b->first_round_done)
        return;
    b->joined = b->joined || peers > 0;
    save_table(b, peers);
    check_due_peers(b, now);
}

enum gn_err gn_bootstrap_new(struct gn_bootstrap **out, const struct gn_bootstrap_config *config)
{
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
    gn_group_init(&b->group, config->loop, NULL, free_bootstrap, b);
    gn_alarm_init(&b->timer, &b->group, on_timer, b);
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
    for (size_t i = 0; i < gn_config_len(settings, GN_CONF_BOOTSTRAP); i++) {
        const char *text = gn_config_text_at(settings, GN_CONF_BOOTSTRAP, i);
        const enum gn_err err = gn_bootstrap_peer(b, text, ROUND, log_reload_result, b);
        if (err)
            GN_LOG(b->config.log, GN_LOG_WARN, "bootstrap.failed", GN_F_STR("peer", text), GN_F_ERR("err", err));
    }
}

void gn_bootstrap_stop(struct gn_bootstrap *b)
{
    if (b)
        b->stopped = true;
}

bool gn_bootstrap_done(const struct gn_bootstrap *b)
{
    return b->joined || (b->first_round_done && gn_config_len(b->config.settings, GN_CONF_BOOTSTRAP) == 0);
}

bool gn_bootstrap_is_peer(const struct gn_bootstrap *b, const struct gn_addr *addr)
{
    for (size_t i = 0; i < b->peers_len; i++)
        if (gn_addr_eq(&b->peers[i].contact.addr, addr))
            return true;
    return false;
}

const char *gn_bootstrap_failure(const struct gn_bootstrap *b, enum gn_err *err)
{
    for (size_t i = 0; i < b->peers_len; i++)
        if (!b->peers[i].err)
            return NULL;
    *err = b->peers[0].err;
    return b->peers_len > 0 ? b->peers[0].text : NULL;
}

void gn_bootstrap_close(struct gn_bootstrap *b)
{
    if (!b)
        return;
    gn_group_close(&b->group, NULL, NULL);
    for (size_t i = 0; i < GN_CONF_VALUES_MAX; i++)
        gn_resolve_cancel(b->peers[i].resolve);
}
