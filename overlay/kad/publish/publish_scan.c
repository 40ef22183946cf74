/* overlay/kad/publish/publish_scan.c - scans the store: once for owned records, and then hourly to hand off held
 * records. */
#include "overlay/kad/publish/publish_state.h"
#include "overlay/msg/record.h"

/* Records per store request in the scan that replicates other nodes' records. The batch is small because the store
 * returns complete records. */
#define GN_PUBLISH_SWEEP_BATCH 16U
/* Maximum number of provider records per key that this node replicates for other nodes. */
#define GN_PUBLISH_PROVIDERS_PER_KEY 16U
#define START_SPREAD_US GN_MINUTES(5)
#define RETRY_US GN_SECONDS(10)
/* A record that is stored for another node is replicated if no node has written it here for this many seconds. */
#define HELD_S 3600U
/* A hand-over divides the values among this many passes. The order of the passes depends on the node's id, so that
 * holders that run out of time have sent different values. */
#define HAND_OVER_PASSES 8U
#define LIFE_LEFT_S 60U /* A record that expires within this many seconds is not replicated to other nodes. */

static bool can_continue_scan(const struct gn_publish *p)
{
    return p->scan->owned || gn_publish_job_is_free(p, true);
}

enum gn_err gn_publish_scan_begin(struct gn_publish *p, gn_time_us now)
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
    err = gn_publish_request(p, box, GN_PUBLISH_SCAN, &request);
    if (err != GN_OK) {
        p->scan->at = gn_time_add(now, RETRY_US);
        return err;
    }
    p->scan->waiting = true;
    p->scan->req = request.req;
    p->scan->at = gn_time_add(now, GN_PUBLISH_STORE_WAIT_US);
    return GN_OK;
}

enum gn_err gn_publish_scan_timer(struct gn_publish *p, struct gn_outbox *box, gn_time_us now)
{
    struct gn_publish_scan *scan = p->scan;

    if (scan && scan->waiting && now >= scan->at) { /* The store did not respond in time. */
        scan->waiting = false;
    }
    if (!scan && now >= p->sweep_at) {
        if (gn_publish_scan_begin(p, now) != GN_OK) {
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

gn_time_us gn_publish_scan_deadline(const struct gn_publish *p)
{
    return p->scan ? p->scan->at : p->sweep_at;
}

/* ---- Handling scanned records ---- */

static void learn_owned(struct gn_publish *p, const struct gn_store_entry *e, gn_time_us now)
{
    gn_time_us wait = gn_rng_below(p->env->rng, START_SPREAD_US);
    struct gn_publish_key *key;
    bool is_new;

    if (!e->owned || e->expires_at <= p->wall || gn_publish_keys_add(p, &key, &is_new, e->kind, &e->target) != GN_OK ||
        !is_new) {
        return;
    }
    key->durable = true;
    gn_publish_keys_set_life(key, e->stored_at, e->expires_at);
    gn_publish_keys_set_due(p, key, gn_publish_round_add(p, key) ? now : gn_time_add(now, wait));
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
           (gn_publish_is_update(e) && e->stored_at >= p->updates_since && e->stored_at < p->updates_until);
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
    job = gn_publish_job_acquire(p, true);
    if (!job) {
        return gn_publish_job_is_free(p, true) ? GN_E_NO_MEMORY : GN_E_AGAIN;
    }
    *job = (struct gn_publish_job){.state = GN_PUBLISH_JOB_FREE, .handoff = true, .sweep = is_next_to_last(p, e)};
    err = gn_publish_job_start(p, box, job, e, e->record);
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

enum gn_err gn_publish_scan_replied(struct gn_publish *p, struct gn_outbox *box, const struct gn_store_answer *answer,
                                    gn_time_us now)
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
                scan->at = err == GN_E_AGAIN ? now : gn_time_add(now, GN_PUBLISH_OPS_FULL_US);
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
