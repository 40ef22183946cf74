/* overlay/kad/publish/publish.c - starts rounds, expires old records, and dispatches the publisher's timers and store
 * responses. */
#include "overlay/kad/publish/publish.h"

#include "overlay/kad/publish/publish_state.h"
#include "overlay/msg/record.h"

#define GN_PUBLISH_EXPIRE_BATCH 512U
#define GN_PUBLISH_PURPOSE(req) (((req) >> 24) & 0x0fU)
#define INFLIGHT_LIMIT 64U
#define GROWN_SPREAD_US GN_MINUTES(1)
#define UPDATES_DELAY_US GN_SECONDS(5) /* The owner gets this head start over the holders. */
#define UPDATES_SPREAD_US GN_SECONDS(10)

/* ---- Rounds, which republish all owned records and report the result ---- */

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
    while ((key = gn_publish_keys_next(p, &cursor)) != NULL) {
        key->in_round = false;
        if (!all && !is_value_under_replicated(key)) {
            continue;
        }
        (void)gn_publish_round_add(p, key);
        if (!key->busy) {
            /* Only idle keys are scheduled. For a key that is being published right now, that publication counts for
             * the pass. */
            gn_publish_keys_set_due(p, key, now);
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
    p->includes_held = held && gn_publish_scan_begin(p, now) == GN_OK;
}

bool gn_publish_round_ends(struct gn_publish *p)
{
    if (!p->in_round || p->round.left > 0 || !p->scanned ||
        (p->includes_held && (p->scan || gn_publish_job_count(p, true) > 0))) {
        return false;
    }
    p->in_round = false;
    return true;
}

const struct gn_publish_round *gn_publish_round(const struct gn_publish *p)
{
    return &p->round;
}

void gn_publish_grown(struct gn_publish *p, bool held, gn_time_us now)
{
    struct gn_publish_key *key;
    uint32_t cursor = 0;

    p->changed = true;
    while ((key = gn_publish_keys_next(p, &cursor)) != NULL) {
        gn_time_us due = gn_time_add(now, gn_rng_below(p->env->rng, GROWN_SPREAD_US));

        if (!key->busy && due < key->due) {
            gn_publish_keys_set_due(p, key, due);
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

    gn_publish_renew_under_replicated(p, now);
    while ((key = gn_publish_keys_next(p, &cursor)) != NULL) {
        if (key->updated_at == 0 || key->updated_at < since) {
            continue;
        }
        if (key->busy) {
            key->needs_retry = true; /* The running job may have looked up only one side of the partition. */
        } else {
            gn_publish_keys_set_due(p, key, gn_time_min(key->due, now));
        }
    }
    p->updates_since = since;
    p->updates_until = wall;
    p->sweep_at = gn_time_min(p->sweep_at, gn_time_add(now, wait));
}

/* ---- Life cycle ---- */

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
    gn_publish_keys_fini(p);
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
    enum gn_err err = gn_publish_scan_begin(p, now);
    return err == GN_OK ? gn_publish_scan_timer(p, box, now) : err;
}

/* ---- Store responses and timers ---- */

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
        return gn_publish_scan_replied(p, box, answer, now);
    case GN_PUBLISH_LOAD:
        return gn_publish_renew_loaded(p, box, answer, now);
    case GN_PUBLISH_KEEP:
        gn_publish_on_kept(p, answer);
        return GN_OK;
    case GN_PUBLISH_EXPIRE:
        on_expired(p, answer, now);
        return GN_OK;
    default:
        return GN_OK;
    }
}

static enum gn_err expire_records(struct gn_publish *p, struct gn_outbox *box, gn_time_us now)
{
    struct gn_store_request request = {.op = GN_STORE_EXPIRE, .limit = GN_PUBLISH_EXPIRE_BATCH, .wall = p->wall};

    if (now < p->expire_at) {
        return GN_OK;
    }
    p->expire_at = gn_time_add(now, GN_PUBLISH_EXPIRE_US);
    return gn_publish_request(p, box, GN_PUBLISH_EXPIRE, &request);
}

enum gn_err gn_publish_timer(struct gn_publish *p, struct gn_outbox *box, gn_time_us now, gn_wall_s wall)
{
    enum gn_err err, e;

    p->changed = true;
    p->wall = wall;
    gn_publish_renew_timeouts(p, now);
    err = expire_records(p, box, now);
    e = p->started ? gn_publish_scan_timer(p, box, now) : GN_OK;
    err = e != GN_OK ? e : err;
    e = gn_publish_renew_due(p, box, now);
    return e != GN_OK ? e : err;
}

static gn_time_us find_deadline(const struct gn_publish *p)
{
    const struct gn_publish_key *first = gn_publish_keys_first(p);
    gn_time_us t = p->expire_at;

    for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
        if (p->jobs[i].state == GN_PUBLISH_JOB_LOADING) {
            t = gn_time_min(t, p->jobs[i].deadline);
        }
    }
    /* Work that waits for a free job sets no deadline, because it starts when a job finishes. */
    if (first && gn_publish_job_is_free(p, false) && !gn_publish_renew_is_sweeping(p)) {
        t = gn_time_min(t, gn_time_max(first->due, p->full_until));
    }
    if (p->started && (!p->scan || p->scan->owned || p->scan->waiting || gn_publish_job_is_free(p, true))) {
        t = gn_time_min(t, gn_publish_scan_deadline(p));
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
    const struct gn_publish_key *first = gn_publish_keys_first(p), *key;
    uint32_t cursor = 0;

    *out = (struct gn_publish_stats){
        .owned = gn_publish_keys_len(p),
        .late_us = first ? gn_time_sub(now, first->due) : 0,
        .next_due = first ? first->due : GN_TIME_NEVER,
        .inflight = gn_publish_job_count(p, false) + gn_publish_job_count(p, true),
        .failed = p->failed,
        .handed_on = p->handed_on,
        .scanned = p->scanned,
    };
    while ((key = gn_publish_keys_next(p, &cursor)) != NULL) {
        out->due += !key->busy && key->due <= now ? 1U : 0U;
        out->under_replicated += key->under_replicated;
        out->values_under_replicated += is_value_under_replicated(key);
    }
}
