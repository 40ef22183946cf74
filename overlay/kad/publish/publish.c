/* overlay/kad/publish/publish.c - republishes owned records, hands off held records, and expires old records. */
#include "overlay/kad/publish/publish.h"

#include <string.h>

#include "base/check.h"
#include "base/delay.h"
#include "base/heap.h"
#include "base/map.h"
#include "base/slab.h"
#include "overlay/kad/server/server.h"
#include "overlay/msg/record.h"

#define GN_PUBLISH_KEEPS_MAX \
    1024U /* Maximum number of pending writes of this node's own records to the local store. \
           */
/* Records per store request in the scan that replicates other nodes' records. The batch is small because the store
 * returns complete records. */
#define GN_PUBLISH_SWEEP_BATCH 16U
#define GN_PUBLISH_EXPIRE_BATCH 512U
/* Maximum number of provider records per key that this node replicates for other nodes. */
#define GN_PUBLISH_PROVIDERS_PER_KEY 16U
#define GN_PUBLISH_INTERVAL_MIN_US GN_SECONDS(30)
#define GN_PUBLISH_STORE_WAIT_US GN_SECONDS(30) /* A store request without a response is repeated after this time. */

/* The purpose of a store request. It occupies 4 bits of the request number, above a 24-bit counter. */
enum gn_publish_purpose {
    GN_PUBLISH_SCAN = 1,
    GN_PUBLISH_LOAD = 2,
    GN_PUBLISH_KEEP = 3,
    GN_PUBLISH_EXPIRE = 4,
    GN_PUBLISH_FORGET = 5, /* The response to this request is ignored. */
};

#define GN_PUBLISH_PURPOSE(req) (((req) >> 24) & 0x0fU)

struct gn_publish_name {
    uint8_t kind;
    struct gn_id target;
};

/* The publication state of one record that this node publishes. */
struct gn_publish_key {
    /* Links the key into the `due` heap. The key is not in the heap while it is being published. */
    struct gn_heap_node node;
    struct gn_publish_name name;
    bool busy;     /* A job is publishing this key. */
    bool in_round; /* The current pass over all records (gn_publish_all) is waiting for this key to be published. */
    bool under_replicated; /* Too few nodes stored the latest publication. */
    bool needs_retry;      /* The record must be published again when the running job has finished. */
    bool durable;          /* The local store has this record or an earlier version of it. */
    bool only_on_lan;      /* No node outside the LAN stored the latest publication, and no repeat is scheduled. */
    uint8_t lan_repeats;   /* Number of repeats for that reason since the record last left the LAN. */
    unsigned fails;
    gn_time_us due;
    gn_wall_s ends_at;
    gn_wall_s updated_at; /* Time at which a later version of a mutable record was kept, or 0. */
    uint64_t ttl_s;       /* Lifetime of each published copy. */
    uint32_t keep_req;    /* Number of the latest pending store write for this key, or 0. */
};

enum gn_publish_job_state { GN_PUBLISH_JOB_FREE, GN_PUBLISH_JOB_LOADING, GN_PUBLISH_JOB_RUNNING };

struct gn_publish_job {
    enum gn_publish_job_state state;
    bool handoff;
    /* Nearby keys will be published next, so the lookup should find all nodes of their region (region.h). */
    bool sweep;
    /* Handle of the key if this node owns the record, or 0 if the job replicates another node's record. */
    uint32_t key;
    uint32_t ticket; /* Identifies the PUT operation while the job is running. */
    uint32_t req;    /* Number of the store request that loads the record, while that request is pending. */
    gn_time_us deadline;
};

/* The state of a scan through the local store. */
struct gn_publish_scan {
    /* True if the scan collects this node's own records. False if it replicates the records that are stored for
     * other nodes. */
    bool owned;
    bool waiting; /* A store request is pending. */
    uint32_t req;
    /* If a store request is pending, the time at which it times out. Otherwise, the earliest time of the next
     * request. */
    gn_time_us at;
    struct gn_store_entry cursor;
    /* Number of provider records that this scan has replicated for the key that it is currently at. */
    unsigned siblings;
    unsigned pass; /* The number of completed passes of a hand-over. */
};

/* The index of the keys that this node publishes. It is allocated with the first key. */
struct gn_publish_owned {
    struct gn_slab keys;
    struct gn_map names; /* Maps a kind and target to a handle in `keys`. */
    struct gn_map keeps; /* Maps the number of a pending store write to struct gn_publish_name. */
    struct gn_heap due;
};

/* The publisher's state. Its large members are allocated on demand, because most simulated nodes publish no records. */
struct gn_publish {
    gn_time_us deadline; /* Cached result of find_deadline. It is placed first because every step reads it. */
    bool changed;        /* The cached deadline must be recomputed. */
    bool started;
    bool in_round;      /* A pass that republishes all of this node's records (gn_publish_all) is in progress. */
    bool scanned;       /* This field and the next two are described in struct gn_publish_stats. */
    bool has_lan_keys;  /* Some key may have `only_on_lan` set. */
    bool awaits_peer;   /* No node replied to a publication, and none has replied since. */
    bool handing_over;  /* The node is about to stop (gn_publish_hand_over). */
    bool includes_held; /* The hand-over includes the values of other nodes. */
    uint32_t failed;
    uint32_t handed_on;
    uint32_t next_req;
    uint32_t next_ticket;
    uint32_t addrs_len;
    struct gn_addr *addrs; /* The addresses for provider records, or NULL if none are known. */
    const struct gn_env *env;
    struct gn_overlay_counters *counters;
    struct gn_publish_config config;
    struct gn_publish_owned *owned; /* The keys that this node publishes. NULL until there is one. */
    struct gn_publish_job *jobs;    /* An array of config.inflight_max jobs. NULL until the first job starts. */
    struct gn_publish_scan *scan;   /* The running scan, or NULL. */
    gn_time_us expire_at;
    /* None of this node's records is published before this time, because the limit on running operations was
     * reached. */
    gn_time_us full_until;
    gn_time_us sweep_at;
    gn_time_us lan_check_at; /* The keys are not searched for `only_on_lan` again before this time. */
    /* Time of the last rapid growth of the network. Other nodes' records that were stored before it are replicated
     * without the usual hour of delay. */
    gn_wall_s grown_at;
    /* Other nodes' updates that were stored in this period are also replicated without delay (gn_publish_updates). */
    gn_wall_s updates_since, updates_until;
    gn_wall_s wall; /* The most recent wall-clock time that was passed in. */
    struct gn_publish_round round;
};

static void publish_round_drop(struct gn_publish *p, struct gn_publish_key *key);
static enum gn_err publish_request(struct gn_publish *p, struct gn_outbox *box, enum gn_publish_purpose purpose,
                                   struct gn_store_request *request);
static enum gn_err publish_sweep_begin(struct gn_publish *p, gn_time_us now);
static uint32_t count_jobs(const struct gn_publish *p, bool handoff);
static bool publish_job_is_free(const struct gn_publish *p, bool handoff);
static struct gn_publish_job *publish_job_acquire(struct gn_publish *p, bool handoff);
static enum gn_err publish_job_start(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_job *job,
                                     const struct gn_store_entry *entry, struct gn_slice record);

/* ---- The schedule of owned keys ---- */

#define NAME_BYTES (1U + GN_ID_BYTES)
#define RETRY_QUICK_US GN_SECONDS(2)
#define RETRIES_QUICK 3U
#define RETRY_SLOW_US GN_MINUTES(1)
#define INFLIGHT_LIMIT 64U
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

_Static_assert(offsetof(struct gn_publish_key, node) == 0, "the heap node must be the first field of its struct");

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

static void publish_keys_fini(struct gn_publish *p)
{
    if (p->owned) {
        gn_map_fini(&p->owned->keeps);
        gn_map_fini(&p->owned->names);
        gn_slab_fini(&p->owned->keys);
        gn_alloc_free(p->env->alloc, p->owned);
        p->owned = NULL;
    }
}

static size_t publish_keys_len(const struct gn_publish *p)
{
    return p->owned ? gn_slab_len(&p->owned->keys) : 0;
}

/* Returns the key for a handle, or NULL if the key has been removed. */
static struct gn_publish_key *publish_keys_get(const struct gn_publish *p, uint32_t handle)
{
    return p->owned ? (struct gn_publish_key *)gn_slab_get(&p->owned->keys, handle) : NULL;
}

/* Iterates over all owned keys like gn_slab_next. Returns NULL at the end. */
static struct gn_publish_key *publish_keys_next(const struct gn_publish *p, uint32_t *cursor)
{
    return p->owned ? publish_keys_get(p, gn_slab_next(&p->owned->keys, cursor)) : NULL;
}

static void pack_name(uint8_t out[NAME_BYTES], uint8_t kind, const struct gn_id *target)
{
    out[0] = kind;
    memcpy(out + 1, target->b, sizeof(target->b));
}

static struct gn_publish_key *publish_keys_find(const struct gn_publish *p, uint8_t kind, const struct gn_id *target)
{
    uint8_t name[NAME_BYTES];
    const uint32_t *handle;

    if (!p->owned) {
        return NULL;
    }
    pack_name(name, kind, target);
    handle = (const uint32_t *)gn_map_get(&p->owned->names, name);
    return handle ? publish_keys_get(p, *handle) : NULL;
}

/* Finds or creates the entry for a key that this node publishes. A new key is not scheduled yet. Returns GN_E_LIMIT
 * if there are already owned_max keys. The only other error is GN_E_NO_MEMORY. */
static enum gn_err publish_keys_add(struct gn_publish *p, struct gn_publish_key **out, bool *is_new, uint8_t kind,
                                    const struct gn_id *target)
{
    uint8_t name[NAME_BYTES];
    uint32_t handle;
    void *object;
    enum gn_err err;

    *out = publish_keys_find(p, kind, target);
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
    (*out)->busy = true; /* The key counts as busy until publish_keys_set_due inserts it into the heap. */
    return GN_OK;
}

/* Removes an owned key. A job that is publishing the key continues without it. */
static void publish_keys_remove(struct gn_publish *p, struct gn_publish_key *key)
{
    uint8_t name[NAME_BYTES];

    publish_round_drop(p, key);
    pack_name(name, key->name.kind, &key->name.target);
    if (!key->busy) {
        gn_heap_remove(&p->owned->due, &key->node);
    }
    (void)gn_map_remove(&p->owned->names, name);
    (void)gn_slab_release(&p->owned->keys, gn_slab_handle(key));
    GN_CHECK_SLOW(gn_map_len(&p->owned->names) == publish_keys_len(p));
}

/* Sets the time at which republishing ends, and the lifetime of each published copy. */
static void publish_keys_set_life(struct gn_publish_key *key, gn_wall_s stored_at, gn_wall_s ends_at)
{
    gn_wall_s life = gn_time_sub(ends_at, stored_at);

    key->ends_at = ends_at;
    key->ttl_s = life < gn_record_ttl_max(key->name.kind) ? life : gn_record_ttl_max(key->name.kind);
}

/* Schedules a key for the time `due`, and clears its busy flag. */
static void publish_keys_set_due(struct gn_publish *p, struct gn_publish_key *key, gn_time_us due)
{
    key->due = due;
    if (key->busy) {
        key->busy = false;
        gn_heap_insert(&p->owned->due, &key->node);
    } else {
        gn_heap_rekey(&p->owned->due, &key->node);
    }
}

/* Schedules the next publication after GN_PUBLISH_PERCENT of a copy's lifetime, or at the time at which republishing
 * ends if that is earlier. */
static void publish_keys_set_next(struct gn_publish *p, struct gn_publish_key *key, gn_time_us now)
{
    gn_time_us wait = gn_rng_jitter(p->env->rng, GN_SECONDS(key->ttl_s) * GN_PUBLISH_PERCENT / 100U, JITTER_PERCENT);
    gn_wall_s left = gn_time_sub(key->ends_at, p->wall);

    wait = gn_time_max(wait, GN_PUBLISH_INTERVAL_MIN_US);
    /* The comparison is in seconds, because an unlimited lifetime would overflow in microseconds. */
    if (left < wait / GN_SECONDS(1)) {
        wait = GN_SECONDS(left);
    }
    publish_keys_set_due(p, key, gn_time_add(now, wait));
}

/* Schedules a retry after a failure. The delay is 2 s, 8 s and 32 s, and then doubles from 1 to 30 minutes. */
static void publish_keys_set_retry(struct gn_publish *p, struct gn_publish_key *key, gn_time_us now)
{
    gn_time_us wait = key->fails < RETRIES_QUICK
                          ? gn_delay_doubled(RETRY_QUICK_US, 2U * key->fails, RETRY_MAX_US)
                          : gn_delay_doubled(RETRY_SLOW_US, key->fails - RETRIES_QUICK, RETRY_MAX_US);

    key->fails++;
    wait = gn_rng_jitter(p->env->rng, wait, JITTER_PERCENT);
    publish_keys_set_due(p, key, gn_time_add(now, wait));
}

/* Schedules a retry after a failure of this node itself, such as a store error, which the quick retries cannot cure. */
static void publish_keys_set_slow_retry(struct gn_publish *p, struct gn_publish_key *key, gn_time_us now)
{
    key->fails = key->fails < RETRIES_QUICK ? RETRIES_QUICK : key->fails;
    publish_keys_set_retry(p, key, now);
}

/* Makes other keys in the same region of the key space as `key` due early, if they are in the last quarter of their
 * republish interval. Returns true if there are enough of them to justify one lookup of the whole region. */
static bool publish_keys_gather(struct gn_publish *p, const struct gn_publish_key *key, gn_time_us now)
{
    unsigned bits = p->config.calls->region_bits ? p->config.calls->region_bits(p->config.ctx) : 0, found = 0;
    struct gn_publish_key *other;
    uint32_t cursor = 0;

    while (bits > 0 && (other = publish_keys_next(p, &cursor)) != NULL) {
        gn_time_us early = GN_SECONDS(other->ttl_s) * GN_PUBLISH_PERCENT / 400U;

        if (other == key || other->busy || gn_time_sub(other->due, now) > early ||
            gn_id_common_bits(&other->name.target, &key->name.target) < bits) {
            continue;
        }
        found++;
        if (other->due > now) {
            publish_keys_set_due(p, other, now);
        }
    }
    return found >= SWEEP_LEAST;
}

static struct gn_publish_key *publish_keys_first(const struct gn_publish *p)
{
    return p->owned ? (struct gn_publish_key *)(void *)gn_heap_peek(&p->owned->due) : NULL;
}

/* ---- Records that only the LAN has stored ---- */

/* A node that finds its neighbours before its bootstrap node, or whose uplink is down, writes only to its LAN. Nodes
 * elsewhere cannot read those copies. */

#define LAN_REPEAT_US GN_SECONDS(2)
#define LAN_DOUBLINGS_MAX 16U /* The delay then exceeds every republishing interval. */

bool gn_publish_is_on_lan(const struct gn_publish *p, const struct gn_addr *addr)
{
    return gn_addr_is_on_lan(addr, p->addrs, p->addrs_len);
}

void gn_publish_note_spread(struct gn_publish *p, uint8_t kind, const struct gn_id *target, bool left_lan)
{
    struct gn_publish_key *key = publish_keys_find(p, kind, target);

    if (key) {
        key->only_on_lan = !left_lan;
        key->lan_repeats = left_lan ? 0 : key->lan_repeats;
        p->has_lan_keys = p->has_lan_keys || !left_lan;
    }
}

/* Retries the under-replicated records soon and without their backoff, because this node can reach its peers again. */
static void retry_under_replicated(struct gn_publish *p, gn_time_us now)
{
    struct gn_publish_key *key;
    uint32_t cursor = 0;

    p->changed = true;
    p->awaits_peer = false;
    while ((key = publish_keys_next(p, &cursor)) != NULL) {
        if (!key->under_replicated) {
            continue;
        }
        key->fails = 0;
        if (!key->busy) {
            publish_keys_set_due(p, key, gn_time_min(key->due, gn_time_add(now, RETRY_QUICK_US)));
        }
    }
}

void gn_publish_server_replied(struct gn_publish *p, const struct gn_addr *addr, gn_time_us now)
{
    struct gn_publish_key *key;
    uint32_t cursor = 0;

    if (p->awaits_peer) {
        retry_under_replicated(p, now);
    }
    if (!p->has_lan_keys || now < p->lan_check_at || gn_publish_is_on_lan(p, addr)) {
        return;
    }
    p->changed = true;
    p->has_lan_keys = false;
    p->lan_check_at = gn_time_add(now, LAN_REPEAT_US);
    while ((key = publish_keys_next(p, &cursor)) != NULL) {
        if (!key->only_on_lan || key->busy) { /* The result of a running publication is reported when it ends. */
            continue;
        }
        publish_keys_set_due(p, key, gn_time_min(key->due, gn_time_add(now, LAN_REPEAT_US << key->lan_repeats)));
        key->only_on_lan = false;
        key->lan_repeats = (uint8_t)(key->lan_repeats + (key->lan_repeats < LAN_DOUBLINGS_MAX));
    }
}

/* ---- Rounds, which republish all owned records and report the result ---- */

/* Adds a key to the current pass over all records (gn_publish_all). Returns false if no pass is in progress. */
static bool publish_round_add(struct gn_publish *p, struct gn_publish_key *key)
{
    if (p->in_round) {
        key->in_round = true;
        p->round.left++;
    }
    return p->in_round;
}

static bool is_value_under_replicated(const struct gn_publish_key *key)
{
    return key->under_replicated && key->name.kind != GN_RECORD_PROVIDER;
}

static void begin_round(struct gn_publish *p, bool all, gn_time_us now)
{
    struct gn_publish_key *key;
    uint32_t cursor = 0;

    p->changed = true;
    p->in_round = true;
    p->round = (struct gn_publish_round){0};
    while ((key = publish_keys_next(p, &cursor)) != NULL) {
        key->in_round = false;
        if (!all && !is_value_under_replicated(key)) {
            continue;
        }
        (void)publish_round_add(p, key);
        if (!key->busy) {
            /* Only idle keys are scheduled. For a key that is being published right now, that publication counts for
             * the pass. */
            publish_keys_set_due(p, key, now);
        }
    }
}

void gn_publish_all(struct gn_publish *p, gn_time_us now)
{
    begin_round(p, true, now);
}

void gn_publish_hand_over(struct gn_publish *p, bool held, gn_time_us now)
{
    struct gn_publish_job *jobs =
        (struct gn_publish_job *)gn_alloc_zeroed(p->env->alloc, INFLIGHT_LIMIT, sizeof(*jobs));

    if (jobs) { /* If memory runs out, the usual number of jobs has to do. */
        for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
            jobs[i] = p->jobs[i];
        }
        gn_alloc_free(p->env->alloc, p->jobs);
        p->jobs = jobs;
        p->config.inflight_max = INFLIGHT_LIMIT;
    }
    p->handing_over = true;
    p->full_until = 0;
    begin_round(p, false, now);
    p->includes_held = held && publish_sweep_begin(p, now) == GN_OK;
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

/* Counts the result of a publication that `stored` nodes acknowledged, if the current pass over all records is
 * waiting for the key. */
static void publish_round_settle(struct gn_publish *p, struct gn_publish_key *key, unsigned stored)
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

bool gn_publish_round_ends(struct gn_publish *p)
{
    if (!p->in_round || p->round.left > 0 || !p->scanned ||
        (p->includes_held && (p->scan || count_jobs(p, true) > 0))) {
        return false;
    }
    p->in_round = false;
    return true;
}

const struct gn_publish_round *gn_publish_round(const struct gn_publish *p)
{
    return &p->round;
}

/* ---- Loading an owned record from the store ---- */

#define ADDRS_UNKNOWN_US GN_MINUTES(10)
#define OPS_FULL_US GN_SECONDS(1)
#define OPS_FULL_HAND_OVER_US GN_MS(20)

static enum gn_err publish_load_begin(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_job *job,
                                      struct gn_publish_key *key, gn_time_us now)
{
    struct gn_store_request request = {.op = GN_STORE_GET, .limit = 1};
    enum gn_err err;

    GN_CHECK(job->state == GN_PUBLISH_JOB_FREE && !key->busy); /* A key has at most one job. */
    request.entry.kind = key->name.kind;
    request.entry.target = key->name.target;
    if (key->name.kind == GN_RECORD_PROVIDER) {
        request.entry.sub = *p->config.self;
    }
    err = publish_request(p, box, GN_PUBLISH_LOAD, &request);
    if (err != GN_OK) {
        return err;
    }
    gn_heap_remove(&p->owned->due, &key->node);
    key->busy = true;
    *job = (struct gn_publish_job){.state = GN_PUBLISH_JOB_LOADING,
                                   .key = gn_slab_handle(key),
                                   .req = request.req,
                                   .deadline = gn_time_add(now, GN_PUBLISH_STORE_WAIT_US)};
    return GN_OK;
}

/* Creates and signs this node's provider record for `content`. */
static enum gn_err publish_load_provider(struct gn_publish *p, uint8_t *out, size_t *out_len, size_t cap,
                                         const struct gn_id *content, gn_wall_s end)
{
    struct gn_record r = {.kind = GN_RECORD_PROVIDER, .target = *content, .owner = *p->config.self, .expiry = end};

    r.expiry = gn_record_expiry(&r, p->wall);
    for (; r.addrs_len < p->addrs_len; r.addrs_len++) {
        r.addrs[r.addrs_len] = p->addrs[r.addrs_len];
    }
    return gn_record_sign(&r, out, out_len, cap, p->env->crypto);
}

/* ---- Preparing each kind of record ---- */

/* Publishes an immutable record, with its expiry limited to the maximum that other nodes accept. */
static enum gn_err start_immutable(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_job *job,
                                   const struct gn_store_entry *entry)
{
    struct gn_record record;
    size_t len = 0;
    uint8_t *copy;
    enum gn_err err = gn_record_decode(&record, entry->record, p->env->crypto);

    if (err != GN_OK) {
        return err;
    }
    record.expiry = entry->expires_at;
    record.expiry = gn_record_expiry(&record, p->wall);
    copy = (uint8_t *)gn_alloc_zeroed(p->env->alloc, 1, entry->record.len + 8U);
    if (!copy) {
        return GN_E_NO_MEMORY;
    }
    err = gn_record_encode(copy, &len, entry->record.len + 8U, &record);
    if (err == GN_OK) {
        err = publish_job_start(p, box, job, entry, gn_slice_of(copy, len));
    }
    gn_alloc_free(p->env->alloc, copy);
    return err;
}

/* Signs a provider record again with the current addresses, publishes it, and updates the local copy. */
static enum gn_err start_provider(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_job *job,
                                  const struct gn_store_entry *entry)
{
    struct gn_store_request request = {.op = GN_STORE_PUT, .entry = *entry};
    uint8_t bytes[GN_PUBLISH_PROVIDER_BYTES_MAX];
    size_t len = 0;
    enum gn_err err = publish_load_provider(p, bytes, &len, sizeof(bytes), &entry->target, entry->expires_at);

    if (err != GN_OK) {
        return err;
    }
    err = publish_job_start(p, box, job, entry, gn_slice_of(bytes, len));
    if (err == GN_OK) {
        request.entry.record = gn_slice_of(bytes, len);
        /* If this write fails, the previous record is served until the next publication. */
        (void)!publish_request(p, box, GN_PUBLISH_FORGET, &request);
    }
    return err;
}

static enum gn_err start_publication(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_job *job,
                                     const struct gn_store_entry *entry)
{
    switch (entry->kind) {
    case GN_RECORD_IMMUTABLE:
        return start_immutable(p, box, job, entry);
    case GN_RECORD_PROVIDER:
        return start_provider(p, box, job, entry);
    default:
        return publish_job_start(p, box, job, entry, entry->record);
    }
}

/* ---- Handling the loaded record ---- */

static void after_start(struct gn_publish *p, struct gn_publish_job *job, struct gn_publish_key *key, enum gn_err err,
                        gn_time_us now)
{
    if (err == GN_OK) {
        return;
    }
    job->state = GN_PUBLISH_JOB_FREE;
    if (err == GN_E_FULL) {
        /* Pause the publication of all keys. If only this key were delayed, publish_keys_gather would make it due
         * again. */
        p->full_until = gn_time_add(now, p->handing_over ? OPS_FULL_HAND_OVER_US : OPS_FULL_US);
        publish_keys_set_due(p, key, p->full_until);
        return;
    }
    p->failed++;
    publish_round_settle(p, key, 0);
    publish_keys_set_slow_retry(p, key, now);
}

static struct gn_publish_job *find_job(const struct gn_publish *p, uint32_t req)
{
    for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
        if (p->jobs[i].state == GN_PUBLISH_JOB_LOADING && p->jobs[i].req == req) {
            return &p->jobs[i];
        }
    }
    return NULL;
}

static enum gn_err publish_load_answer(struct gn_publish *p, struct gn_outbox *box,
                                       const struct gn_store_answer *answer, gn_time_us now)
{
    struct gn_publish_job *job = find_job(p, answer->req);
    struct gn_publish_key *key;
    const struct gn_store_entry *entry = answer->entries;

    if (!job) {
        return GN_OK; /* The response arrived after its timeout. */
    }
    key = publish_keys_get(p, job->key);
    if (!key) { /* The key was removed while its record was being loaded. */
        job->state = GN_PUBLISH_JOB_FREE;
        return GN_OK;
    }
    GN_CHECK_SLOW(key->busy);
    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        after_start(p, job, key, answer->err, now);
        return GN_OK;
    }
    if (answer->err != GN_OK || answer->entries_len == 0 || !entry->owned || entry->expires_at <= p->wall) {
        job->state = GN_PUBLISH_JOB_FREE;
        publish_keys_remove(p, key); /* The record was deleted or has expired. */
        return GN_OK;
    }
    publish_keys_set_life(key, entry->stored_at, entry->expires_at);
    if (entry->kind == GN_RECORD_PROVIDER && p->addrs_len == 0) {
        job->state = GN_PUBLISH_JOB_FREE;
        publish_round_settle(p, key, 0);
        publish_keys_set_due(p, key, gn_time_add(now, ADDRS_UNKNOWN_US));
        return GN_OK;
    }
    after_start(p, job, key, start_publication(p, box, job, entry), now);
    return GN_OK;
}

/* ---- Adding and removing owned records ---- */

#define ADDRS_SPREAD_US GN_MINUTES(1)

static bool is_update(const struct gn_store_entry *entry)
{
    return entry->kind == GN_RECORD_MUTABLE && entry->seq > 1U;
}

/* Writes a record to the local store as owned, and registers its key. Nothing has changed after an error. */
static enum gn_err keep_entry(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_key **out,
                              const struct gn_store_entry *entry)
{
    struct gn_store_request request = {.op = GN_STORE_PUT, .entry = *entry};
    struct gn_publish_name name = {.kind = entry->kind, .target = entry->target};
    bool is_new;
    enum gn_err err = publish_keys_add(p, out, &is_new, entry->kind, &entry->target);

    if (err != GN_OK) {
        return err;
    }
    if (gn_map_len(&p->owned->keeps) == GN_PUBLISH_KEEPS_MAX) {
        err = GN_E_FULL;
        goto undo;
    }
    err = publish_request(p, box, GN_PUBLISH_KEEP, &request);
    if (err != GN_OK) {
        goto undo;
    }
    /* If memory runs out here, the record is still stored but is never reported as durable. */
    (*out)->keep_req = gn_map_set(&p->owned->keeps, &request.req, &name) == GN_OK ? request.req : 0;
    publish_keys_set_life(*out, entry->stored_at, entry->expires_at);
    (*out)->updated_at = is_update(entry) ? entry->stored_at : 0;
    return GN_OK;
undo:
    if (is_new) {
        publish_keys_remove(p, *out);
    }
    return err;
}

/* Schedules the next publication of a key. A key with a running job is scheduled when that job finishes. */
static void plan_publication(struct gn_publish *p, struct gn_publish_key *key, bool at_once, gn_time_us now)
{
    for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
        if (p->jobs[i].state != GN_PUBLISH_JOB_FREE && p->jobs[i].key == gn_slab_handle(key)) {
            return;
        }
    }
    if (at_once) {
        publish_keys_set_due(p, key, now);
    } else {
        publish_keys_set_next(p, key, now);
    }
}

static enum gn_err keep_record(struct gn_publish *p, struct gn_outbox *box, const struct gn_record *record,
                               struct gn_slice bytes, gn_time_us now)
{
    struct gn_store_entry entry = {
        .kind = record->kind,
        .owned = true,
        .target = record->target,
        .seq = record->seq,
        .expires_at = record->expiry,
        .stored_at = p->wall,
        .record = bytes,
    };
    struct gn_publish_key *key;
    enum gn_err err = keep_entry(p, box, &key, &entry);

    if (err == GN_OK) {
        plan_publication(p, key, false, now);
    }
    return err;
}

/* Stores an immutable record locally, with the time at which republishing ends as its expiry. Published copies get a
 * shorter expiry. */
static enum gn_err keep_immutable(struct gn_publish *p, struct gn_outbox *box, struct gn_record *record,
                                  size_t bytes_len, gn_time_us now)
{
    size_t cap = bytes_len + 8U, len = 0;
    uint8_t *copy = (uint8_t *)gn_alloc_zeroed(p->env->alloc, 1, cap);
    enum gn_err err;

    if (!copy) {
        return GN_E_NO_MEMORY;
    }
    err = gn_record_encode(copy, &len, cap, record);
    if (err == GN_OK) {
        err = keep_record(p, box, record, gn_slice_of(copy, len), now);
    }
    gn_alloc_free(p->env->alloc, copy);
    return err;
}

/* Returns the later of the requested and the existing end time, so that a new PUT never shortens a record's life
 * (docs/reference/protocol.md, section 4.4). */
static gn_wall_s immutable_end(const struct gn_publish *p, const struct gn_record *record, gn_wall_s end)
{
    const struct gn_publish_key *known = publish_keys_find(p, record->kind, &record->target);
    gn_wall_s wanted = end != 0 ? end : record->expiry;

    return known && known->ends_at > wanted ? known->ends_at : wanted;
}

enum gn_err gn_publish_keep(struct gn_publish *p, struct gn_outbox *box, struct gn_slice bytes, gn_wall_s end,
                            gn_time_us now, gn_wall_s wall)
{
    struct gn_record record;
    enum gn_err err = gn_record_decode(&record, bytes, p->env->crypto);

    p->changed = true;
    if (err != GN_OK) {
        return err;
    }
    if (record.kind == GN_RECORD_PROVIDER) {
        return GN_E_INVALID;
    }
    if (record.kind == GN_RECORD_IMMUTABLE) {
        record.expiry = immutable_end(p, &record, end);
    }
    p->wall = wall;
    err = gn_record_verify(&record, p->env->crypto, wall);
    if (err != GN_OK) {
        return err;
    }
    return record.kind == GN_RECORD_IMMUTABLE ? keep_immutable(p, box, &record, bytes.len, now)
                                              : keep_record(p, box, &record, bytes, now);
}

enum gn_err gn_publish_provide(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_announcement *a,
                               gn_time_us now, gn_wall_s wall)
{
    struct gn_store_entry entry = {
        .kind = GN_RECORD_PROVIDER,
        .owned = true,
        .target = a->content,
        .sub = *p->config.self,
        .expires_at = a->end,
        .stored_at = wall,
    };
    bool known = p->addrs_len > 0;
    struct gn_publish_key *key;
    enum gn_err err;

    p->changed = true;
    if (a->end <= wall) {
        return GN_E_EXPIRED;
    }
    p->wall = wall;
    err = publish_load_provider(p, a->record, &a->record_len, sizeof(a->record), &a->content, a->end);
    if (err != GN_OK) {
        return err;
    }
    if (a->keep) {
        entry.record = gn_slice_of(a->record, a->record_len);
        err = keep_entry(p, box, &key, &entry);
        if (err != GN_OK) {
            return err;
        }
        plan_publication(p, key, !known, now);
    }
    return known ? GN_OK : GN_E_AGAIN;
}

enum gn_err gn_publish_drop(struct gn_publish *p, struct gn_outbox *box, uint8_t kind, const struct gn_id *target)
{
    struct gn_store_request request = {.op = GN_STORE_DELETE};
    struct gn_publish_key *key = publish_keys_find(p, kind, target);
    enum gn_err err;

    p->changed = true;
    if (!key) {
        return GN_E_NOT_FOUND;
    }
    request.entry.kind = kind;
    request.entry.target = *target;
    if (kind == GN_RECORD_PROVIDER) {
        request.entry.sub = *p->config.self;
    }
    err = publish_request(p, box, GN_PUBLISH_FORGET, &request);
    if (err == GN_OK) {
        publish_keys_remove(p, key);
    }
    return err;
}

bool gn_publish_owns(const struct gn_publish *p, uint8_t kind, const struct gn_id *target)
{
    return publish_keys_find(p, kind, target) != NULL;
}

bool gn_publish_is_keeping(const struct gn_publish *p, uint8_t kind, const struct gn_id *target)
{
    const struct gn_publish_key *key = publish_keys_find(p, kind, target);

    return key && key->keep_req != 0;
}

static bool same_addrs(const struct gn_publish *p, const struct gn_addr *addrs, size_t len)
{
    if (len != p->addrs_len) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        if (!gn_addr_eq(&addrs[i], &p->addrs[i])) {
            return false;
        }
    }
    return true;
}

void gn_publish_set_addrs(struct gn_publish *p, const struct gn_addr *addrs, size_t addrs_len, gn_time_us now)
{
    struct gn_addr usable[GN_RECORD_ADDRS_MAX], *copy = NULL;
    struct gn_publish_key *key;
    size_t len = 0;
    uint32_t cursor = 0;

    p->changed = true;
    for (size_t i = 0; i < addrs_len && len < GN_RECORD_ADDRS_MAX; i++) {
        if (gn_addr_is_usable(&addrs[i])) {
            usable[len] = addrs[i];
            len++;
        }
    }
    if (same_addrs(p, usable, len)) {
        return;
    }
    if (len > 0) {
        copy = (struct gn_addr *)gn_alloc_zeroed(p->env->alloc, len, sizeof(*copy));
        if (!copy) {
            return; /* Keep the old addresses. The driver reports the addresses again every hour. */
        }
    }
    gn_alloc_free(p->env->alloc, p->addrs);
    p->addrs = copy;
    p->addrs_len = copy ? (uint32_t)len : 0;
    if (!copy) {
        return; /* A provider record without addresses is useless, so the published records are left as they are. */
    }
    memcpy(copy, usable, len * sizeof(*copy));
    while ((key = publish_keys_next(p, &cursor)) != NULL) {
        gn_time_us due = gn_time_add(now, gn_rng_below(p->env->rng, ADDRS_SPREAD_US));

        if (key->name.kind == GN_RECORD_PROVIDER && !key->busy && due < key->due) {
            publish_keys_set_due(p, key, due);
        }
    }
}

/* ---- Store scans: once for owned records, then hourly for held records ---- */

#define START_SPREAD_US GN_MINUTES(5)
#define GROWN_SPREAD_US GN_MINUTES(1)
#define UPDATES_DELAY_US GN_SECONDS(5) /* The owner gets this head start over the holders. */
#define UPDATES_SPREAD_US GN_SECONDS(10)
#define RETRY_US GN_SECONDS(10)
/* A record that is stored for another node is replicated if no node has written it here for this many seconds. */
#define HELD_S 3600U
/* A hand-over divides the values among this many passes. The order of the passes depends on the node's id, so that
 * holders that run out of time have sent different values. */
#define HAND_OVER_PASSES 8U
#define LIFE_LEFT_S 60U /* A record that expires within this many seconds is not replicated to other nodes. */

static bool can_continue_scan(const struct gn_publish *p)
{
    return p->scan->owned || publish_job_is_free(p, true);
}

/* Starts a scan of the store. It looks for this node's own records if they are not all known yet, and otherwise for
 * other nodes' records to replicate. After GN_E_NO_MEMORY, a retry is scheduled. */
static enum gn_err publish_sweep_begin(struct gn_publish *p, gn_time_us now)
{
    if (!p->scan) {
        p->scan = (struct gn_publish_scan *)gn_alloc_zeroed(p->env->alloc, 1, sizeof(*p->scan));
    }
    if (!p->scan) {
        p->sweep_at = gn_time_add(now, RETRY_US);
        return GN_E_NO_MEMORY;
    }
    *p->scan = (struct gn_publish_scan){.owned = !p->scanned, .at = now};
    return GN_OK;
}

static enum gn_err scan_next_batch(struct gn_publish *p, struct gn_outbox *box, gn_time_us now)
{
    struct gn_store_request request = {.op = GN_STORE_SCAN, .entry = p->scan->cursor};
    enum gn_err err;

    request.limit = p->scan->owned ? GN_PUBLISH_BATCH : GN_PUBLISH_SWEEP_BATCH;
    err = publish_request(p, box, GN_PUBLISH_SCAN, &request);
    if (err != GN_OK) {
        p->scan->at = gn_time_add(now, RETRY_US);
        return err;
    }
    p->scan->waiting = true;
    p->scan->req = request.req;
    p->scan->at = gn_time_add(now, GN_PUBLISH_STORE_WAIT_US);
    return GN_OK;
}

/* Starts a scan, or requests its next batch, if that is due. */
static enum gn_err publish_sweep_timer(struct gn_publish *p, struct gn_outbox *box, gn_time_us now)
{
    struct gn_publish_scan *scan = p->scan;

    if (scan && scan->waiting && now >= scan->at) { /* The store did not respond in time. */
        scan->waiting = false;
    }
    if (!scan && now >= p->sweep_at) {
        if (publish_sweep_begin(p, now) != GN_OK) {
            return GN_OK; /* A retry has been scheduled. */
        }
        p->sweep_at = gn_time_add(now, gn_rng_jitter(p->env->rng, GN_PUBLISH_HANDOFF_US, 10));
        scan = p->scan;
    }
    if (!scan || scan->waiting || now < scan->at || !can_continue_scan(p)) {
        return GN_OK;
    }
    return scan_next_batch(p, box, now);
}

static gn_time_us publish_sweep_deadline(const struct gn_publish *p)
{
    return p->scan ? p->scan->at : p->sweep_at;
}

void gn_publish_grown(struct gn_publish *p, bool held, gn_time_us now)
{
    struct gn_publish_key *key;
    uint32_t cursor = 0;

    p->changed = true;
    while ((key = publish_keys_next(p, &cursor)) != NULL) {
        gn_time_us due = gn_time_add(now, gn_rng_below(p->env->rng, GROWN_SPREAD_US));

        if (!key->busy && due < key->due) {
            publish_keys_set_due(p, key, due);
        }
    }
    if (held) {
        p->grown_at = p->wall;
        p->sweep_at = gn_time_min(p->sweep_at, gn_time_add(now, gn_rng_below(p->env->rng, GROWN_SPREAD_US)));
    }
}

void gn_publish_updates(struct gn_publish *p, gn_wall_s since, gn_time_us now, gn_wall_s wall)
{
    const gn_time_us wait = UPDATES_DELAY_US + gn_rng_below(p->env->rng, UPDATES_SPREAD_US);
    struct gn_publish_key *key;
    uint32_t cursor = 0;

    retry_under_replicated(p, now);
    while ((key = publish_keys_next(p, &cursor)) != NULL) {
        if (key->updated_at == 0 || key->updated_at < since) {
            continue;
        }
        if (key->busy) {
            key->needs_retry = true; /* The running job may have looked up only one side of the partition. */
        } else {
            publish_keys_set_due(p, key, gn_time_min(key->due, now));
        }
    }
    p->updates_since = since;
    p->updates_until = wall;
    p->sweep_at = gn_time_min(p->sweep_at, gn_time_add(now, wait));
}

/* ---- Handling scanned records ---- */

static void learn_owned(struct gn_publish *p, const struct gn_store_entry *e, gn_time_us now)
{
    gn_time_us wait = gn_rng_below(p->env->rng, START_SPREAD_US);
    struct gn_publish_key *key;
    bool is_new;

    if (!e->owned || e->expires_at <= p->wall || publish_keys_add(p, &key, &is_new, e->kind, &e->target) != GN_OK ||
        !is_new) {
        return;
    }
    key->durable = true;
    publish_keys_set_life(key, e->stored_at, e->expires_at);
    publish_keys_set_due(p, key, publish_round_add(p, key) ? now : gn_time_add(now, wait));
}

static bool is_due(const struct gn_publish *p, const struct gn_store_entry *e)
{
    if (e->owned || p->config.no_handoff || e->expires_at <= p->wall + LIFE_LEFT_S) {
        return false;
    }
    if (p->includes_held) {
        const unsigned pass = (unsigned)(e->target.b[GN_ID_BYTES - 1U] ^ p->config.self->b[GN_ID_BYTES - 1U]);

        /* A provider that is still running renews its own record. */
        return e->kind != GN_RECORD_PROVIDER && pass % HAND_OVER_PASSES == p->scan->pass;
    }
    if (e->stored_at > p->wall) {
        /* The clock was set back. After a large jump the record's age is unknown, so treat it as due. */
        return e->stored_at - p->wall > HELD_S;
    }
    return p->wall - e->stored_at >= HELD_S || e->stored_at <= p->grown_at ||
           (is_update(e) && e->stored_at >= p->updates_since && e->stored_at < p->updates_until);
}

/* Returns true if the record's key is in the same region of the key space as the previous record's key. More keys of
 * that region are then likely to follow. */
static bool is_next_to_last(const struct gn_publish *p, const struct gn_store_entry *e)
{
    unsigned bits = p->config.calls->region_bits ? p->config.calls->region_bits(p->config.ctx) : 0;

    return bits > 0 && !p->handing_over && p->scan->cursor.kind != 0 &&
           gn_id_common_bits(&p->scan->cursor.target, &e->target) >= bits;
}

/* Replicates a record that is stored for another node, if that is due. Returns GN_E_AGAIN if all jobs are busy, or
 * GN_E_FULL if too many operations are running. It can also return GN_E_NO_MEMORY. After an error the record must be
 * scanned again. */
static enum gn_err hand_off_record(struct gn_publish *p, struct gn_outbox *box, const struct gn_store_entry *e)
{
    bool same_key = e->kind == p->scan->cursor.kind && gn_id_eq(&e->target, &p->scan->cursor.target);
    unsigned siblings = same_key ? p->scan->siblings : 0;
    struct gn_publish_job *job;
    enum gn_err err;

    if (!is_due(p, e) || siblings >= GN_PUBLISH_PROVIDERS_PER_KEY) {
        p->scan->siblings = siblings;
        return GN_OK;
    }
    job = publish_job_acquire(p, true);
    if (!job) {
        return publish_job_is_free(p, true) ? GN_E_NO_MEMORY : GN_E_AGAIN;
    }
    *job = (struct gn_publish_job){.state = GN_PUBLISH_JOB_FREE, .handoff = true, .sweep = is_next_to_last(p, e)};
    err = publish_job_start(p, box, job, e, e->record);
    if (err == GN_E_FULL) {
        return err;
    }
    p->failed += err == GN_OK ? 0U : 1U;
    p->scan->siblings = siblings + 1U;
    return GN_OK;
}

static void advance_scan(struct gn_publish *p, const struct gn_store_entry *e)
{
    p->scan->cursor.kind = e->kind;
    p->scan->cursor.target = e->target;
    p->scan->cursor.sub = e->sub;
}

static enum gn_err publish_sweep_answer(struct gn_publish *p, struct gn_outbox *box,
                                        const struct gn_store_answer *answer, gn_time_us now)
{
    struct gn_publish_scan *scan = p->scan;

    if (!scan || !scan->waiting || scan->req != answer->req) {
        return GN_OK; /* The response belongs to a request that has timed out. */
    }
    scan->waiting = false;
    scan->at = now;
    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        scan->at = gn_time_add(now, RETRY_US);
        return GN_OK;
    }
    for (size_t i = 0; i < answer->entries_len; i++) {
        if (scan->owned) {
            learn_owned(p, &answer->entries[i], now);
        } else {
            enum gn_err err = hand_off_record(p, box, &answer->entries[i]);

            if (err != GN_OK) {
                /* The scan resumes by itself when a publish job finishes. Nothing resumes it when the operation
                 * limit was the obstacle, so that case needs a timer. */
                scan->at = err == GN_E_AGAIN ? now : gn_time_add(now, OPS_FULL_US);
                return GN_OK;
            }
        }
        advance_scan(p, &answer->entries[i]);
    }
    if (answer->entries_len < (scan->owned ? GN_PUBLISH_BATCH : GN_PUBLISH_SWEEP_BATCH)) {
        if (p->includes_held && ++scan->pass < HAND_OVER_PASSES) {
            scan->cursor = (struct gn_store_entry){0};
            return GN_OK;
        }
        p->scanned = true;
        gn_alloc_free(p->env->alloc, scan);
        p->scan = NULL;
        return GN_OK;
    }
    return can_continue_scan(p) ? scan_next_batch(p, box, now) : GN_OK;
}

enum gn_err gn_publish_new(struct gn_publish **out, const struct gn_publish_config *config, const struct gn_env *env,
                           struct gn_overlay_counters *counters, gn_time_us now)
{
    struct gn_publish *p = (struct gn_publish *)gn_alloc_zeroed(env->alloc, 1, sizeof(*p));

    *out = NULL;
    if (!p) {
        return GN_E_NO_MEMORY;
    }
    p->env = env;
    p->counters = counters;
    p->config = *config;
    p->config.owned_max = config->owned_max ? config->owned_max : GN_PUBLISH_OWNED_MAX;
    p->config.inflight_max = config->inflight_max ? config->inflight_max : GN_PUBLISH_INFLIGHT_MAX;
    if (p->config.inflight_max > INFLIGHT_LIMIT) {
        p->config.inflight_max = INFLIGHT_LIMIT;
    }
    p->changed = true;
    p->expire_at = gn_time_add(now, GN_PUBLISH_EXPIRE_US);
    /* The jitter keeps nodes that started together from scanning at the same time. */
    p->sweep_at = gn_time_add(now, gn_rng_jitter(env->rng, GN_PUBLISH_HANDOFF_US, 50));
    *out = p;
    return GN_OK;
}

void gn_publish_free(struct gn_publish *p)
{
    if (!p) {
        return;
    }
    publish_keys_fini(p);
    gn_alloc_free(p->env->alloc, p->jobs);
    gn_alloc_free(p->env->alloc, p->scan);
    gn_alloc_free(p->env->alloc, p->addrs);
    gn_alloc_free(p->env->alloc, p);
}

enum gn_err gn_publish_start(struct gn_publish *p, struct gn_outbox *box, gn_time_us now)
{
    p->changed = true;
    p->started = true;
    p->scanned = false;
    enum gn_err err = publish_sweep_begin(p, now);
    return err == GN_OK ? publish_sweep_timer(p, box, now) : err;
}

/* Assigns a number to a store request and appends the request to the outbox. */
static enum gn_err publish_request(struct gn_publish *p, struct gn_outbox *box, enum gn_publish_purpose purpose,
                                   struct gn_store_request *request)
{
    struct gn_effect effect = {.type = GN_FX_STORE};
    enum gn_err err;

    p->next_req = (p->next_req + 1U) & 0x00ffffffU;
    request->req = GN_REQ_MAKE(GN_REQ_PUBLISH, ((uint32_t)purpose << 24) | p->next_req);
    effect.u.store = *request;
    err = gn_outbox_push(box, &effect);
    p->counters->outbox_full += err == GN_OK ? 0U : 1U;
    return err;
}

/* ---- Jobs ---- */

static uint32_t count_jobs(const struct gn_publish *p, bool handoff)
{
    uint32_t n = 0;

    for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
        n += p->jobs[i].state != GN_PUBLISH_JOB_FREE && p->jobs[i].handoff == handoff ? 1U : 0U;
    }
    return n;
}

/* Returns true if a job is available for publishing one of this node's records or, with `handoff`, for replicating
 * another node's record. Neither kind of work may use all jobs. */
static bool publish_job_is_free(const struct gn_publish *p, bool handoff)
{
    uint32_t max = p->config.inflight_max;
    uint32_t mine = handoff ? (max + 1U) / 2U : max - (max > 1U ? 1U : 0U);
    uint32_t used = count_jobs(p, handoff);

    return used < mine && used + count_jobs(p, !handoff) < max;
}

/* Returns an unused job, or NULL if none is available or memory runs out. */
static struct gn_publish_job *publish_job_acquire(struct gn_publish *p, bool handoff)
{
    if (!publish_job_is_free(p, handoff)) {
        return NULL;
    }
    if (!p->jobs) {
        p->jobs = (struct gn_publish_job *)gn_alloc_zeroed(p->env->alloc, p->config.inflight_max, sizeof(*p->jobs));
    }
    for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
        if (p->jobs[i].state == GN_PUBLISH_JOB_FREE) {
            return &p->jobs[i];
        }
    }
    return NULL;
}

/* Starts the PUT operation of a job, and marks the job as running on success. */
static enum gn_err publish_job_start(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_job *job,
                                     const struct gn_store_entry *entry, struct gn_slice record)
{
    struct gn_publish_put put = {
        .kind = entry->kind, .target = entry->target, .record = record, .handoff = job->handoff};
    enum gn_err err;

    GN_CHECK(job->state != GN_PUBLISH_JOB_RUNNING);
    p->next_ticket = p->next_ticket == UINT32_MAX ? 1U : p->next_ticket + 1U;
    put.sweep = job->sweep;
    put.ticket = p->next_ticket;
    err = p->config.calls->start_put(p->config.ctx, box, &put);
    if (err == GN_OK) {
        job->state = GN_PUBLISH_JOB_RUNNING;
        job->ticket = put.ticket;
    }
    return err;
}

void gn_publish_note_under_replicated(struct gn_publish *p, uint8_t kind, const struct gn_id *target, gn_time_us now)
{
    struct gn_publish_key *key = publish_keys_find(p, kind, target);

    p->changed = true;
    if (!key) {
        return;
    }
    key->under_replicated = true;
    if (key->busy) {
        key->needs_retry = true;
    } else {
        publish_keys_set_retry(p, key, now);
    }
}

void gn_publish_await_peer(struct gn_publish *p)
{
    p->awaits_peer = true;
}

void gn_publish_note_copies(struct gn_publish *p, uint8_t kind, const struct gn_id *target, bool enough)
{
    struct gn_publish_key *key = publish_keys_find(p, kind, target);

    /* A scheduled retry stays, because this report may be for an earlier version of the record. */
    if (key) {
        key->under_replicated = !enough;
    }
}

void gn_publish_finished(struct gn_publish *p, uint32_t ticket, enum gn_err err, unsigned stored, gn_time_us now)
{
    struct gn_publish_job *job = NULL;
    struct gn_publish_key *key;

    p->changed = true;
    for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
        if (p->jobs[i].state == GN_PUBLISH_JOB_RUNNING && p->jobs[i].ticket == ticket) {
            job = &p->jobs[i];
        }
    }
    if (!job) {
        return;
    }
    job->state = GN_PUBLISH_JOB_FREE;
    if (stored == 0) {
        p->failed++;
    } else if (job->handoff) {
        p->handed_on++;
    } else {
        p->counters->republished++;
    }
    key = publish_keys_get(p, job->key);
    if (!key) { /* The job replicated another node's record, or its key has been removed. */
        return;
    }
    GN_CHECK_SLOW(key->busy); /* A key stays out of the schedule while a job publishes it. */
    publish_round_settle(p, key, stored);
    if (stored > 0 && !key->needs_retry) {
        key->fails = 0;
        publish_keys_set_next(p, key, now);
        return;
    }
    key->under_replicated = true;
    key->needs_retry = false;
    GN_LOG(p->env->log, key->fails < RETRIES_QUICK ? GN_LOG_DEBUG : GN_LOG_WARN, "kad.publish.failed",
           GN_F_ID("target", &key->name.target), GN_F_ERR("err", err), GN_F_U64("stored", stored),
           GN_F_U64("fails", key->fails + 1U));
    publish_keys_set_retry(p, key, now);
}

/* ---- Store responses ---- */

static void on_kept(struct gn_publish *p, const struct gn_store_answer *answer)
{
    const struct gn_publish_name *found =
        p->owned ? (const struct gn_publish_name *)gn_map_get(&p->owned->keeps, &answer->req) : NULL;
    struct gn_publish_name name;
    struct gn_publish_key *key;

    if (!found) {
        return;
    }
    name = *found;
    (void)gn_map_remove(&p->owned->keeps, &answer->req);
    key = publish_keys_find(p, name.kind, &name.target);
    if (key && key->keep_req == answer->req) {
        key->keep_req = 0;
    }
    if (key) {
        key->durable |= answer->err == GN_OK;
    }
    if (key && !key->durable) {
        publish_keys_remove(p, key);
    }
    if (p->config.calls->kept) {
        p->config.calls->kept(p->config.ctx, name.kind, &name.target, answer->err);
    }
}

static void on_expired(struct gn_publish *p, const struct gn_store_answer *answer, gn_time_us now)
{
    if (answer->err != GN_OK) {
        return;
    }
    p->counters->expired += answer->records_total;
    if (answer->records_total >= GN_PUBLISH_EXPIRE_BATCH) {
        /* The batch was full, so more expired records may remain. */
        p->expire_at = now;
    }
}

enum gn_err gn_publish_store(struct gn_publish *p, struct gn_outbox *box, const struct gn_store_answer *answer,
                             gn_time_us now, gn_wall_s wall)
{
    p->changed = true;
    p->wall = wall;
    switch (GN_PUBLISH_PURPOSE(answer->req)) {
    case GN_PUBLISH_SCAN:
        return publish_sweep_answer(p, box, answer, now);
    case GN_PUBLISH_LOAD:
        return publish_load_answer(p, box, answer, now);
    case GN_PUBLISH_KEEP:
        on_kept(p, answer);
        return GN_OK;
    case GN_PUBLISH_EXPIRE:
        on_expired(p, answer, now);
        return GN_OK;
    default:
        return GN_OK;
    }
}

/* ---- Timers ---- */

static void end_silent_loads(struct gn_publish *p, gn_time_us now)
{
    for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
        struct gn_publish_job *job = &p->jobs[i];
        struct gn_publish_key *key;

        if (job->state != GN_PUBLISH_JOB_LOADING || now < job->deadline) {
            continue;
        }
        job->state = GN_PUBLISH_JOB_FREE;
        key = publish_keys_get(p, job->key);
        if (key) {
            publish_round_settle(p, key, 0);
            publish_keys_set_slow_retry(p, key, now);
        }
    }
}

static enum gn_err expire_records(struct gn_publish *p, struct gn_outbox *box, gn_time_us now)
{
    struct gn_store_request request = {.op = GN_STORE_EXPIRE, .limit = GN_PUBLISH_EXPIRE_BATCH, .wall = p->wall};

    if (now < p->expire_at) {
        return GN_OK;
    }
    p->expire_at = gn_time_add(now, GN_PUBLISH_EXPIRE_US);
    return publish_request(p, box, GN_PUBLISH_EXPIRE, &request);
}

/* Returns true while the publisher is looking up all nodes of one region of the key space. The other keys wait for
 * the result. */
static bool is_sweeping(const struct gn_publish *p)
{
    for (uint32_t i = 0; p->jobs && !p->handing_over && i < p->config.inflight_max; i++) {
        if (p->jobs[i].state != GN_PUBLISH_JOB_FREE && p->jobs[i].sweep && !p->jobs[i].handoff) {
            return true;
        }
    }
    return false;
}

static enum gn_err load_due(struct gn_publish *p, struct gn_outbox *box, gn_time_us now)
{
    if (now < p->full_until) {
        return GN_OK;
    }
    for (struct gn_publish_key *key = publish_keys_first(p); key && key->due <= now; key = publish_keys_first(p)) {
        struct gn_publish_job *job = publish_job_acquire(p, false);
        enum gn_err err;

        if (!job && publish_job_is_free(p, false)) {
            /* Memory ran out. The key is postponed so that the timer does not fire continuously. */
            publish_keys_set_due(p, key, gn_time_add(now, GN_SECONDS(10)));
            continue;
        }
        if (!job || is_sweeping(p)) {
            return GN_OK;
        }
        if (key->ends_at <= p->wall) {
            publish_keys_remove(p, key);
            continue;
        }
        bool sweep = !p->handing_over && publish_keys_gather(p, key, now);
        err = publish_load_begin(p, box, job, key, now);
        job->sweep = sweep;
        if (err != GN_OK) {
            publish_keys_set_due(p, key, gn_time_add(now, GN_SECONDS(1)));
            return err;
        }
    }
    return GN_OK;
}

enum gn_err gn_publish_timer(struct gn_publish *p, struct gn_outbox *box, gn_time_us now, gn_wall_s wall)
{
    enum gn_err err, e;

    p->changed = true;
    p->wall = wall;
    end_silent_loads(p, now);
    err = expire_records(p, box, now);
    e = p->started ? publish_sweep_timer(p, box, now) : GN_OK;
    err = e != GN_OK ? e : err;
    e = load_due(p, box, now);
    return e != GN_OK ? e : err;
}

static gn_time_us find_deadline(const struct gn_publish *p)
{
    const struct gn_publish_key *first = publish_keys_first(p);
    gn_time_us t = p->expire_at;
    uint32_t owned = count_jobs(p, false), handoffs = count_jobs(p, true), max = p->config.inflight_max;

    for (uint32_t i = 0; p->jobs && i < max; i++) {
        if (p->jobs[i].state == GN_PUBLISH_JOB_LOADING) {
            t = gn_time_min(t, p->jobs[i].deadline);
        }
    }
    /* Work that waits for a free job sets no deadline, because it starts when a job finishes. */
    if (first && owned + handoffs < max && owned < max - (max > 1U ? 1U : 0U) && !is_sweeping(p)) {
        t = gn_time_min(t, gn_time_max(first->due, p->full_until));
    }
    if (p->started &&
        (!p->scan || p->scan->owned || p->scan->waiting || (owned + handoffs < max && handoffs < (max + 1U) / 2U))) {
        t = gn_time_min(t, publish_sweep_deadline(p));
    }
    return t;
}

gn_time_us gn_publish_deadline(struct gn_publish *p)
{
    if (p->changed) {
        p->deadline = find_deadline(p);
        p->changed = false;
    }
    return p->deadline;
}

void gn_publish_stats(const struct gn_publish *p, struct gn_publish_stats *out, gn_time_us now)
{
    const struct gn_publish_key *first = publish_keys_first(p), *key;
    uint32_t cursor = 0;

    *out = (struct gn_publish_stats){
        .owned = publish_keys_len(p),
        .late_us = first ? gn_time_sub(now, first->due) : 0,
        .next_due = first ? first->due : GN_TIME_NEVER,
        .inflight = count_jobs(p, false) + count_jobs(p, true),
        .failed = p->failed,
        .handed_on = p->handed_on,
        .scanned = p->scanned,
    };
    while ((key = publish_keys_next(p, &cursor)) != NULL) {
        out->due += !key->busy && key->due <= now ? 1U : 0U;
        out->under_replicated += key->under_replicated;
        out->values_under_replicated += is_value_under_replicated(key);
    }
}
