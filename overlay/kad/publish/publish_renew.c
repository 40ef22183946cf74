/* overlay/kad/publish/publish_renew.c - publishes the owned records that are due, and schedules them again by the
 * result. */
#include "base/check.h"
#include "base/heap.h"
#include "base/slab.h"
#include "overlay/kad/publish/publish_state.h"
#include "overlay/msg/record.h"

#define LAN_REPEAT_US GN_SECONDS(2)
#define LAN_DOUBLINGS_MAX 16U /* The delay then exceeds every republishing interval. */
#define ADDRS_UNKNOWN_US GN_MINUTES(10)
#define OPS_FULL_HAND_OVER_US GN_MS(20)

/* ---- Records that only the LAN has stored ---- */

/* A node that finds its neighbours before its bootstrap node, or whose uplink is down, writes only to its LAN. Nodes
 * elsewhere cannot read those copies. */

bool gn_publish_is_on_lan(const struct gn_publish *p, const struct gn_addr *addr)
{
    return gn_addr_is_on_lan(addr, p->addrs, p->addrs_len);
}

void gn_publish_note_spread(struct gn_publish *p, uint8_t kind, const struct gn_id *target, bool left_lan)
{
    struct gn_publish_key *key = gn_publish_keys_find(p, kind, target);

    if (key) {
        key->only_on_lan = !left_lan;
        key->lan_repeats = left_lan ? 0 : key->lan_repeats;
        p->has_lan_keys = p->has_lan_keys || !left_lan;
    }
}

void gn_publish_renew_under_replicated(struct gn_publish *p, gn_time_us now)
{
    struct gn_publish_key *key;
    uint32_t cursor = 0;

    p->changed = true;
    p->awaits_peer = false;
    while ((key = gn_publish_keys_next(p, &cursor)) != NULL) {
        if (!key->under_replicated) {
            continue;
        }
        key->fails = 0;
        if (!key->busy) {
            gn_publish_keys_set_due(p, key, gn_time_min(key->due, gn_time_add(now, GN_PUBLISH_RETRY_QUICK_US)));
        }
    }
}

void gn_publish_server_replied(struct gn_publish *p, const struct gn_addr *addr, gn_time_us now)
{
    struct gn_publish_key *key;
    uint32_t cursor = 0;

    if (p->awaits_peer) {
        gn_publish_renew_under_replicated(p, now);
    }
    if (!p->has_lan_keys || now < p->lan_check_at || gn_publish_is_on_lan(p, addr)) {
        return;
    }
    p->changed = true;
    p->has_lan_keys = false;
    p->lan_check_at = gn_time_add(now, LAN_REPEAT_US);
    while ((key = gn_publish_keys_next(p, &cursor)) != NULL) {
        if (!key->only_on_lan || key->busy) { /* The result of a running publication is reported when it ends. */
            continue;
        }
        gn_publish_keys_set_due(p, key, gn_time_min(key->due, gn_time_add(now, LAN_REPEAT_US << key->lan_repeats)));
        key->only_on_lan = false;
        key->lan_repeats = (uint8_t)(key->lan_repeats + (key->lan_repeats < LAN_DOUBLINGS_MAX));
    }
}

/* ---- Loading an owned record from the store ---- */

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
    err = gn_publish_request(p, box, GN_PUBLISH_LOAD, &request);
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
        err = gn_publish_job_start(p, box, job, entry, gn_slice_of(copy, len));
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
    enum gn_err err = gn_publish_sign_provider(p, bytes, &len, sizeof(bytes), &entry->target, entry->expires_at);

    if (err != GN_OK) {
        return err;
    }
    err = gn_publish_job_start(p, box, job, entry, gn_slice_of(bytes, len));
    if (err == GN_OK) {
        request.entry.record = gn_slice_of(bytes, len);
        /* If this write fails, the previous record is served until the next publication. */
        (void)!gn_publish_request(p, box, GN_PUBLISH_FORGET, &request);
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
        return gn_publish_job_start(p, box, job, entry, entry->record);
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
        /* Pause the publication of all keys. If only this key were delayed, gn_publish_keys_gather would make it due
         * again. */
        p->full_until = gn_time_add(now, p->handing_over ? OPS_FULL_HAND_OVER_US : GN_PUBLISH_OPS_FULL_US);
        gn_publish_keys_set_due(p, key, p->full_until);
        return;
    }
    p->failed++;
    gn_publish_round_settle(p, key, 0);
    gn_publish_keys_set_slow_retry(p, key, now);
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

enum gn_err gn_publish_renew_loaded(struct gn_publish *p, struct gn_outbox *box, const struct gn_store_answer *answer,
                                    gn_time_us now)
{
    struct gn_publish_job *job = find_job(p, answer->req);
    struct gn_publish_key *key;
    const struct gn_store_entry *entry = answer->entries;

    if (!job) {
        return GN_OK; /* The response arrived after its timeout. */
    }
    key = gn_publish_keys_get(p, job->key);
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
        gn_publish_keys_remove(p, key); /* The record was deleted or has expired. */
        return GN_OK;
    }
    gn_publish_keys_set_life(key, entry->stored_at, entry->expires_at);
    if (entry->kind == GN_RECORD_PROVIDER && p->addrs_len == 0) {
        job->state = GN_PUBLISH_JOB_FREE;
        gn_publish_round_settle(p, key, 0);
        gn_publish_keys_set_due(p, key, gn_time_add(now, ADDRS_UNKNOWN_US));
        return GN_OK;
    }
    after_start(p, job, key, start_publication(p, box, job, entry), now);
    return GN_OK;
}

/* ---- Results of publications ---- */

void gn_publish_note_under_replicated(struct gn_publish *p, uint8_t kind, const struct gn_id *target, gn_time_us now)
{
    struct gn_publish_key *key = gn_publish_keys_find(p, kind, target);

    p->changed = true;
    if (!key) {
        return;
    }
    key->under_replicated = true;
    if (key->busy) {
        key->needs_retry = true;
    } else {
        gn_publish_keys_set_retry(p, key, now);
    }
}

void gn_publish_await_peer(struct gn_publish *p)
{
    p->awaits_peer = true;
}

void gn_publish_note_copies(struct gn_publish *p, uint8_t kind, const struct gn_id *target, bool enough)
{
    struct gn_publish_key *key = gn_publish_keys_find(p, kind, target);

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
    key = gn_publish_keys_get(p, job->key);
    if (!key) { /* The job replicated another node's record, or its key has been removed. */
        return;
    }
    GN_CHECK_SLOW(key->busy); /* A key stays out of the schedule while a job publishes it. */
    gn_publish_round_settle(p, key, stored);
    if (stored > 0 && !key->needs_retry) {
        key->fails = 0;
        gn_publish_keys_set_next(p, key, now);
        return;
    }
    key->under_replicated = true;
    key->needs_retry = false;
    GN_LOG(p->env->log, key->fails < GN_PUBLISH_RETRIES_QUICK ? GN_LOG_DEBUG : GN_LOG_WARN, "kad.publish.failed",
           GN_F_ID("target", &key->name.target), GN_F_ERR("err", err), GN_F_U64("stored", stored),
           GN_F_U64("fails", key->fails + 1U));
    gn_publish_keys_set_retry(p, key, now);
}

/* ---- Due records ---- */

void gn_publish_renew_timeouts(struct gn_publish *p, gn_time_us now)
{
    for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
        struct gn_publish_job *job = &p->jobs[i];
        struct gn_publish_key *key;

        if (job->state != GN_PUBLISH_JOB_LOADING || now < job->deadline) {
            continue;
        }
        job->state = GN_PUBLISH_JOB_FREE;
        key = gn_publish_keys_get(p, job->key);
        if (key) {
            gn_publish_round_settle(p, key, 0);
            gn_publish_keys_set_slow_retry(p, key, now);
        }
    }
}

bool gn_publish_renew_is_sweeping(const struct gn_publish *p)
{
    for (uint32_t i = 0; p->jobs && !p->handing_over && i < p->config.inflight_max; i++) {
        if (p->jobs[i].state != GN_PUBLISH_JOB_FREE && p->jobs[i].sweep && !p->jobs[i].handoff) {
            return true;
        }
    }
    return false;
}

enum gn_err gn_publish_renew_due(struct gn_publish *p, struct gn_outbox *box, gn_time_us now)
{
    if (now < p->full_until) {
        return GN_OK;
    }
    for (struct gn_publish_key *key = gn_publish_keys_first(p); key && key->due <= now;
         key = gn_publish_keys_first(p)) {
        struct gn_publish_job *job = gn_publish_job_acquire(p, false);
        enum gn_err err;

        if (!job && gn_publish_job_is_free(p, false)) {
            /* Memory ran out. The key is postponed so that the timer does not fire continuously. */
            gn_publish_keys_set_due(p, key, gn_time_add(now, GN_SECONDS(10)));
            continue;
        }
        if (!job || gn_publish_renew_is_sweeping(p)) {
            return GN_OK;
        }
        if (key->ends_at <= p->wall) {
            gn_publish_keys_remove(p, key);
            continue;
        }
        bool sweep = !p->handing_over && gn_publish_keys_gather(p, key, now);
        err = publish_load_begin(p, box, job, key, now);
        job->sweep = sweep;
        if (err != GN_OK) {
            gn_publish_keys_set_due(p, key, gn_time_add(now, GN_SECONDS(1)));
            return err;
        }
    }
    return GN_OK;
}
