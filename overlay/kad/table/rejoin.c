/* overlay/kad/table/rejoin.c - contacts lost peers and seeds, and checks whether a returning peer belongs to a separate
 * network. */
#include "overlay/kad/table/rejoin.h"

#include "overlay/kad/kad.h"
#include "overlay/kad/op/op.h"

/* Minimum seconds between the partition checks that are made when lost peers return. It doubles after each check
 * that finds no unknown neighbours, because peers also return after ordinary restarts. */
#define CHECK_GAP_S 60U
/* If this many lost peers return, a partition has probably healed, so the check for it runs without the backoff
 * delay. */
#define MANY_RETURNED 4U
#define SEED_CHECKERS 50U /* On a private network, about this many nodes check a seed in each interval. */

static void arm_rejoin_at(struct gn_kad *k, gn_time_us at)
{
    gn_alarms_set(&k->alarms, &k->timers, GN_ALARM_BOOTSTRAP, at);
}

static void arm_rejoin_backoff(struct gn_kad *k)
{
    arm_rejoin_at(k, gn_time_add(k->now, gn_backoff_next(&k->missing.backoff, k->env->rng)));
}

void gn_rejoin_watch(struct gn_kad *k)
{
    struct gn_lost_peers *r = &k->missing;

    if (!r->alone && (r->seeds_len > 0 || r->failed) && !gn_table_has_live(&k->table, 1, k->now)) {
        r->alone = true;
        arm_rejoin_backoff(k);
    }
}

void gn_rejoin_net_changed(struct gn_kad *k)
{
    struct gn_lost_peers *r = &k->missing;

    gn_backoff_reset(&r->backoff);
    if (r->seeds_len > 0 || r->failed) {
        r->alone = true;
        /* After 3 seconds it is clear whether any contact still replies. */
        arm_rejoin_at(k, gn_time_add(k->now, GN_SECONDS(3)));
    }
}

/* Bootstraps through the next bootstrap node or lost peer, in round-robin order. */
static void ask_next_missing(struct gn_kad *k)
{
    struct gn_lost_peers *r = &k->missing;
    unsigned failed = r->failed ? r->failed->len : 0, all = r->seeds_len + failed;

    if (all == 0) {
        r->alone = false; /* The alarm is set again when a lost peer or a bootstrap node is added. */
        return;
    }
    r->turn = (uint8_t)((r->turn + 1U) % all);
    bool lost = r->failed && r->turn >= r->seeds_len;
    gn_book_handle h = lost ? r->failed->contacts[r->turn - r->seeds_len] : r->seeds[r->turn];
    (void)gn_op_bootstrap_own(k, h); /* If the operation cannot start, the next alarm tries again. */
    arm_rejoin_backoff(k);
}

static void start_peer_check(struct gn_kad *k, gn_book_handle contact)
{
    (void)gn_op_check_own(k, contact); /* If the operation cannot start, a later check replaces it. */
}

/* Removes the peers that are live again from the list of lost peers, and counts them. Returns a reference to one of
 * them, or 0. */
static gn_book_handle remove_returned(struct gn_kad *k, unsigned *count)
{
    struct gn_lost_peers *r = &k->missing;
    gn_book_handle back = 0;

    *count = 0;
    for (unsigned i = r->failed ? r->failed->len : 0; i > 0; i--) {
        const struct gn_contact *c = gn_book_get(k->book, r->failed->contacts[i - 1U]);

        if (gn_lost_peers_is_live(k, c)) {
            gn_book_drop(k->book, back);
            back = gn_book_hold(k->book, gn_table_find(&k->table, &c->id).contact);
            ++*count;
            gn_lost_peers_drop(k, i - 1U);
        }
    }
    return back;
}

static void check_returned_peer(struct gn_kad *k)
{
    struct gn_lost_peers *r = &k->missing;
    unsigned count;
    gn_book_handle back = remove_returned(k, &count);
    uint32_t interval_s = CHECK_GAP_S << (r->returned + count < MANY_RETURNED ? r->backoff_steps : 0U);

    r->heard = false;
    r->returned = (uint8_t)(r->returned + count);
    if (back != 0 && (r->checked_s == 0 || gn_time_seconds(k->now) - r->checked_s >= interval_s)) {
        r->returned = 0;
        start_peer_check(k, back);
    }
    gn_book_drop(k->book, back);
}

/* The seed of a private network is usually an ordinary node, whose traffic must not grow with the network. */
static bool skips_seed_check(struct gn_kad *k, const struct gn_contact *seed)
{
    const uint32_t size = gn_netsize_estimate(&k->size);

    return size > SEED_CHECKERS && gn_table_relies_on(&k->table, &seed->addr) &&
           gn_rng_below(k->env->rng, size) >= SEED_CHECKERS;
}

static void check_missing_seed(struct gn_kad *k)
{
    struct gn_lost_peers *r = &k->missing;

    gn_lost_peers_schedule_seed(k);
    for (unsigned i = 0; i < r->seeds_len; i++) {
        r->turn = (uint8_t)((r->turn + 1U) % r->seeds_len);
        const struct gn_contact *seed = gn_book_get(k->book, r->seeds[r->turn]);

        if (!gn_lost_peers_is_live(k, seed) && !skips_seed_check(k, seed)) {
            start_peer_check(k, r->seeds[r->turn]);
            return;
        }
    }
}

static void ping_failed(struct gn_kad *k)
{
    struct gn_lost_peers *r = &k->missing;

    gn_lost_peers_schedule_ping(k);
    while (r->failed) {
        unsigned at = (unsigned)gn_rng_below(k->env->rng, r->failed->len);
        gn_book_handle h = r->failed->contacts[at];

        if (!gn_lost_peers_is_live(k, gn_book_get(k->book, h))) {
            (void)gn_candidates_ping(k, h, GN_WHY_SUSPECT);
            return;
        }
        gn_lost_peers_drop(k, at); /* The peer is already back in the routing table. */
    }
}

void gn_rejoin_alarm(struct gn_kad *k)
{
    struct gn_lost_peers *r = &k->missing;
    uint32_t now_s = gn_time_seconds(k->now);

    r->alone = !gn_table_has_live(&k->table, 1, k->now);
    if (r->alone) {
        ask_next_missing(k);
        return;
    }
    gn_backoff_reset(&r->backoff);
    if (r->heard && r->check_s <= now_s) {
        check_returned_peer(k);
    }
    if (r->seeds_len > 0 && r->seed_s <= now_s) {
        check_missing_seed(k);
    }
    if (r->failed && r->ping_s <= now_s) {
        ping_failed(k);
    }
    gn_lost_peers_arm(k);
}
