/* transport/meeting/meeting.c - runs the Mainline client, and dispatches its events and the timer to the modules. */
#include "transport/meeting/meeting.h"

#include <sodium.h>
#include <string.h>

#include "transport/meeting/member_list.h"
#include "transport/meeting/volunteers.h"
#include "transport/meeting/wakeup.h"

#define TICK GN_SECONDS(1)
#define CALL_AFTER GN_SECONDS(1)
#define CALL_REPLACEABLE GN_SECONDS(2) /* A call that no search has wanted for this long can make room for another. */
#define CALL_EXPIRES GN_MINUTES(30)    /* Spaces and the member list repeat a search sooner. */
#define OUTAGE_AFTER GN_SECONDS(5)     /* Each side of a code polls about once a second. */
/* Volunteers see a host that uses the DHT, so each side of a code first retries a failing put for this long. */
#define PUT_FAILS_AFTER GN_SECONDS(30)
#define RECORD_MISSING_AFTER GN_SECONDS(6) /* A guest then assumes that its host has the other IP version. */
/* A node that does not poll has no other way to notice that its public address has changed. */
#define CHECK_ADDRESS_EVERY GN_MINUTES(5)
#define BLOCKED_AFTER GN_SECONDS(30)
#define UNSEEN_RESPONSE_BYTES 1200U /* A bootstrap host can list 16 nodes of each IP version. */

struct gn_meeting {
    struct gn_meeting_env env;
    struct gn_rng rng;
    enum gn_meeting_role role;
    struct gn_id code;
    struct gn_meeting_listener *listener;                /* NULL for a guest. */
    struct gn_meeting_call *calls[GN_MEETING_CALLS_MAX]; /* A guest's first call is for its code. */
    uint64_t calls_created;
    unsigned outages;                        /* Number of outages after which the calls have been restarted. */
    struct gn_meeting_members *member_list;  /* NULL unless the network has a key. */
    struct gn_meeting_volunteers volunteers; /* Zeroed unless the node joins the public network. */
    struct gn_meeting_wakeups wakeups;
    gn_time_us online_at; /* The start, or the end of the latest outage. */
    gn_time_us check_address_at;
    uint64_t charged; /* The client's traffic that has been charged to the allowance. */
    uint64_t queries; /* Number of queries in that traffic. */
    uint64_t unseen;  /* The bytes that have been charged for missing responses in the current outage. */
};

/* ---- This node's addresses ---- */

static void restart_modules(struct gn_meeting *m)
{
    for (size_t i = 0; i < GN_MEETING_CALLS_MAX; i++)
        if (m->calls[i])
            gn_meeting_call_restart(m->calls[i]);
    if (m->member_list)
        gn_meeting_member_list_restart(m->member_list);
    gn_meeting_volunteers_restart(&m->volunteers);
}

static void set_public_addr(struct gn_meeting *m, const struct gn_mainline_address *address)
{
    struct gn_meeting_endpoint *own = &m->env.endpoint;

    if (address->addr.family == GN_ADDR_V4) {
        own->is_mixed = address->second.family != GN_ADDR_NONE && address->ports_vary != address->second_varies;
        const bool swaps = own->is_mixed && address->ports_vary;

        own->v4 = swaps ? address->second : address->addr;
        own->second = swaps ? address->addr : address->second;
        own->ports_vary = address->ports_vary && !own->is_mixed;
    } else {
        own->v6 = address->addr;
    }
    restart_modules(m);
}

static void describe_node(struct gn_meeting *m)
{
    struct gn_meeting_env *env = &m->env;
    const struct gn_nat_candidates *own = &env->node.candidates;

    memset(&env->node, 0, sizeof env->node);
    env->calls->describe(env->ctx, &env->node, &env->endpoint);
    gn_mainline_set_port(env->mainline, env->node.port);
    if (m->volunteers.env && !m->volunteers.has_searched && own->relays_len == 0)
        env->node.seeks_relay = true;
    env->endpoint.lan = (struct gn_addr){.family = GN_ADDR_NONE};
    for (size_t i = own->addrs_len; i-- > 0 && env->endpoint.second.family == GN_ADDR_NONE;)
        if (own->addrs[i].family == GN_ADDR_V4 && gn_addr_is_private(&own->addrs[i]) &&
            !gn_addr_is_loopback(&own->addrs[i]))
            env->endpoint.lan = own->addrs[i];
}

static void refund_unseen(struct gn_meeting *m)
{
    gn_meeting_refund(&m->env, m->unseen);
    m->unseen = 0;
}

void gn_meeting_network_changed(struct gn_meeting *m, gn_time_us now)
{
    m->env.now = now;
    m->check_address_at = now;
    refund_unseen(m);
    gn_mainline_network_changed(m->env.mainline, now);
    if (m->listener)
        gn_meeting_listener_republish(m->listener);
    restart_modules(m);
}

/* ---- Events and the timer ---- */

static void dispatch_event(struct gn_meeting *m, const struct gn_mainline_event *ev)
{
    const struct gn_meeting_env *env = &m->env;
    const struct gn_meeting_slot *slot = ev->user;

    switch (ev->type) {
    case GN_MAINLINE_NOTHING:
        return;
    case GN_MAINLINE_SEND:
        env->calls->send(env->ctx, &ev->to, 0, ev->packet);
        return;
    case GN_MAINLINE_ITEM:
    case GN_MAINLINE_DONE:
        slot->on_event(slot->owner, ev);
        return;
    case GN_MAINLINE_ADDRESS:
        set_public_addr(m, &ev->address);
        return;
    case GN_MAINLINE_BOOTSTRAP:
        env->calls->bootstrap(env->ctx);
        return;
    }
}

/* Returns true if an event has occurred to which a module may have to react. */
static bool run_client(struct gn_meeting *m)
{
    struct gn_mainline_event ev;
    bool has_news = false;

    do {
        gn_mainline_step(m->env.mainline, &ev, m->env.now);
        dispatch_event(m, &ev);
        has_news = has_news || ev.type == GN_MAINLINE_DONE || ev.type == GN_MAINLINE_ADDRESS;
    } while (ev.type != GN_MAINLINE_NOTHING);
    return has_news;
}

static bool is_unwanted_for(const struct gn_meeting *m, size_t index, gn_time_us duration)
{
    const struct gn_meeting_call_status status = gn_meeting_call_status(m->calls[index]);

    return !status.is_code && !status.is_searching && gn_time_sub(m->env.now, status.wanted_at) >= duration;
}

static bool needs_dht(const struct gn_meeting *m)
{
    const gn_time_us age = gn_time_sub(m->env.now, m->online_at);

    if (m->listener) {
        const struct gn_meeting_listener_status host = gn_meeting_listener_status(m->listener);
        return host.is_woken || (host.cannot_publish && age >= PUT_FAILS_AFTER);
    }
    const struct gn_meeting_call_status guest = gn_meeting_call_status(m->calls[0]);

    if (!guest.failure || guest.has_requested)
        return false;
    if (gn_id_is_zero(&guest.peer))
        return age >= RECORD_MISSING_AFTER;
    return gn_time_min(age, gn_time_sub(m->env.now, guest.found_at)) >= PUT_FAILS_AFTER;
}

/* A guest without a record cannot distinguish an offline host from a host in the other IP version. It therefore uses a
 * topic that only the latter host polls, so that volunteers cannot wake a host that does not need them. */
static struct gn_id choose_wakeup(const struct gn_meeting *m, const struct gn_meeting_call_status *guest)
{
    const unsigned own = gn_meeting_endpoint_families(&m->env.endpoint);

    if (!gn_id_is_zero(&guest->peer))
        return gn_meeting_wakeup_topic(&m->code, guest->families);
    if (own != GN_MEETING_IPV4 && own != GN_MEETING_IPV6)
        return (struct gn_id){{0}};
    return gn_meeting_wakeup_topic(&m->code, own == GN_MEETING_IPV4 ? GN_MEETING_IPV6 : GN_MEETING_IPV4);
}

/* A volunteer can list the nodes that use it, so the two sides of a code first try to meet without one. */
static bool needs_volunteers(const struct gn_meeting *m)
{
    if (m->role == GN_MEETING_NODE || needs_dht(m))
        return true;
    if (m->listener)
        return gn_meeting_listener_status(m->listener).needs_relay;
    const struct gn_meeting_call_status guest = gn_meeting_call_status(m->calls[0]);

    return guest.failure && guest.has_requested;
}

/* A user is waiting for all traffic of a code, so only a node is charged. If a router drops all responses, they still
 * cross the uplink. A node therefore pays for them until a response shows that there was only an outage. */
static void charge_traffic(struct gn_meeting *m)
{
    const struct gn_mainline_stats stats = gn_mainline_stats(m->env.mainline);
    const uint64_t total = stats.bytes_sent + stats.bytes_received;
    const bool is_blocked = gn_time_sub(m->env.now, gn_mainline_responded_at(m->env.mainline)) >= BLOCKED_AFTER;
    const uint64_t unseen = is_blocked ? (stats.queries - m->queries) * UNSEEN_RESPONSE_BYTES : 0;

    if (m->role == GN_MEETING_NODE)
        gn_meeting_charge(&m->env, total - m->charged + unseen);
    m->unseen += unseen;
    m->queries = stats.queries;
    m->charged = total;
    gn_mainline_pause_refreshes(m->env.mainline, gn_meeting_allowance(&m->env) == GN_MEETING_SPENT);
}

static gn_time_us tick_modules(struct gn_meeting *m)
{
    gn_time_us next = gn_time_add(m->env.now, TICK);

    if (gn_time_sub(m->env.now, gn_mainline_responded_at(m->env.mainline)) >= OUTAGE_AFTER)
        m->online_at = m->env.now;
    for (size_t i = 0; i < GN_MEETING_CALLS_MAX; i++) {
        if (m->calls[i] && is_unwanted_for(m, i, CALL_EXPIRES)) {
            gn_meeting_call_free(m->calls[i]);
            m->calls[i] = NULL;
        }
        if (m->calls[i])
            next = gn_time_min(next, gn_meeting_call_tick(m->calls[i]));
    }
    if (m->listener)
        next = gn_time_min(next, gn_meeting_listener_tick(m->listener));
    if (gn_meeting_allowance(&m->env) == GN_MEETING_SPENT)
        return next;
    if (m->member_list)
        gn_meeting_member_list_tick(m->member_list);
    if (needs_volunteers(m))
        gn_meeting_volunteers_tick(&m->volunteers);
    return next;
}

gn_time_us gn_meeting_tick(struct gn_meeting *m, gn_time_us now, gn_wall_s wall)
{
    m->env.now = now;
    m->env.wall = wall;
    if (now >= m->check_address_at)
        gn_mainline_check_address(m->env.mainline, now);
    if (now >= m->check_address_at || !m->env.node.is_reachable)
        m->check_address_at = gn_time_add(now, CHECK_ADDRESS_EVERY);
    (void)run_client(m);
    charge_traffic(m);
    describe_node(m);
    if (m->listener && m->outages != gn_meeting_listener_status(m->listener).outages) {
        m->outages++;
        restart_modules(m);
    }
    const gn_time_us next = tick_modules(m);

    return run_client(m) ? now : gn_time_min(next, gn_mainline_deadline(m->env.mainline));
}

bool gn_meeting_receive(struct gn_meeting *m, struct gn_slice datagram, const struct gn_addr *from, gn_time_us now)
{
    struct gn_mainline_event ev;

    if (!gn_mainline_receive(m->env.mainline, &ev, datagram, from, now))
        return false;
    m->env.now = now;
    refund_unseen(m);
    dispatch_event(m, &ev);
    return true;
}

bool gn_meeting_receive_probe(struct gn_meeting *m, const uint8_t probe[GN_PUNCH_BYTES], const struct gn_addr *from,
                              gn_time_us now)
{
    m->env.now = now;
    for (size_t i = 0; i < GN_MEETING_CALLS_MAX; i++)
        if (m->calls[i] && gn_meeting_call_receive(m->calls[i], probe, from))
            return true;
    return m->listener && gn_meeting_listener_receive(m->listener, probe, from);
}

/* ---- Calls ---- */

static struct gn_meeting_call *find_call(const struct gn_meeting *m, const struct gn_id *peer)
{
    for (size_t i = 0; i < GN_MEETING_CALLS_MAX; i++) {
        if (!m->calls[i])
            continue;
        const struct gn_meeting_call_status status = gn_meeting_call_status(m->calls[i]);
        if (gn_id_eq(&status.peer, peer))
            return m->calls[i];
    }
    return NULL;
}

/* Returns NULL if all calls are in use, or if there is no memory. */
static struct gn_meeting_call *add_call(struct gn_meeting *m, const struct gn_id *topic, bool is_code)
{
    size_t at = 0;

    while (at < GN_MEETING_CALLS_MAX && m->calls[at])
        at++;
    for (size_t i = 0; at == GN_MEETING_CALLS_MAX && i < GN_MEETING_CALLS_MAX; i++)
        if (is_unwanted_for(m, i, CALL_REPLACEABLE))
            at = i;
    if (at == GN_MEETING_CALLS_MAX)
        return NULL;
    gn_meeting_call_free(m->calls[at]);
    m->calls[at] = gn_meeting_call_new(&m->env, topic, is_code);
    m->calls_created++;
    return m->calls[at];
}

enum gn_traversal_meeting gn_meeting_want(struct gn_meeting *m, const struct gn_id *peer, gn_time_us search,
                                          gn_time_us now)
{
    struct gn_meeting_call *c = find_call(m, peer);

    if (gn_id_is_zero(peer))
        return GN_TRAVERSAL_MEETING_NONE;
    m->env.now = now;
    if (gn_time_sub(now, search) < CALL_AFTER && !(c && gn_meeting_call_status(c).is_code))
        return GN_TRAVERSAL_MEETING_RUNNING;
    if (!c && m->role == GN_MEETING_NODE)
        c = add_call(m, peer, false);
    if (!c)
        return GN_TRAVERSAL_MEETING_NONE;
    gn_meeting_call_want(c, search);
    return gn_meeting_call_status(c).state;
}

void gn_meeting_renew(struct gn_meeting *m, const struct gn_id *peer)
{
    struct gn_meeting_call *c = find_call(m, peer);

    if (c)
        gn_meeting_call_renew(c);
}

bool gn_meeting_needs_probes(const struct gn_meeting *m, const struct gn_id *peer)
{
    const struct gn_meeting_call *c = find_call(m, peer);

    return c && gn_meeting_call_status(c).needs_probes;
}

void gn_meeting_count_retry(struct gn_meeting *m, size_t bytes)
{
    gn_meeting_charge(&m->env, bytes);
}

void gn_meeting_count_lookup(struct gn_meeting *m, const struct gn_id *key)
{
    if (m->env.node.may_volunteer && gn_meeting_allowance(&m->env) == GN_MEETING_AMPLE)
        gn_meeting_wakeup_count_lookup(&m->wakeups, &m->env, key);
}

/* ---- Status, creation and destruction ---- */

void gn_meeting_status(const struct gn_meeting *m, struct gn_meeting_status *out)
{
    *out = (struct gn_meeting_status){.endpoint = m->env.endpoint,
                                      .mainline = gn_mainline_stats(m->env.mainline),
                                      .calls = m->calls_created,
                                      .members = m->member_list ? gn_meeting_member_list_len(m->member_list) : 0,
                                      .volunteers = m->volunteers.found,
                                      .lacks_volunteers = m->volunteers.has_searched && m->volunteers.found == 0,
                                      .needs_dht = needs_dht(m),
                                      .is_volunteer = m->volunteers.is_announced};
    if (m->listener)
        out->listener = gn_meeting_listener_status(m->listener);
    else
        out->code = gn_meeting_call_status(m->calls[0]);
    if (!m->listener && out->needs_dht)
        out->wakeup = choose_wakeup(m, &out->code);
}

struct gn_mainline *gn_meeting_client(const struct gn_meeting *m)
{
    return m->env.mainline;
}

static enum gn_err create_modules(struct gn_meeting *m, const struct gn_meeting_config *c)
{
    const bool is_guest = c->role == GN_MEETING_GUEST;

    m->env.mainline = gn_mainline_new(c->alloc, &m->rng);
    if (!m->env.mainline)
        return GN_E_NO_MEMORY;
    if (!is_guest)
        m->listener = gn_meeting_listener_new(&m->env, c->role == GN_MEETING_HOST ? &c->code : NULL);
    if (is_guest ? !add_call(m, &c->code, true) : !m->listener)
        return GN_E_NO_MEMORY;
    if (c->has_member_list && c->role == GN_MEETING_NODE) {
        m->member_list = gn_meeting_member_list_new(&m->env);
        return m->member_list ? GN_OK : GN_E_NO_MEMORY;
    }
    return c->is_public ? gn_meeting_volunteers_init(&m->volunteers, &m->env) : GN_OK;
}

enum gn_err gn_meeting_new(struct gn_meeting **out, const struct gn_meeting_config *config, gn_time_us now)
{
    struct gn_meeting *m = gn_alloc_zeroed(config->alloc, 1, sizeof *m);

    *out = NULL;
    if (!m)
        return GN_E_NO_MEMORY;
    gn_rng_init(&m->rng, config->rng_seed);
    m->env = (struct gn_meeting_env){.alloc = config->alloc,
                                     .rng = &m->rng,
                                     .calls = config->calls,
                                     .ctx = config->ctx,
                                     .self = config->self,
                                     .now = now,
                                     .endpoint.may_search = config->may_search};
    memcpy(m->env.net_id, config->net_id, sizeof config->net_id);
    m->role = config->role;
    m->code = config->code;
    m->online_at = now;
    m->check_address_at = GN_TIME_NEVER;
    const enum gn_err err = create_modules(m, config);

    if (err)
        gn_meeting_free(m);
    else
        *out = m;
    return err;
}

void gn_meeting_free(struct gn_meeting *m)
{
    if (!m)
        return;
    const struct gn_alloc *alloc = m->env.alloc;

    for (size_t i = 0; i < GN_MEETING_CALLS_MAX; i++)
        gn_meeting_call_free(m->calls[i]);
    gn_meeting_listener_free(m->listener);
    gn_meeting_member_list_free(m->member_list);
    gn_mainline_free(m->env.mainline);
    sodium_memzero(m, sizeof *m);
    gn_alloc_free(alloc, m);
}
