/* overlay/kad/server/query_limit.c - token buckets and bans for incoming queries. */
#include "overlay/kad/server/query_limit.h"

#include <string.h>

#include "base/slice.h"
#include "overlay/kad/server/server.h"

#define TRIM_US GN_MINUTES(1)

void gn_query_limit_init(struct gn_query_limit *l, const struct gn_alloc *alloc, struct gn_rng *rng, bool allow_private,
                         gn_time_us now)
{
    uint8_t key[16]; /* A secret salt keeps attackers from choosing addresses that collide in the tables. */

    gn_rng_bytes(rng, key, sizeof(key));
    gn_ratelimit_table_init(&l->ips, alloc, GN_SERVER_RATE_IP, GN_SERVER_BURST_IP, GN_QUERY_LIMIT_IPS_MAX);
    gn_ratelimit_table_init(&l->groups, alloc, GN_SERVER_RATE_GROUP, GN_SERVER_BURST_GROUP, GN_QUERY_LIMIT_GROUPS_MAX);
    gn_ratelimit_init(&l->node, GN_SERVER_RATE_NODE, GN_SERVER_BURST_NODE, now);
    gn_ratelimit_table_salt(&l->ips, gn_load_u64(key));
    gn_ratelimit_table_salt(&l->groups, gn_load_u64(key + 8));
    l->bans = NULL;
    l->trim_at = 0;
    l->allow_private = allow_private;
}

void gn_query_limit_fini(struct gn_query_limit *l)
{
    if (l->bans) {
        gn_map_fini(&l->bans->until);
        gn_ratelimit_table_fini(&l->bans->strikes);
        gn_alloc_free(l->ips.alloc, l->bans);
        l->bans = NULL;
    }
    gn_ratelimit_table_fini(&l->groups);
    gn_ratelimit_table_fini(&l->ips);
}

bool gn_query_limit_is_exempt(const struct gn_query_limit *l, const struct gn_addr *addr)
{
    return l->allow_private && (gn_addr_is_private(addr) || gn_addr_is_loopback(addr));
}

static bool is_banned(const struct gn_query_limit *l, uint64_t number, gn_time_us now)
{
    const gn_time_us *until = l->bans ? (const gn_time_us *)gn_map_get(&l->bans->until, &number) : NULL;

    return until && now < *until;
}

bool gn_query_limit_is_banned(const struct gn_query_limit *l, const struct gn_addr *addr, gn_time_us now)
{
    return is_banned(l, gn_addr_client(addr), now);
}

static struct gn_query_limit_bans *begin_bans(struct gn_query_limit *l)
{
    const struct gn_alloc *alloc = l->ips.alloc;
    uint8_t key[16];

    if (!l->bans) {
        l->bans = (struct gn_query_limit_bans *)gn_alloc_zeroed(alloc, 1, sizeof(*l->bans));
        if (!l->bans) {
            return NULL;
        }
        gn_store_u64(key, l->ips.salt);
        gn_store_u64(key + 8, l->groups.salt);
        gn_ratelimit_table_init(&l->bans->strikes, alloc, 1, GN_SERVER_STRIKES, GN_QUERY_LIMIT_STRIKERS_MAX);
        gn_ratelimit_table_salt(&l->bans->strikes, l->ips.salt);
        gn_map_init(&l->bans->until, alloc, sizeof(uint64_t), sizeof(gn_time_us), GN_QUERY_LIMIT_BANS_MAX);
        gn_map_set_hash_key(&l->bans->until, key);
    }
    return l->bans;
}

static void drop_ended_bans(struct gn_query_limit_bans *b, gn_time_us now)
{
    uint32_t cursor = 0;
    const void *key;
    void *until;
    uint64_t number;

    if (now < b->sweep_at) {
        return;
    }
    b->sweep_at = gn_time_add(now, GN_SECONDS(10));
    while (gn_map_next(&b->until, &cursor, &key, &until)) {
        if (*(const gn_time_us *)until <= now) {
            memcpy(&number, key, sizeof(number)); /* The key is copied because map keys are not aligned. */
            (void)gn_map_remove(&b->until, &number);
        }
    }
}

static void count_strike(struct gn_query_limit *l, uint64_t number, gn_time_us now)
{
    gn_time_us until = gn_time_add(now, GN_SERVER_BAN_US);
    struct gn_query_limit_bans *b = begin_bans(l);

    if (!b || gn_ratelimit_table_take(&b->strikes, number, 1, now)) {
        return;
    }
    if (gn_map_len(&b->until) == GN_QUERY_LIMIT_BANS_MAX) {
        drop_ended_bans(b, now);
    }
    /* If the ban cannot be recorded, the sender's token bucket still limits it. */
    (void)!gn_map_set(&b->until, &number, &until);
}

bool gn_query_limit_admit(struct gn_query_limit *l, const struct gn_addr *addr, bool is_relied_on, gn_time_us now)
{
    uint64_t number;

    if (gn_query_limit_is_exempt(l, addr)) {
        return true;
    }
    if (now >= l->trim_at) {
        l->trim_at = gn_time_add(now, TRIM_US);
        gn_ratelimit_table_trim(&l->ips, now);
        gn_ratelimit_table_trim(&l->groups, now);
    }
    number = is_relied_on ? gn_addr_host(addr) : gn_addr_client(addr);
    if (is_banned(l, number, now)) {
        return false;
    }
    if (!gn_ratelimit_table_take(&l->ips, number, 1, now)) {
        count_strike(l, number, now);
        return false;
    }
    /* One subnet's burst is kept in reserve for the subnets that stay within their limit. */
    const bool may_exceed = is_relied_on && gn_ratelimit_level(&l->node, now) > GN_SERVER_BURST_GROUP;
    return (gn_ratelimit_table_take(&l->groups, gn_addr_group(addr), 1, now) || may_exceed) &&
           gn_ratelimit_take(&l->node, 1, now);
}
