/* overlay/kad/table/lost_peers.c - keeps the lists of lost peers and seeds, and schedules the attempts to reach them.
 */
#include "overlay/kad/table/lost_peers.h"

#include <string.h>

#include "overlay/kad/kad.h"
#include "overlay/kad/table/scan.h"

#define ALONE_FIRST_US GN_SECONDS(1)
#define ALONE_CAP_US GN_MINUTES(1)
#define SEEDS_STEP 4U
/* A peer that sends a message within this many seconds of being marked as lost was not really lost. Either packets
 * were dropped, or the peer is a restored contact that had not replied yet. */
#define MISSING_LEAST_S 20U
/* Delay before a returned peer is checked for unknown neighbours. Many peers return at the same moment after a
 * partition, so the checks are spread over several seconds. */
#define CHECK_DELAY_US GN_SECONDS(2)
#define CHECK_SPREAD_US GN_SECONDS(6)
/* Delay of a second lookup of this node's own id after a partition. By then, the other neighbours have also
 * returned. */
#define AGAIN_US GN_SECONDS(20)

static uint32_t clock_s(const struct gn_kad *k)
{
    return gn_time_seconds(k->now);
}

static uint32_t later_s(struct gn_kad *k, gn_time_us after)
{
    return gn_time_seconds(gn_time_add(k->now, gn_rng_jitter(k->env->rng, after, 20)));
}

void gn_lost_peers_schedule_ping(struct gn_kad *k)
{
    k->missing.ping_s = later_s(k, GN_LOST_PEERS_PING_US);
}

void gn_lost_peers_schedule_seed(struct gn_kad *k)
{
    gn_time_us usual = k->missing.failed ? GN_LOST_PEERS_SEED_LOST_US : GN_LOST_PEERS_SEED_US;

    k->missing.seed_s = later_s(k, gn_time_max(usual, gn_netsize_estimate(&k->size) * GN_LOST_PEERS_SEED_NODE_US));
}

static uint16_t lost_peer_mark(const struct gn_id *id)
{
    uint16_t mark = (uint16_t)(id->b[6] << 8U | id->b[7]);

    return mark != 0 ? mark : 1;
}

void gn_lost_peers_arm(struct gn_kad *k)
{
    const struct gn_lost_peers *r = &k->missing;
    gn_time_us at = GN_TIME_NEVER;

    if (r->alone) {
        return; /* While the node is isolated, rejoin.c sets the alarm with a backoff. */
    }
    if (r->failed) {
        at = gn_time_min(at, GN_SECONDS(r->ping_s));
    }
    if (r->seeds_len > 0) {
        at = gn_time_min(at, GN_SECONDS(r->seed_s));
    }
    if (r->heard) {
        at = gn_time_min(at, GN_SECONDS(r->check_s));
    }
    if (at == GN_TIME_NEVER) {
        gn_alarms_set(&k->alarms, &k->timers, GN_ALARM_BOOTSTRAP, GN_TIME_NEVER);
    } else {
        gn_alarms_set(&k->alarms, &k->timers, GN_ALARM_BOOTSTRAP, gn_time_max(at, gn_time_add(k->now, 1)));
    }
}

void gn_lost_peers_init(struct gn_kad *k)
{
    k->missing = (struct gn_lost_peers){0};
    gn_backoff_init(&k->missing.backoff, ALONE_FIRST_US, ALONE_CAP_US);
}

void gn_lost_peers_drop(struct gn_kad *k, unsigned at)
{
    struct gn_lost_peers_failed *f = k->missing.failed;
    GN_CHECK(f != NULL && at < f->len);
    unsigned after = --f->len - at;

    gn_book_drop(k->book, f->contacts[at]);
    memmove(&f->marks[at], &f->marks[at + 1U], after * sizeof f->marks[0]);
    memmove(&f->at_s[at], &f->at_s[at + 1U], after * sizeof f->at_s[0]);
    memmove(&f->contacts[at], &f->contacts[at + 1U], after * sizeof f->contacts[0]);
    f->marks[f->len] = 0;
    if (f->len == 0) {
        gn_alloc_free(k->env->alloc, f);
        k->missing.failed = NULL;
    }
}

static void drop_seed(struct gn_kad *k, unsigned at)
{
    struct gn_lost_peers *r = &k->missing;

    gn_book_drop(k->book, r->seeds[at]);
    r->seeds_len--;
    memmove(&r->seeds[at], &r->seeds[at + 1U], (r->seeds_len - at) * sizeof r->seeds[0]);
}

bool gn_lost_peers_forget(struct gn_kad *k, const struct gn_addr *addr)
{
    const struct gn_lost_peers *r = &k->missing;
    bool found = false;

    for (unsigned i = r->seeds_len; i-- > 0;) {
        if (gn_addr_eq(&gn_book_get(k->book, r->seeds[i])->addr, addr)) {
            drop_seed(k, i);
            found = true;
        }
    }
    for (unsigned i = r->failed ? r->failed->len : 0; r->failed && i-- > 0;) {
        const struct gn_contact *c = gn_book_get(k->book, r->failed->contacts[i]);

        if (gn_addr_eq(&c->addr, addr)) {
            if (!gn_lost_peers_is_live(k, c)) {
                (void)gn_table_forget(&k->table, &c->id);
            }
            gn_lost_peers_drop(k, i);
            found = true;
        }
    }
    return found;
}

void gn_lost_peers_fini(struct gn_kad *k)
{
    struct gn_lost_peers *r = &k->missing;

    while (r->failed) {
        gn_lost_peers_drop(k, r->failed->len - 1U);
    }
    for (; r->seeds_len > 0; r->seeds_len--) {
        gn_book_drop(k->book, r->seeds[r->seeds_len - 1U]);
    }
    gn_alloc_free(k->env->alloc, r->seeds);
    r->seeds = NULL;
}

/* ---- Adding peers ---- */

void gn_lost_peers_add_seed(struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_lost_peers *r = &k->missing;
    gn_book_handle h;

    if (gn_book_take(k->book, &h, c) != GN_OK) {
        return;
    }
    for (unsigned i = 0; i < r->seeds_len; i++) {
        if (r->seeds[i] == h) {
            gn_book_drop(k->book, h);
            return;
        }
    }
    if (r->seeds_len == GN_LOST_PEERS_SEEDS) {
        drop_seed(k, 0);
    } else if (r->seeds_len % SEEDS_STEP == 0) {
        gn_book_handle *grown = gn_alloc_resize(k->env->alloc, r->seeds, (r->seeds_len + SEEDS_STEP) * sizeof *grown);
        if (!grown) {
            gn_book_drop(k->book, h);
            return;
        }
        r->seeds = grown;
    }
    if (r->seeds_len == 0) {
        gn_lost_peers_schedule_seed(k);
    }
    r->seeds[r->seeds_len++] = h;
    gn_lost_peers_arm(k);
}

static unsigned find_failed(const struct gn_kad *k, const struct gn_id *id)
{
    const struct gn_lost_peers_failed *f = k->missing.failed;
    uint16_t mark = lost_peer_mark(id);

    if (!f || !gn_scan_has_short(f->marks, GN_LOST_PEERS_FAILED, mark)) {
        return GN_LOST_PEERS_FAILED;
    }
    for (unsigned i = 0; i < f->len; i++) {
        if (f->marks[i] == mark && gn_id_eq(&gn_book_get(k->book, f->contacts[i])->id, id)) {
            return i;
        }
    }
    return GN_LOST_PEERS_FAILED;
}

bool gn_lost_peers_is_live(const struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_table_entry e = gn_table_find(&k->table, &c->id);

    return e.contact != 0 && gn_table_is_live(&k->table, e, k->now);
}

/* Returns the index of the peer whose failure time is closest to those of its list neighbours, relative to its age.
 * Evicting that peer keeps many recent failures and a few old ones. */
static unsigned most_redundant(const struct gn_lost_peers_failed *f, uint32_t now_s)
{
    uint64_t least = UINT64_MAX;
    unsigned best = 0;

    for (unsigned i = 0; i < f->len; i++) {
        uint32_t before_s = i > 0 ? f->at_s[i - 1U] : 0;
        uint32_t after_s = i + 1U < f->len ? f->at_s[i + 1U] : now_s;
        uint64_t part = ((uint64_t)(after_s - before_s) << 16U) / ((uint64_t)(now_s - f->at_s[i]) + 1U);

        if (part < least) {
            least = part;
            best = i;
        }
    }
    return best;
}

static unsigned choose_eviction(const struct gn_kad *k, const struct gn_lost_peers_failed *f)
{
    for (unsigned i = 0; i < f->len; i++) {
        if (gn_lost_peers_is_live(k, gn_book_get(k->book, f->contacts[i]))) {
            return i;
        }
    }
    return most_redundant(f, clock_s(k));
}

void gn_lost_peers_add(struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_lost_peers *r = &k->missing;
    gn_book_handle h;

    if (gn_id_is_zero(&c->id) || find_failed(k, &c->id) < GN_LOST_PEERS_FAILED ||
        gn_book_take(k->book, &h, c) != GN_OK) {
        return;
    }
    if (!r->failed) {
        r->failed = gn_alloc_zeroed(k->env->alloc, 1, sizeof *r->failed);
        if (!r->failed) {
            gn_book_drop(k->book, h);
            return; /* Memory ran out, so the lost peer is not remembered. Other nodes can still heal a partition. */
        }
        uint32_t planned_s = r->seed_s;
        gn_lost_peers_schedule_ping(k);
        gn_lost_peers_schedule_seed(k);
        r->seed_s = (uint32_t)gn_time_min(r->seed_s, planned_s);
    }
    struct gn_lost_peers_failed *f = r->failed;
    if (f->len == GN_LOST_PEERS_FAILED) {
        gn_lost_peers_drop(k, choose_eviction(k, f));
    }
    GN_CHECK(f->len < GN_LOST_PEERS_FAILED);
    f->marks[f->len] = lost_peer_mark(&c->id);
    f->at_s[f->len] = clock_s(k);
    f->contacts[f->len++] = h;
    gn_lost_peers_arm(k);
}

void gn_lost_peers_expect(struct gn_kad *k, const struct gn_contact *c)
{
    const struct gn_lost_peers_failed *f = k->missing.failed;

    if (!f || f->len < GN_LOST_PEERS_FAILED) {
        gn_lost_peers_add(k, c);
    }
}

size_t gn_lost_peers_list(const struct gn_kad *k, gn_book_handle *out, size_t cap)
{
    const struct gn_lost_peers_failed *f = k->missing.failed;
    size_t len = f ? f->len : 0, n = len < cap ? len : cap;

    for (size_t i = 0; i < n; i++) {
        out[i] = f->contacts[len - 1U - i];
    }
    return n;
}

/* ---- Returning peers ---- */

/* A query from a lost peer does not prove that the peer is reachable, because packets may pass in only one
 * direction. The check for a healed partition is therefore delayed until the peer has had time to reply to a ping. */
void gn_lost_peers_heard(struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_lost_peers *r = &k->missing;
    unsigned at = r->failed && !r->heard ? find_failed(k, &c->id) : GN_LOST_PEERS_FAILED;

    if (at < GN_LOST_PEERS_FAILED && clock_s(k) - r->failed->at_s[at] >= MISSING_LEAST_S) {
        r->heard = true;
        r->check_s = gn_time_seconds(gn_time_add(k->now, CHECK_DELAY_US + gn_rng_below(k->env->rng, CHECK_SPREAD_US)));
        gn_lost_peers_arm(k);
    }
}

void gn_lost_peers_checked(struct gn_kad *k, bool found_new)
{
    struct gn_lost_peers *r = &k->missing;

    r->checked_s = clock_s(k);
    r->backoff_steps = found_new ? 0 : (uint8_t)(r->backoff_steps + (r->backoff_steps < GN_LOST_PEERS_BACKOFF_MAX));
    if (found_new && k->alarms.due_us[GN_ALARM_SELF_LOOKUP] > gn_time_add(k->now, AGAIN_US)) {
        gn_alarms_set(&k->alarms, &k->timers, GN_ALARM_SELF_LOOKUP,
                      gn_time_add(k->now, gn_rng_jitter(k->env->rng, AGAIN_US, 20)));
    }
}
