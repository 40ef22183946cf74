/* overlay/kad/table/maintain.c - the periodic tasks that maintain the routing table. */
#include "overlay/kad/table/maintain.h"

#include <string.h>

#include "base/check.h"
#include "base/delay.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/op/op.h"
#include "overlay/kad/table/rejoin.h"

#define SWEEP_EVERY_US GN_MS(50)
#define SWEEP_PINGS 8U
#define SUSPECTED_PINGS 8U
/* Shorter interval of the liveness check while contacts that timed out are being retried. */
#define SUSPECTED_US GN_SECONDS(5)
#define WATCH_PINGS 2U /* A fleet's server pings this many neighbours at each liveness check. */
#define WATCH_IDLE_S 10U
/* Delay of the first check for a bucket that needs a refresh, and the interval of the later checks. */
#define REFRESH_FIRST_US GN_MINUTES(2)
#define REFRESH_CHECK_US GN_MINUTES(5)
#define REFRESH_HIGH_CHURN 8U /* Under high churn, only one check in this many refreshes a bucket. */

/* When many nodes start together, the bootstrap node knows few contacts at first. A node with fewer than
 * SETTLED_LIVE live contacts therefore repeats its self-lookup after 0.5 s, 1 s, 2 s and so on. */
#define SETTLE_FIRST_US GN_MS(500)
#define SETTLE_TRIES 7U
#define SETTLED_LIVE 16U

static void arm_alarm(struct gn_kad *k, enum gn_alarm which, gn_time_us after)
{
    gn_alarms_set(&k->alarms, &k->timers, which, gn_time_add(k->now, after));
}

static void arm_jittered(struct gn_kad *k, enum gn_alarm which, gn_time_us after)
{
    arm_alarm(k, which, gn_time_max(gn_rng_jitter(k->env->rng, after, 20), 1));
}

static void arm_refresh(struct gn_kad *k)
{
    arm_jittered(k, GN_ALARM_REFRESH, REFRESH_CHECK_US);
}

void gn_maintain_init(struct gn_kad *k, struct gn_maintain *m)
{
    memset(m, 0, sizeof *m);
    gn_lost_peers_init(k);
    arm_jittered(k, GN_ALARM_LIVENESS, GN_MAINTAIN_LIVENESS_US);
    /* The first refresh is delayed because many nodes leave soon after joining. */
    arm_jittered(k, GN_ALARM_REFRESH, REFRESH_FIRST_US);
    arm_jittered(k, GN_ALARM_SELF_LOOKUP, SETTLE_FIRST_US);
    arm_jittered(k, GN_ALARM_SAVE, GN_MAINTAIN_SAVE_US);
}

static void drop_restored(struct gn_kad *k, struct gn_maintain *m)
{
    while (m->restored_at < m->restored_len) {
        gn_book_drop(k->book, m->restored[m->restored_at++]);
    }
    gn_alloc_free(k->env->alloc, m->restored);
    m->restored = NULL;
    m->restored_len = 0;
    m->restored_at = 0;
}

static struct gn_table_silence ping_rule(const struct gn_kad *k)
{
    const uint32_t interval_s = gn_table_ping_interval_s(&k->table);

    return (struct gn_table_silence){
        .from_s = interval_s, .until_s = interval_s * GN_MAINTAIN_SILENT_PERCENT / 100U, .now = k->now};
}

void gn_maintain_warm_start(struct gn_kad *k, struct gn_maintain *m, bool stable)
{
    if (stable) {
        gn_table_warm_start(&k->table, k->env->rng, k->now);
    }
    const struct gn_table_silence silence = ping_rule(k);

    gn_table_spread_replies(&k->table, k->env->rng, &silence);
    m->settled = true;
    m->liveness_ticks = UINT8_MAX - 1U; /* Make the next liveness alarm scan for idle contacts. */
    arm_alarm(k, GN_ALARM_SELF_LOOKUP, 1U + gn_rng_below(k->env->rng, GN_SECONDS((gn_time_us)k->tuning.refresh_s)));
    arm_alarm(k, GN_ALARM_REFRESH, 1U + gn_rng_below(k->env->rng, REFRESH_CHECK_US));
}

void gn_maintain_fini(struct gn_kad *k, struct gn_maintain *m)
{
    drop_restored(k, m);
    gn_lost_peers_fini(k);
}

/* ---- Liveness ---- */

/* The servers of a fleet often fail together, long before their idle entries are due for a ping. With k peers or fewer,
 * every server already holds every value. */
static void watch_neighbours(struct gn_kad *k, bool has_suspects)
{
    if (k->server && k->table.len > GN_KAD_K && !gn_addr_is_loopback(&k->addr) &&
        gn_table_relies_on(&k->table, &k->addr)) {
        gn_candidates_ping_neighbours(k, has_suspects ? GN_KAD_K : WATCH_PINGS, WATCH_IDLE_S);
    }
}

static void ping_silent_contacts(struct gn_kad *k, struct gn_maintain *m)
{
    uint32_t ping_interval_s = gn_table_ping_interval_s(&k->table);
    struct gn_table_silence silence = ping_rule(k);
    gn_book_handle ask[GN_MAINTAIN_PINGS_MAX];
    size_t n = gn_table_suspected(&k->table, ask, SUSPECTED_PINGS, k->now);
    gn_time_us every = n > 0 ? SUSPECTED_US : GN_MAINTAIN_LIVENESS_US;

    /* A contact whose ping cannot be sent is selected again at the next alarm. */
    for (size_t i = 0; i < n; i++) {
        (void)gn_candidates_ping(k, ask[i], GN_WHY_SUSPECT);
    }
    watch_neighbours(k, n > 0);
    if (++m->liveness_ticks >= ping_interval_s / k->tuning.refresh_s) {
        /* The scan reads every entry, so it runs less often when the ping interval is long. */
        const bool is_warm_start = m->liveness_ticks == UINT8_MAX;
        /* A simulated node with a warm start acts as if this scan had happened a random number of alarms ago. */
        m->liveness_ticks =
            is_warm_start ? (uint8_t)gn_rng_below(k->env->rng, ping_interval_s / k->tuning.refresh_s) : 0;
        silence.now = gn_time_sub(k->now, m->liveness_ticks * GN_MAINTAIN_LIVENESS_US);
        n = gn_table_silent(&k->table, ask, GN_MAINTAIN_PINGS_MAX, &silence);
        for (size_t i = 0; i < n; i++) {
            (void)gn_candidates_ping(k, ask[i], GN_WHY_LIVENESS);
        }
    }
    gn_rejoin_watch(k);
    arm_jittered(k, GN_ALARM_LIVENESS, every);
}

/* ---- Pinging many contacts at a limited rate ---- */

static bool ping_next_unchecked(struct gn_kad *k, struct gn_maintain *m)
{
    gn_book_handle h = gn_table_next_check(&k->table);

    if (h != 0) {
        return gn_candidates_ping(k, h, GN_WHY_CHECK);
    }
    if (m->restored_at == m->restored_len) {
        return false;
    }
    h = m->restored[m->restored_at++];
    gn_lost_peers_expect(k, gn_book_get(k->book, h));
    bool sent = !gn_table_wants(&k->table, gn_book_get(k->book, h), k->now) || gn_candidates_ping(k, h, GN_WHY_CHECK);
    gn_book_drop(k->book, h);
    return sent;
}

static void sweep_contacts(struct gn_kad *k, struct gn_maintain *m)
{
    for (unsigned i = 0; i < SWEEP_PINGS; i++) {
        if (m->restored_at >= GN_MAINTAIN_RESTORED_FIRST &&
            gn_table_has_live(&k->table, GN_MAINTAIN_RESTORED_ENOUGH, k->now)) {
            drop_restored(k, m);
        }
        if (!ping_next_unchecked(k, m)) {
            break;
        }
    }
    if (m->restored && m->restored_at == m->restored_len) {
        drop_restored(k, m);
    }
    if (k->table.checks_left > 0 || m->restored) {
        arm_alarm(k, GN_ALARM_SWEEP, SWEEP_EVERY_US);
    }
}

enum gn_err gn_maintain_restore(struct gn_kad *k, struct gn_maintain *m, struct gn_slice snapshot)
{
    struct gn_contact c;

    if (!gn_table_saved(&c, snapshot, 0)) {
        return GN_E_MALFORMED;
    }
    drop_restored(k, m);
    m->restored = gn_alloc_zeroed(k->env->alloc, GN_MAINTAIN_RESTORED_MAX, sizeof *m->restored);
    if (!m->restored) {
        return GN_E_NO_MEMORY;
    }
    for (size_t i = 0; gn_table_saved(&c, snapshot, i); i++) {
        if (m->restored_len < GN_MAINTAIN_RESTORED_MAX && gn_table_wants(&k->table, &c, k->now) &&
            !gn_id_is_zero(&c.id) && gn_book_take(k->book, &m->restored[m->restored_len], &c) == GN_OK) {
            m->restored_len++;
        }
        if (gn_table_saved_missing(&c, snapshot, i) && gn_addr_is_usable(&c.addr) &&
            (k->table.allow_private || !gn_addr_is_private(&c.addr))) {
            gn_lost_peers_add(k, &c);
        }
    }
    arm_alarm(k, GN_ALARM_SWEEP, 1);
    return GN_OK;
}

/* ---- Refresh, self-lookup and snapshot ---- */

static void refresh_idle_bucket(struct gn_kad *k, struct gn_maintain *m)
{
    int index = gn_table_idle_bucket(&k->table, k->now);
    struct gn_id target;

    m->refresh_checks = gn_rpc_is_high_churn(&k->rpc) ? (uint8_t)(m->refresh_checks + 1U) : 0;
    if (index >= 0 && m->refresh_checks % REFRESH_HIGH_CHURN == 0) {
        gn_table_random_id(&k->table, &target, (unsigned)index, k->env->rng);
        /* If the lookup cannot start, the bucket is refreshed later. */
        (void)gn_op_find_own(k, &target, GN_WHY_REFRESH);
    }
    arm_refresh(k);
}

static void look_up_self(struct gn_kad *k, struct gn_maintain *m)
{
    gn_time_us next = GN_SECONDS((gn_time_us)k->tuning.refresh_s);

    if (!m->settled && gn_op_bootstraps(k)) { /* A bootstrap operation is already looking up the local id. */
        arm_jittered(k, GN_ALARM_SELF_LOOKUP, SETTLE_FIRST_US);
        return;
    }
    if (!m->settled && !gn_table_has_live(&k->table, SETTLED_LIVE, k->now) && m->settle_tries < SETTLE_TRIES) {
        next = gn_delay_doubled(SETTLE_FIRST_US, m->settle_tries++, GN_TIME_NEVER);
    } else if (!m->settled) {
        m->settled = true;
        m->is_newcomer = true;
        arm_jittered(k, GN_ALARM_SELF_LOOKUP, GN_MAINTAIN_SELF_FIRST_US);
        return;
    }
    /* Churn is assessed only now, because a node that has just joined has sent too few queries to measure it. */
    const bool waits = m->is_newcomer && gn_rpc_is_high_churn(&k->rpc);

    m->is_newcomer = false;
    if (waits) {
        arm_jittered(k, GN_ALARM_SELF_LOOKUP, GN_MAINTAIN_SELF_HIGH_CHURN_US - GN_MAINTAIN_SELF_FIRST_US);
        return;
    }
    if (k->table.len > 0) {
        (void)gn_op_find_own(k, &k->table.self, m->settled ? GN_WHY_SELF : GN_WHY_JOIN);
    }
    arm_jittered(k, GN_ALARM_SELF_LOOKUP, next);
}

size_t gn_maintain_snapshot(const struct gn_kad *k, uint8_t *out, size_t cap)
{
    gn_book_handle missing[GN_LOST_PEERS_FAILED];
    size_t n = gn_lost_peers_list(k, missing, GN_LOST_PEERS_FAILED), len = gn_table_save(&k->table, out, cap, k->now);

    for (size_t i = 0; i < n; i++) {
        len = gn_table_save_missing(out, gn_book_get(k->book, missing[i]), i);
    }
    return len;
}

void gn_maintain_save(struct gn_kad *k)
{
    uint8_t *bytes = gn_alloc_resize(k->env->alloc, NULL, GN_TABLE_SAVE_BYTES);
    struct gn_effect fx = {.type = GN_FX_STORE};

    arm_jittered(k, GN_ALARM_SAVE, GN_MAINTAIN_SAVE_US);
    if (!bytes) {
        return; /* The previous snapshot remains in the store. */
    }
    /* Without live contacts, keep the previous snapshot, which may help the node to rejoin. */
    if (gn_table_has_live(&k->table, 1, k->now)) {
        fx.u.store.op = GN_STORE_SAVE_TABLE;
        fx.u.store.wall = k->wall;
        fx.u.store.data = gn_slice_of(bytes, gn_maintain_snapshot(k, bytes, GN_TABLE_SAVE_BYTES));
        if (gn_outbox_push(k->out, &fx) != GN_OK) {
            k->counters->outbox_full++;
        }
    }
    gn_alloc_free(k->env->alloc, bytes);
}

void gn_maintain_introduce(struct gn_kad *k, struct gn_maintain *m)
{
    /* The self-lookup sends this node's contact to every node that it queries. */
    m->is_newcomer = false;
    arm_alarm(k, GN_ALARM_SELF_LOOKUP, GN_SECONDS(1));
}

void gn_maintain_net_changed(struct gn_kad *k, struct gn_maintain *m)
{
    gn_table_check_all(&k->table);
    m->settled = false;
    m->is_newcomer = false;
    m->settle_tries = 0;
    arm_alarm(k, GN_ALARM_SWEEP, 1);
    arm_alarm(k, GN_ALARM_SELF_LOOKUP, GN_SECONDS(1));
    gn_rejoin_net_changed(k);
}

void gn_maintain_alarm(struct gn_kad *k, struct gn_maintain *m, enum gn_alarm which)
{
    if (which == GN_ALARM_LIVENESS) {
        ping_silent_contacts(k, m);
    } else if (which == GN_ALARM_SWEEP) {
        sweep_contacts(k, m);
    } else if (which == GN_ALARM_REFRESH) {
        refresh_idle_bucket(k, m);
    } else if (which == GN_ALARM_SELF_LOOKUP) {
        look_up_self(k, m);
    } else if (which == GN_ALARM_SAVE) {
        gn_maintain_save(k);
    } else {
        GN_CHECK(which == GN_ALARM_BOOTSTRAP);
        gn_rejoin_alarm(k);
    }
}
