/* overlay/kad/publish/publish_keys.c - the index and the schedule of the keys that this node publishes. */
#include <string.h>

#include "base/check.h"
#include "base/delay.h"
#include "base/heap.h"
#include "base/map.h"
#include "base/slab.h"
#include "overlay/kad/publish/publish_state.h"
#include "overlay/msg/record.h"

#define GN_PUBLISH_INTERVAL_MIN_US GN_SECONDS(30)
#define NAME_BYTES (1U + GN_ID_BYTES)
#define RETRY_SLOW_US GN_MINUTES(1)
#define RETRY_MAX_US GN_MINUTES(30)
#define JITTER_PERCENT 10U
/* Looking up all nodes of a region costs as much as three single-key lookups, so it is done only if at least this
 * many further keys can use the result. */
#define SWEEP_LEAST 2U

/* Orders keys by due time and then by key, so that the keys of one region are published together. */
static bool is_due_before(const struct gn_heap_node *a, const struct gn_heap_node *b)
{
    const struct gn_publish_key *x = (const struct gn_publish_key *)(const void *)a;
    const struct gn_publish_key *y = (const struct gn_publish_key *)(const void *)b;

    if (x->due != y->due) {
        return x->due < y->due;
    }
    if (x->name.kind != y->name.kind) {
        return x->name.kind < y->name.kind;
    }
    return gn_id_cmp(&x->name.target, &y->name.target) < 0;
}

static_assert(offsetof(struct gn_publish_key, node) == 0, "the heap node must be the first field of its struct");

static enum gn_err allocate_owned_keys(struct gn_publish *p)
{
    const struct gn_alloc *alloc = p->env->alloc;
    struct gn_publish_owned *o = p->owned;

    if (o) {
        return GN_OK;
    }
    o = p->owned = (struct gn_publish_owned *)gn_alloc_zeroed(alloc, 1, sizeof(*o));
    if (!o) {
        return GN_E_NO_MEMORY;
    }
    gn_slab_init(&o->keys, alloc, sizeof(struct gn_publish_key), 16, p->config.owned_max);
    gn_map_init(&o->names, alloc, NAME_BYTES, sizeof(uint32_t), p->config.owned_max);
    gn_map_init(&o->keeps, alloc, sizeof(uint32_t), sizeof(struct gn_publish_name), GN_PUBLISH_KEEPS_MAX);
    gn_heap_init(&o->due, is_due_before);
    return GN_OK;
}

void gn_publish_keys_fini(struct gn_publish *p)
{
    if (p->owned) {
        gn_map_fini(&p->owned->keeps);
        gn_map_fini(&p->owned->names);
        gn_slab_fini(&p->owned->keys);
        gn_alloc_free(p->env->alloc, p->owned);
        p->owned = NULL;
    }
}

size_t gn_publish_keys_len(const struct gn_publish *p)
{
    return p->owned ? gn_slab_len(&p->owned->keys) : 0;
}

struct gn_publish_key *gn_publish_keys_get(const struct gn_publish *p, uint32_t handle)
{
    return p->owned ? (struct gn_publish_key *)gn_slab_get(&p->owned->keys, handle) : NULL;
}

struct gn_publish_key *gn_publish_keys_next(const struct gn_publish *p, uint32_t *cursor)
{
    return p->owned ? gn_publish_keys_get(p, gn_slab_next(&p->owned->keys, cursor)) : NULL;
}

static void pack_name(uint8_t out[NAME_BYTES], uint8_t kind, const struct gn_id *target)
{
    out[0] = kind;
    memcpy(out + 1, target->b, sizeof(target->b));
}

struct gn_publish_key *gn_publish_keys_find(const struct gn_publish *p, uint8_t kind, const struct gn_id *target)
{
    uint8_t name[NAME_BYTES];
    const uint32_t *handle;

    if (!p->owned) {
        return NULL;
    }
    pack_name(name, kind, target);
    handle = (const uint32_t *)gn_map_get(&p->owned->names, name);
    return handle ? gn_publish_keys_get(p, *handle) : NULL;
}

enum gn_err gn_publish_keys_add(struct gn_publish *p, struct gn_publish_key **out, bool *is_new, uint8_t kind,
                                const struct gn_id *target)
{
    uint8_t name[NAME_BYTES];
    uint32_t handle;
    void *object;
    enum gn_err err;

    *out = gn_publish_keys_find(p, kind, target);
    *is_new = !*out;
    if (*out) {
        return GN_OK;
    }
    err = allocate_owned_keys(p);
    if (err == GN_OK) {
        err = gn_slab_take(&p->owned->keys, &handle, &object);
    }
    if (err != GN_OK) {
        return err == GN_E_FULL ? GN_E_LIMIT : err;
    }
    pack_name(name, kind, target);
    err = gn_map_set(&p->owned->names, name, &handle);
    if (err != GN_OK) {
        (void)gn_slab_release(&p->owned->keys, handle);
        return err;
    }
    *out = (struct gn_publish_key *)object;
    (*out)->name.kind = kind;
    (*out)->name.target = *target;
    (*out)->busy = true; /* The key counts as busy until gn_publish_keys_set_due inserts it into the heap. */
    return GN_OK;
}

/* Removes a key from the current pass over all records, without counting it as published or failed. */
static void publish_round_drop(struct gn_publish *p, struct gn_publish_key *key)
{
    if (key->in_round) {
        GN_CHECK(p->round.left > 0);
        key->in_round = false;
        p->round.left--;
    }
}

void gn_publish_keys_remove(struct gn_publish *p, struct gn_publish_key *key)
{
    uint8_t name[NAME_BYTES];

    publish_round_drop(p, key);
    pack_name(name, key->name.kind, &key->name.target);
    if (!key->busy) {
        gn_heap_remove(&p->owned->due, &key->node);
    }
    (void)gn_map_remove(&p->owned->names, name);
    (void)gn_slab_release(&p->owned->keys, gn_slab_handle(key));
    GN_CHECK_SLOW(gn_map_len(&p->owned->names) == gn_publish_keys_len(p));
}

void gn_publish_keys_set_life(struct gn_publish_key *key, gn_wall_s stored_at, gn_wall_s ends_at)
{
    gn_wall_s life = gn_time_sub(ends_at, stored_at);

    key->ends_at = ends_at;
    key->ttl_s = life < gn_record_ttl_max(key->name.kind) ? life : gn_record_ttl_max(key->name.kind);
}

void gn_publish_keys_set_due(struct gn_publish *p, struct gn_publish_key *key, gn_time_us due)
{
    key->due = due;
    if (key->busy) {
        key->busy = false;
        gn_heap_insert(&p->owned->due, &key->node);
    } else {
        gn_heap_rekey(&p->owned->due, &key->node);
    }
}

void gn_publish_keys_set_next(struct gn_publish *p, struct gn_publish_key *key, gn_time_us now)
{
    gn_time_us wait = gn_rng_jitter(p->env->rng, GN_SECONDS(key->ttl_s) * GN_PUBLISH_PERCENT / 100U, JITTER_PERCENT);
    gn_wall_s left = gn_time_sub(key->ends_at, p->wall);

    wait = gn_time_max(wait, GN_PUBLISH_INTERVAL_MIN_US);
    /* The comparison is in seconds, because an unlimited lifetime would overflow in microseconds. */
    if (left < wait / GN_SECONDS(1)) {
        wait = GN_SECONDS(left);
    }
    gn_publish_keys_set_due(p, key, gn_time_add(now, wait));
}

void gn_publish_keys_set_retry(struct gn_publish *p, struct gn_publish_key *key, gn_time_us now)
{
    gn_time_us wait = key->fails < GN_PUBLISH_RETRIES_QUICK
                          ? gn_delay_doubled(GN_PUBLISH_RETRY_QUICK_US, 2U * key->fails, RETRY_MAX_US)
                          : gn_delay_doubled(RETRY_SLOW_US, key->fails - GN_PUBLISH_RETRIES_QUICK, RETRY_MAX_US);

    key->fails++;
    wait = gn_rng_jitter(p->env->rng, wait, JITTER_PERCENT);
    gn_publish_keys_set_due(p, key, gn_time_add(now, wait));
}

void gn_publish_keys_set_slow_retry(struct gn_publish *p, struct gn_publish_key *key, gn_time_us now)
{
    key->fails = key->fails < GN_PUBLISH_RETRIES_QUICK ? GN_PUBLISH_RETRIES_QUICK : key->fails;
    gn_publish_keys_set_retry(p, key, now);
}

bool gn_publish_keys_gather(struct gn_publish *p, const struct gn_publish_key *key, gn_time_us now)
{
    unsigned bits = p->config.calls->region_bits ? p->config.calls->region_bits(p->config.ctx) : 0, found = 0;
    struct gn_publish_key *other;
    uint32_t cursor = 0;

    while (bits > 0 && (other = gn_publish_keys_next(p, &cursor)) != NULL) {
        gn_time_us early = GN_SECONDS(other->ttl_s) * GN_PUBLISH_PERCENT / 400U;

        if (other == key || other->busy || gn_time_sub(other->due, now) > early ||
            gn_id_common_bits(&other->name.target, &key->name.target) < bits) {
            continue;
        }
        found++;
        if (other->due > now) {
            gn_publish_keys_set_due(p, other, now);
        }
    }
    return found >= SWEEP_LEAST;
}

struct gn_publish_key *gn_publish_keys_first(const struct gn_publish *p)
{
    return p->owned ? (struct gn_publish_key *)(void *)gn_heap_peek(&p->owned->due) : NULL;
}

bool gn_publish_round_add(struct gn_publish *p, struct gn_publish_key *key)
{
    if (p->in_round) {
        key->in_round = true;
        p->round.left++;
    }
    return p->in_round;
}

void gn_publish_round_settle(struct gn_publish *p, struct gn_publish_key *key, unsigned stored)
{
    struct gn_publish_round *r = &p->round;

    if (!key->in_round) {
        return;
    }
    publish_round_drop(p, key);
    if (stored == 0) {
        r->failed++;
        return;
    }
    r->copies_min = r->published == 0 || stored < r->copies_min ? stored : r->copies_min;
    r->copies += stored;
    r->published++;
}
