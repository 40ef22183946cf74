/* node/limits/limits.c - applies the configured limits and the schedule to the budget, and counts the monthly
 * traffic. */
#include "node/limits/limits.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/host/store.h"
#include "node/limits/memory.h"
#include "node/limits/relay_month.h"
#include "node/limits/usage.h"
#include "node/loop/loop.h"
#include "overlay/msg/record.h"

#define TICK_MS 1000U
#define LOG_EVERY GN_MINUTES(10)
#define BOUND_FOR GN_MINUTES(1)
#define HEADERS 28U /* The size of the IPv4 and UDP headers, which internet providers count as traffic too. */
#define META "limits.used"

struct gn_limits {
    struct gn_limits_config config;
    struct gn_schedule_slot slots[GN_LIMITS_SLOTS_MAX];
    struct gn_group group;
    struct gn_alarm timer; /* Ticks once a second while a traffic limit or a schedule is set. */
    struct gn_usage usage;
    uint64_t wire,
        /* The host's byte counters when traffic was last counted. `wire` is all traffic including headers, and
         * `datagram_bytes` is the payload outside QUIC connections. */
        datagram_bytes[GN_BUDGET_WAYS];
    uint64_t saved_wire; /* The value of `wire` when the usage was last saved. */
    /* Snapshot of the counters that show whether the node is busy, taken at the time `idled_at`. */
    struct gn_usage_work work;
    struct gn_relay_month *relay_month;
    gn_time_us counted_at, idled_at, saved_at;
    uint64_t idle_wire;
    struct gn_budget_counters budget; /* The budget's counters when they were last checked. */
    uint64_t memory_refused;
    uint64_t stores;          /* The number of requests to store a record when the limits were last checked. */
    uint64_t connections_max; /* The connection limit at startup, which cannot be exceeded without a restart. */
    gn_time_us bound_at[GN_LIMIT_KINDS], logged_at[GN_LIMIT_KINDS];
    bool scheduled[GN_BUDGET_WAYS];
    bool overridden[GN_BUDGET_WAYS]; /* The user has set this rate, so the schedule does not apply. */
};

static const char *const names[GN_LIMIT_KINDS] = {
    [GN_LIMIT_UP] = "up",
    [GN_LIMIT_DOWN] = "down",
    [GN_LIMIT_PEER_UP] = "peer-up",
    [GN_LIMIT_PEER_DOWN] = "peer-down",
    [GN_LIMIT_MONTH] = "month",
    [GN_LIMIT_CONNECTIONS] = "connections",
    [GN_LIMIT_NEW_PEERS] = "new-peers",
    [GN_LIMIT_MEMORY] = "memory",
    [GN_LIMIT_FETCHED] = "fetched",
    [GN_LIMIT_UPLOADED] = "uploaded",
    [GN_LIMIT_STORE] = "store-max",
};

const char *gn_limits_name(enum gn_limit_kind which)
{
    return names[which];
}

/* ---- Applying the limits ---- */

static const struct gn_schedule_slot *find_slot(const struct gn_limits *l, unsigned direction)
{
    struct tm tm;
    const time_t now = time(NULL);
    if (l->config.slots_len == 0 || !localtime_r(&now, &tm))
        return NULL;
    const unsigned weekday = (unsigned)(tm.tm_wday + 6) % 7U, minute = (unsigned)(tm.tm_hour * 60 + tm.tm_min);
    for (size_t i = 0; i < l->config.slots_len; i++)
        if (l->slots[i].given[direction] && gn_schedule_holds(&l->slots[i], weekday, minute))
            return &l->slots[i];
    return NULL;
}

static void apply_limits(struct gn_limits *l)
{
    const uint64_t *v = l->config.values;
    struct gn_budget_limits now = {.all = {v[GN_LIMIT_UP], v[GN_LIMIT_DOWN]},
                                   .peer = {v[GN_LIMIT_PEER_UP], v[GN_LIMIT_PEER_DOWN]},
                                   .peers_per_second = v[GN_LIMIT_NEW_PEERS],
                                   .connections = v[GN_LIMIT_CONNECTIONS]};
    for (unsigned direction = 0; direction < GN_BUDGET_WAYS; direction++) {
        const struct gn_schedule_slot *slot = l->overridden[direction] ? NULL : find_slot(l, direction);
        l->scheduled[direction] = slot != NULL;
        if (slot)
            now.all[direction] = slot->rate[direction];
    }
    if (memcmp(&now, gn_budget_limits(l->config.budget), sizeof now) != 0)
        gn_budget_set(l->config.budget, &now, gn_os_clock_now());
}

/* Returns the bytes that transfers may still use under the monthly limit, or UINT64_MAX if there is no such limit. A
 * part of the limit is reserved for idle traffic, which continues until older days drop out of the 30-day window. */
static uint64_t month_left(struct gn_limits *l, gn_wall_s wall)
{
    const uint64_t month = l->config.values[GN_LIMIT_MONTH];
    const uint64_t idle = gn_usage_idle_month(&l->usage), reserved = idle < month / 4U ? idle : month / 4U;
    const uint64_t used = gn_usage_month(&l->usage, wall) + reserved;
    if (month == 0)
        return UINT64_MAX;
    return used < month ? month - used : 0;
}

static void apply_month(struct gn_limits *l, gn_wall_s wall)
{
    const uint64_t left = month_left(l, wall);
    gn_budget_allow(l->config.budget, left);
    if (left == 0)
        gn_limits_bind(l, GN_LIMIT_MONTH);
}

/* ---- Reporting limits that were reached ---- */

void gn_limits_bind(struct gn_limits *l, enum gn_limit_kind which)
{
    const gn_time_us now = gn_os_clock_now();
    l->bound_at[which] = now;
    if (l->logged_at[which] > 0 && now - l->logged_at[which] < LOG_EVERY)
        return;
    l->logged_at[which] = now;
    GN_LOG(l->config.log, GN_LOG_INFO, "limit.binds", GN_F_STR("limit", names[which]),
           GN_F_U64("value", l->config.values[which]));
}

bool gn_limits_is_store_full(const struct gn_limits *l)
{
    struct gn_store_stats stats;
    return gn_store_stats(l->config.store, &stats) == GN_OK &&
           stats.all.bytes - stats.owned.bytes + GN_RECORD_BYTES_MAX > l->config.values[GN_LIMIT_STORE];
}

static void detect_binding_limits(struct gn_limits *l)
{
    static const enum gn_limit_kind own[] = {GN_LIMIT_PEER_UP, GN_LIMIT_PEER_DOWN},
                                    all[] = {GN_LIMIT_UP, GN_LIMIT_DOWN};
    const struct gn_budget_limits *limits = gn_budget_limits(l->config.budget);
    struct gn_budget_counters now;
    gn_budget_counters(l->config.budget, &now);
    for (unsigned direction = 0; direction < GN_BUDGET_WAYS; direction++) {
        if (now.held_us[direction] == l->budget.held_us[direction])
            continue;
        const uint64_t peer = limits->peer[direction], every = limits->all[direction];
        if (every > 0)
            gn_limits_bind(l, all[direction]);
        if (peer > 0 && (every == 0 || peer < every))
            gn_limits_bind(l, own[direction]);
    }
    if (now.peers_refused != l->budget.peers_refused)
        gn_limits_bind(l, GN_LIMIT_NEW_PEERS);
    if (now.connections_refused != l->budget.connections_refused)
        gn_limits_bind(l, GN_LIMIT_CONNECTIONS);
    l->budget = now;
    const uint64_t refused = l->config.memory ? gn_memory_refused(l->config.memory) : 0;
    if (refused != l->memory_refused)
        gn_limits_bind(l, GN_LIMIT_MEMORY);
    l->memory_refused = refused;
    const struct gn_overlay_counters *dht = gn_overlay_counters(gn_host_overlay(l->config.host));
    if (dht->stores_accepted + dht->stores_quota != l->stores && gn_limits_is_store_full(l))
        gn_limits_bind(l, GN_LIMIT_STORE);
    l->stores = dht->stores_accepted + dht->stores_quota;
}

/* ---- Counting traffic ---- */

/* Charges the budget for datagrams outside QUIC connections, which are never delayed. The charge is capped at half
 * of the rate limit, so that an attacker cannot starve the connections by sending datagrams. */
static void charge_datagrams(struct gn_limits *l, const struct gn_host_counters *c, gn_time_us now)
{
    const uint64_t datagram_bytes[GN_BUDGET_WAYS] = {c->udp.bytes_out - c->quic.bytes_out,
                                                     c->udp.bytes_in - c->quic.bytes_in};
    const struct gn_budget_limits *limits = gn_budget_limits(l->config.budget);
    for (unsigned direction = 0; direction < GN_BUDGET_WAYS; direction++) {
        const uint64_t most = limits->all[direction] * (now - l->counted_at) / GN_SECONDS(2);
        const uint64_t more = datagram_bytes[direction] > l->datagram_bytes[direction]
                                  ? datagram_bytes[direction] - l->datagram_bytes[direction]
                                  : 0;
        if (more > 0 && l->counted_at > 0)
            gn_budget_spend(l->config.budget, (enum gn_budget_way)direction, NULL, more < most ? more : most, now);
        l->datagram_bytes[direction] = datagram_bytes[direction];
    }
}

static void save_usage(struct gn_limits *l, gn_time_us now)
{
    uint8_t bytes[GN_USAGE_BYTES];
    gn_usage_encode(bytes, &l->usage);
    l->saved_at = now;
    l->saved_wire = l->wire;
    gn_host_save_value(l->config.host, META, gn_slice_of(bytes, sizeof bytes));
}

static void count_wire(struct gn_limits *l)
{
    const gn_time_us now = gn_os_clock_now();
    const gn_wall_s wall = gn_os_clock_wall();
    struct gn_host_counters c;
    gn_host_counters(l->config.host, &c);
    const uint64_t wire = c.udp.bytes_in + c.udp.bytes_out + (uint64_t)HEADERS * (c.udp.packets_in + c.udp.packets_out);
    charge_datagrams(l, &c, now);
    gn_usage_add(&l->usage, wire - l->wire, wall);
    l->wire = wire;
    l->counted_at = now;
    apply_limits(l);
    apply_month(l, wall);
    detect_binding_limits(l);
    if (gn_usage_save_is_due(l->wire - l->saved_wire, now - l->saved_at, l->config.values[GN_LIMIT_MONTH]))
        save_usage(l, now);
}

static struct gn_usage_work count_work(const struct gn_limits *l, uint64_t transferred)
{
    const struct gn_overlay_counters *dht = gn_overlay_counters(gn_host_overlay(l->config.host));
    struct gn_host_counters host;
    gn_host_counters(l->config.host, &host);
    return (struct gn_usage_work){.file_bytes = transferred,
                                  .stream_bytes = host.quic.bytes_in + host.quic.bytes_out +
                                                  (l->config.relay ? gn_relay_counters(l->config.relay)->bytes : 0),
                                  .dht_requests = dht->queries_for[GN_WHY_USER] + dht->queries_for[GN_WHY_PUBLISH] +
                                                  dht->stores_accepted + dht->stores_refused + dht->stores_quota};
}

void gn_limits_count(struct gn_limits *l, uint64_t transferred)
{
    count_wire(l);
    const struct gn_usage_work work = count_work(l, transferred);
    const gn_time_us interval = l->counted_at - l->idled_at;
    if (l->idled_at > 0 && gn_usage_was_idle(&l->work, &work, interval))
        gn_usage_add_idle(&l->usage, l->wire - l->idle_wire, interval);
    l->work = work;
    l->idled_at = l->counted_at;
    l->idle_wire = l->wire;
}

static void on_limits_timer(void *data)
{
    count_wire(data);
}

/* Runs the timer only if a traffic limit or a schedule is set, so that an idle node without limits is not woken. */
static void set_limits_timer(struct gn_limits *l)
{
    bool any = l->config.slots_len > 0;
    for (unsigned i = 0; i <= GN_LIMIT_MONTH; i++)
        any = any || l->config.values[i] > 0;
    if (any)
        gn_alarm_repeat(&l->timer, GN_MS(TICK_MS), GN_MS(TICK_MS));
    else
        gn_alarm_stop(&l->timer);
}

/* ---- Reading and changing limits ---- */

uint64_t gn_limits_value(const struct gn_limits *l, enum gn_limit_kind which)
{
    return l->config.values[which];
}

bool gn_limits_may_set(const struct gn_limits *l, enum gn_limit_kind which, uint64_t value)
{
    if (which == GN_LIMIT_CONNECTIONS)
        return value <= l->connections_max;
    if (which == GN_LIMIT_STORE)
        return value == l->config.values[which];
    return which != GN_LIMIT_MEMORY || l->config.memory;
}

static void apply_all(struct gn_limits *l)
{
    apply_limits(l);
    apply_month(l, gn_os_clock_wall());
    set_limits_timer(l);
}

void gn_limits_set(struct gn_limits *l, enum gn_limit_kind which, uint64_t value)
{
    GN_CHECK(gn_limits_may_set(l, which, value));
    if (which == GN_LIMIT_MEMORY)
        gn_memory_set(l->config.memory, value);
    l->config.values[which] = value;
    l->bound_at[which] = l->logged_at[which] = 0;
    apply_all(l);
    GN_LOG(l->config.log, GN_LOG_INFO, "limit.set", GN_F_STR("limit", names[which]), GN_F_U64("value", value));
}

void gn_limits_override(struct gn_limits *l, enum gn_limit_kind which, uint64_t value)
{
    if (which == GN_LIMIT_UP || which == GN_LIMIT_DOWN)
        l->overridden[which == GN_LIMIT_UP ? GN_BUDGET_UP : GN_BUDGET_DOWN] = true;
    gn_limits_set(l, which, value);
}

bool gn_limits_resume_schedule(struct gn_limits *l)
{
    const bool suspended = l->config.slots_len > 0 && (l->overridden[GN_BUDGET_UP] || l->overridden[GN_BUDGET_DOWN]);
    l->overridden[GN_BUDGET_UP] = l->overridden[GN_BUDGET_DOWN] = false;
    apply_limits(l);
    return suspended;
}

static void copy_slots(struct gn_limits *l, const struct gn_schedule_slot *slots, size_t len)
{
    l->config.slots_len = len < GN_LIMITS_SLOTS_MAX ? len : GN_LIMITS_SLOTS_MAX;
    if (l->config.slots_len > 0)
        memcpy(l->slots, slots, l->config.slots_len * sizeof l->slots[0]);
}

void gn_limits_set_schedule(struct gn_limits *l, const struct gn_schedule_slot *slots, size_t len)
{
    copy_slots(l, slots, len);
    apply_all(l);
}

void gn_limits_state(struct gn_limits *l, struct gn_limit_state out[GN_LIMIT_KINDS])
{
    const struct gn_budget_limits *limits = gn_budget_limits(l->config.budget);
    detect_binding_limits(l);
    const gn_time_us now = gn_os_clock_now();
    for (unsigned i = 0; i < GN_LIMIT_KINDS; i++)
        out[i] = (struct gn_limit_state){.name = names[i],
                                         .value = l->config.values[i],
                                         .binds = l->bound_at[i] > 0 && now - l->bound_at[i] < BOUND_FOR};
    for (unsigned direction = 0; direction < GN_BUDGET_WAYS; direction++) {
        out[GN_LIMIT_UP + direction].value = limits->all[direction];
        out[GN_LIMIT_UP + direction].scheduled = l->scheduled[direction];
    }
    out[GN_LIMIT_MEMORY].used = l->config.memory ? gn_memory_used(l->config.memory) : 0;
    out[GN_LIMIT_MONTH].used = gn_usage_month(&l->usage, gn_os_clock_wall());
}

/* Returns the limit that is holding downloads back, or GN_LIMIT_KINDS if there is none. */
static enum gn_limit_kind find_stalling_limit(struct gn_limits *l, bool unconnected)
{
    const gn_time_us now = gn_os_clock_now();
    const struct gn_budget_limits *rates = gn_budget_limits(l->config.budget);
    const uint64_t all = rates->all[GN_BUDGET_DOWN], peer = rates->peer[GN_BUDGET_DOWN];
    const uint64_t connections = l->config.values[GN_LIMIT_CONNECTIONS];
    if (month_left(l, gn_os_clock_wall()) == 0)
        return GN_LIMIT_MONTH;
    if (unconnected && connections > 0 && gn_links_len(gn_host_links(l->config.host)) >= connections)
        return GN_LIMIT_CONNECTIONS;
    /* gn_budget_binds stays true for several seconds after a limit last delayed data. Pass a later time to shorten
     * that period, so that a network outage is not blamed on the limit. */
    const gn_time_us soon = now + GN_SECONDS(2);
    if (!unconnected && (all > 0 || peer > 0) && gn_budget_binds(l->config.budget, GN_BUDGET_DOWN, soon))
        return peer > 0 && (all == 0 || peer < all) ? GN_LIMIT_PEER_DOWN : GN_LIMIT_DOWN;
    detect_binding_limits(l);
    if (l->bound_at[GN_LIMIT_MEMORY] > 0 && now - l->bound_at[GN_LIMIT_MEMORY] < BOUND_FOR)
        return GN_LIMIT_MEMORY;
    return GN_LIMIT_KINDS;
}

bool gn_limits_explain_stall(struct gn_limits *l, char *out, size_t cap, bool unconnected)
{
    const enum gn_limit_kind which = l ? find_stalling_limit(l, unconnected) : GN_LIMIT_KINDS;
    if (which == GN_LIMIT_KINDS)
        return false;
    (void)snprintf(out, cap,
                   "this node has reached its own limit '%s'. The download continues when the limit allows it. "
                   "See 'ghostnet limits', and raise the limit with 'ghostnet limits %s=VALUE'",
                   names[which], names[which]);
    return true;
}

uint64_t gn_limits_idle_month(const struct gn_limits *l)
{
    return gn_usage_idle_month(&l->usage);
}

/* ---- Startup and shutdown ---- */

static void free_limits(void *data)
{
    struct gn_limits *l = data;
    gn_alloc_free(l->config.alloc, l);
}

enum gn_err gn_limits_new(struct gn_limits **out, const struct gn_limits_config *config)
{
    struct gn_limits *l = gn_alloc_zeroed(config->alloc, 1, sizeof *l);
    struct gn_slice saved;
    *out = l;
    if (!l)
        return GN_E_NO_MEMORY;
    const struct gn_relay_month_config relay = {.loop = config->loop,
                                                .alloc = config->alloc,
                                                .log = config->log,
                                                .host = config->host,
                                                .store = config->store,
                                                .relay = config->relay};
    if (config->relay && gn_relay_month(config->relay) > 0 && gn_relay_month_new(&l->relay_month, &relay)) {
        gn_alloc_free(config->alloc, l);
        *out = NULL;
        return GN_E_NO_MEMORY;
    }
    l->config = *config;
    l->connections_max = config->values[GN_LIMIT_CONNECTIONS];
    copy_slots(l, config->slots, config->slots_len);
    l->config.slots = NULL; /* The caller's array is valid only during this call. */
    if (gn_store_meta_get(config->store, &saved, META) == GN_OK)
        gn_usage_decode(&l->usage, saved);
    l->saved_at = gn_os_clock_now();
    gn_group_init(&l->group, config->loop, NULL, free_limits, l);
    gn_alarm_init(&l->timer, &l->group, on_limits_timer, l);
    count_wire(l);
    set_limits_timer(l);
    return GN_OK;
}

void gn_limits_close(struct gn_limits *l)
{
    if (!l)
        return;
    count_wire(l);
    save_usage(l, gn_os_clock_now());
    gn_relay_month_close(l->relay_month);
    gn_group_close(&l->group, NULL, NULL);
}

/* ---- Settings ---- */

static const enum gn_config_key keys[GN_LIMIT_KINDS] = {
    [GN_LIMIT_UP] = GN_CONF_LIMIT_UP,           [GN_LIMIT_DOWN] = GN_CONF_LIMIT_DOWN,
    [GN_LIMIT_PEER_UP] = GN_CONF_LIMIT_PEER_UP, [GN_LIMIT_PEER_DOWN] = GN_CONF_LIMIT_PEER_DOWN,
    [GN_LIMIT_MONTH] = GN_CONF_LIMIT_MONTH,     [GN_LIMIT_CONNECTIONS] = GN_CONF_CONNECTIONS_MAX,
    [GN_LIMIT_MEMORY] = GN_CONF_LIMIT_MEMORY,   [GN_LIMIT_NEW_PEERS] = GN_CONF_LIMIT_NEW_PEERS,
    [GN_LIMIT_FETCHED] = GN_CONF_LIMIT_FETCHED, [GN_LIMIT_UPLOADED] = GN_CONF_LIMIT_UPLOADED,
    [GN_LIMIT_STORE] = GN_CONF_STORE_MAX,
};

enum gn_config_key gn_limits_setting(enum gn_limit_kind which)
{
    return keys[which];
}

size_t gn_limits_read_schedule(struct gn_schedule_slot out[GN_LIMITS_SLOTS_MAX], const struct gn_config *c)
{
    size_t len = 0;
    for (size_t i = 0; i < gn_config_len(c, GN_CONF_LIMIT_SCHEDULE) && len < GN_LIMITS_SLOTS_MAX; i++)
        len += gn_schedule_parse(&out[len], gn_config_text_at(c, GN_CONF_LIMIT_SCHEDULE, i)) == GN_OK;
    return len;
}
