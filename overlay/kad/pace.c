/* overlay/kad/pace.c - tracks how much of each peer's rate limit this node has used. */
#include "overlay/kad/pace.h"

#include "base/hash.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/server/server.h"

#define HALF (GN_SERVER_BURST_IP / 2U)
/* Queries per second to one peer. The rate is slightly below the limit that peers enforce, because clocks differ and
 * delayed packets arrive in bursts. */
#define RATE (GN_SERVER_RATE_IP - 2U)
/* Rate limit tokens that a new operation must leave for pings and for the second query of running operations. */
#define RESERVE (HALF / 2U + 25U)
/* A new operation starts only if this many extra rate limit tokens are available. The number falls by one for each
 * second that the operation has waited. */
#define WAIT_RESERVE 60U
#define REVIEW_US GN_SECONDS(10)

void gn_pace_init(struct gn_kad *k)
{
    gn_ratelimit_init(&k->pace.all, RATE, HALF, k->now);
}

void gn_pace_fini(struct gn_kad *k)
{
    if (k->pace.each) {
        gn_ratelimit_table_fini(k->pace.each);
        gn_alloc_free(k->env->alloc, k->pace.each);
        k->pace.each = NULL;
    }
}

/* Returns a hash of the IP address and port, because two nodes behind one IP address have separate limits. */
static uint64_t number_of_peer(const struct gn_addr *to)
{
    return (gn_load_u64(to->ip) ^ gn_load_u64(to->ip + 8) * UINT64_C(0x9e3779b97f4a7c15)) + ((uint64_t)to->port << 48U);
}

static bool is_unlimited(const struct gn_kad *k, const struct gn_addr *to)
{
    return k->table.allow_private && (gn_addr_is_private(to) || gn_addr_is_loopback(to));
}

static bool begin_each(struct gn_kad *k)
{
    struct gn_pace *p = &k->pace;

    p->each = gn_alloc_zeroed(k->env->alloc, 1, sizeof *p->each);
    if (p->each) {
        gn_ratelimit_table_init(p->each, k->env->alloc, RATE, HALF, GN_PACE_PEERS_MAX);
        p->review_at = gn_time_add(k->now, REVIEW_US);
    }
    return p->each != NULL;
}

void gn_pace_note(struct gn_kad *k, const struct gn_addr *to)
{
    struct gn_pace *p = &k->pace;

    if (is_unlimited(k, to)) {
        return;
    }
    if (p->each && k->now >= p->review_at) {
        p->review_at = gn_time_add(k->now, REVIEW_US);
        if (gn_ratelimit_table_len(p->each, k->now) == 0) {
            gn_pace_fini(k);
            gn_ratelimit_init(&p->all, RATE, HALF, k->now);
            /* Start with no rate limit tokens, because peers may still count earlier queries. */
            (void)gn_ratelimit_take(&p->all, HALF, k->now);
        }
    }
    if (p->each || (!gn_ratelimit_take(&p->all, 1, k->now) && begin_each(k))) {
        /* The query is sent even if the peer's rate limit has no token left. */
        (void)gn_ratelimit_table_take(p->each, number_of_peer(to), 1, k->now);
    }
}

bool gn_pace_allows(const struct gn_kad *k, const struct gn_addr *to, gn_time_us waited)
{
    gn_time_us turn = gn_time_min(waited / GN_SECONDS(1), WAIT_RESERVE);

    return !k->pace.each || is_unlimited(k, to) ||
           gn_ratelimit_table_level(k->pace.each, number_of_peer(to), k->now) > RESERVE + WAIT_RESERVE - turn;
}
