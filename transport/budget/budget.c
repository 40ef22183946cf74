/* transport/budget/budget.c - token buckets, each stored as the time at which its debt is paid off. */
#include "transport/budget/budget.h"

#include <string.h>

#include "base/map.h"
#include "base/minmax.h"
#include "base/ratelimit.h"

#define NS_PER_US UINT64_C(1000)
#define NS_PER_S UINT64_C(1000000000)
#define RATE_MAX (UINT64_C(1) << 40)
/* Maximum number of bytes charged at a time, so that multiplying it by NS_PER_S fits in 64 bits. */
#define BYTES_MAX (UINT64_C(1) << 33)
/* Maximum number of peers that have their own token bucket. Further peers are subject only to the overall limit. */
#define PEERS_MAX 65536U
#define GRANTS_MAX 16384U /* The limit keeps the product in longest_debt_ns within 64 bits. */
#define PEERS_SWEPT 64U
#define BINDS_FOR GN_SECONDS(5)
#define DEBT_MAX GN_SECONDS(10) /* Received bytes that this node has not requested delay it for at most this long. */
#define GRANT_BYTES UINT64_C(65536) /* The smallest receive window of a stream. */

struct bucket {
    /* For each direction, the time in nanoseconds at which the rate limit has covered all bytes charged so far. */
    uint64_t paid_at[GN_BUDGET_WAYS];
};

struct gn_budget {
    const struct gn_alloc *alloc;
    struct gn_budget_limits limits;
    /* Number of bytes that may still be transferred under the total traffic limit, or UINT64_MAX for no limit. */
    uint64_t left;
    struct bucket all;
    struct gn_map peers; /* Maps a peer id to its struct bucket. */
    uint32_t swept_len;  /* Number of peers that remained in the table after unused buckets were last removed. */
    uint64_t swept_at;   /* Time in nanoseconds at which unused buckets were last removed. */
    struct gn_ratelimit admitted;
    gn_time_us held_until[GN_BUDGET_WAYS];
    /* The number of times that a stream was allowed to receive more data in the second after `granted_at`. */
    uint64_t grants;
    gn_time_us granted_at;
    struct gn_budget_counters counters;
};

enum gn_err gn_budget_new(struct gn_budget **out, const struct gn_alloc *alloc)
{
    struct gn_budget *b = gn_alloc_zeroed(alloc, 1, sizeof *b);
    *out = b;
    if (!b)
        return GN_E_NO_MEMORY;
    b->alloc = alloc;
    b->left = UINT64_MAX;
    gn_map_init(&b->peers, alloc, GN_ID_BYTES, sizeof(struct bucket), PEERS_MAX);
    return GN_OK;
}

void gn_budget_free(struct gn_budget *b)
{
    if (!b)
        return;
    gn_map_fini(&b->peers);
    gn_alloc_free(b->alloc, b);
}

/* Converts a token bucket to a new rate. Returns the time at which the bytes that it still owes are paid off at that
 * rate. */
static uint64_t rescale_debt(uint64_t paid_at, uint64_t now_ns, uint64_t old_rate, uint64_t rate)
{
    if (old_rate == 0 || rate == 0 || paid_at <= now_ns)
        return now_ns;
    const double debt = (double)(paid_at - now_ns) * (double)old_rate / (double)rate;
    return now_ns + (uint64_t)(debt < 1e18 ? debt : 1e18);
}

void gn_budget_set(struct gn_budget *b, const struct gn_budget_limits *limits, gn_time_us now)
{
    const uint64_t now_ns = now * NS_PER_US;
    const struct gn_budget_limits old = b->limits;
    void *value = NULL;
    b->limits = *limits;
    for (unsigned way = 0; way < GN_BUDGET_WAYS; way++) {
        b->limits.all[way] = limits->all[way] < RATE_MAX ? limits->all[way] : RATE_MAX;
        b->limits.peer[way] = limits->peer[way] < RATE_MAX ? limits->peer[way] : RATE_MAX;
        b->all.paid_at[way] = rescale_debt(b->all.paid_at[way], now_ns, old.all[way], b->limits.all[way]);
        for (uint32_t cursor = 0; gn_map_next(&b->peers, &cursor, NULL, &value);) {
            struct bucket *peer = value;
            peer->paid_at[way] = rescale_debt(peer->paid_at[way], now_ns, old.peer[way], b->limits.peer[way]);
        }
    }
    if (old.peers_per_second != limits->peers_per_second)
        gn_ratelimit_init(&b->admitted, limits->peers_per_second, limits->peers_per_second, now);
}

const struct gn_budget_limits *gn_budget_limits(const struct gn_budget *b)
{
    return &b->limits;
}

void gn_budget_allow(struct gn_budget *b, uint64_t bytes)
{
    b->left = bytes;
}

/* Returns true if it is time to remove unused buckets. Even when the table is full, this is not done for every
 * packet. */
static bool is_sweep_due(const struct gn_budget *b, uint64_t now_ns)
{
    const uint32_t len = gn_map_len(&b->peers);
    if (len == PEERS_MAX)
        return now_ns >= b->swept_at + GN_BUDGET_BURST * NS_PER_US;
    return len >= PEERS_SWEPT && len >= 2U * b->swept_len;
}

/* Removes the token buckets that have refilled completely, because they are equivalent to new buckets. */
static void sweep_peers(struct gn_budget *b, uint64_t now_ns)
{
    const void *id = NULL;
    void *value = NULL;
    if (!is_sweep_due(b, now_ns))
        return;
    for (uint32_t cursor = 0; gn_map_next(&b->peers, &cursor, &id, &value);) {
        const struct bucket *peer = value;
        if (peer->paid_at[GN_BUDGET_UP] <= now_ns && peer->paid_at[GN_BUDGET_DOWN] <= now_ns) {
            struct gn_id gone;
            memcpy(gone.b, id, sizeof gone.b);
            (void)gn_map_remove(&b->peers, &gone);
        }
    }
    b->swept_len = gn_map_len(&b->peers);
    b->swept_at = now_ns;
}

/* Any peer can send useless packets, so their debt is limited. All waiting streams get a new window together, however,
 * and that data must be paid for in full, or many streams or a low rate would exceed the limit. The factor of two
 * covers headers and retransmissions. */
static uint64_t longest_debt_ns(const struct gn_budget *b, uint64_t rate)
{
    const uint64_t window_ns = gn_max(GRANT_BYTES * NS_PER_S / rate, GN_BUDGET_BURST * NS_PER_US);
    return gn_max(DEBT_MAX * NS_PER_US, 2U * gn_max(b->grants, 1U) * window_ns);
}

static void charge_bucket(const struct gn_budget *b, enum gn_budget_way way, struct bucket *bucket, uint64_t rate,
                          uint64_t bytes, uint64_t now_ns)
{
    const uint64_t unused = now_ns > GN_BUDGET_BURST * NS_PER_US ? now_ns - GN_BUDGET_BURST * NS_PER_US : 0;
    const uint64_t cost = (bytes < BYTES_MAX ? bytes : BYTES_MAX) * NS_PER_S / rate;
    const uint64_t latest = way == GN_BUDGET_DOWN ? now_ns + longest_debt_ns(b, rate) : UINT64_MAX;
    const uint64_t paid_at = gn_max(bucket->paid_at[way], unused);
    bucket->paid_at[way] = gn_max(paid_at, gn_min(paid_at + cost, latest));
}

void gn_budget_spend(struct gn_budget *b, enum gn_budget_way way, const struct gn_id *peer, uint64_t bytes,
                     gn_time_us now)
{
    const uint64_t now_ns = now * NS_PER_US;
    b->counters.bytes[way] += bytes;
    if (b->left != UINT64_MAX)
        b->left -= bytes < b->left ? bytes : b->left;
    if (b->limits.all[way] > 0)
        charge_bucket(b, way, &b->all, b->limits.all[way], bytes, now_ns);
    if (!peer || b->limits.peer[way] == 0)
        return;
    void *value = gn_map_get(&b->peers, peer);
    if (!value) {
        sweep_peers(b, now_ns);
        if (gn_map_add(&b->peers, &value, peer))
            return;
    }
    charge_bucket(b, way, value, b->limits.peer[way], bytes, now_ns);
}

static void count_grant(struct gn_budget *b, gn_time_us now)
{
    if (now >= b->granted_at + GN_SECONDS(1)) {
        b->granted_at = now;
        b->grants = 0;
    }
    b->grants += b->grants < GRANTS_MAX;
}

gn_time_us gn_budget_ready(struct gn_budget *b, enum gn_budget_way way, const struct gn_id *peer, gn_time_us now)
{
    uint64_t paid_at = b->limits.all[way] > 0 ? b->all.paid_at[way] : 0;
    const struct bucket *own = b->limits.peer[way] > 0 ? gn_map_get(&b->peers, peer) : NULL;
    if (own && own->paid_at[way] > paid_at)
        paid_at = own->paid_at[way];
    const gn_time_us again = now + GN_BUDGET_ASK_AGAIN;
    const gn_time_us at = b->left == 0 ? again : gn_time_min(paid_at / NS_PER_US, again);
    if (at <= now) {
        if (way == GN_BUDGET_DOWN)
            count_grant(b, now);
        return now;
    }
    if (at > b->held_until[way]) {
        b->counters.held_us[way] += at - gn_time_max(now, b->held_until[way]);
        b->held_until[way] = at;
    }
    return at;
}

uint64_t gn_budget_window(const struct gn_budget *b, enum gn_budget_way way)
{
    const uint64_t all = b->limits.all[way], peer = b->limits.peer[way];
    const uint64_t rate = all == 0 || (peer > 0 && peer < all) ? peer : all;
    return rate > 0 ? rate * GN_BUDGET_BURST / GN_SECONDS(1) : UINT64_MAX;
}

bool gn_budget_binds(const struct gn_budget *b, enum gn_budget_way way, gn_time_us now)
{
    return b->held_until[way] > 0 && now < b->held_until[way] + BINDS_FOR;
}

bool gn_budget_has_place(struct gn_budget *b, uint32_t connections)
{
    if (b->limits.connections == 0 || connections < b->limits.connections)
        return true;
    b->counters.connections_refused++;
    return false;
}

bool gn_budget_admit(struct gn_budget *b, uint32_t connections, gn_time_us now)
{
    if (!gn_budget_has_place(b, connections))
        return false;
    if (b->limits.peers_per_second > 0 && !gn_ratelimit_take(&b->admitted, 1, now)) {
        b->counters.peers_refused++;
        return false;
    }
    return true;
}

void gn_budget_counters(const struct gn_budget *b, struct gn_budget_counters *out)
{
    *out = b->counters;
}
