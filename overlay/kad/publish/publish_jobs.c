/* overlay/kad/publish/publish_jobs.c - the slots for running publications, and the requests to the local store. */
#include "base/check.h"
#include "overlay/kad/publish/publish_state.h"
#include "overlay/kad/server/server.h"

enum gn_err gn_publish_request(struct gn_publish *p, struct gn_outbox *box, enum gn_publish_purpose purpose,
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

uint32_t gn_publish_job_count(const struct gn_publish *p, bool handoff)
{
    uint32_t n = 0;

    for (uint32_t i = 0; p->jobs && i < p->config.inflight_max; i++) {
        n += p->jobs[i].state != GN_PUBLISH_JOB_FREE && p->jobs[i].handoff == handoff ? 1U : 0U;
    }
    return n;
}

bool gn_publish_job_is_free(const struct gn_publish *p, bool handoff)
{
    uint32_t max = p->config.inflight_max;
    uint32_t mine = handoff ? (max + 1U) / 2U : max - (max > 1U ? 1U : 0U);
    uint32_t used = gn_publish_job_count(p, handoff);

    return used < mine && used + gn_publish_job_count(p, !handoff) < max;
}

struct gn_publish_job *gn_publish_job_acquire(struct gn_publish *p, bool handoff)
{
    if (!gn_publish_job_is_free(p, handoff)) {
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

enum gn_err gn_publish_job_start(struct gn_publish *p, struct gn_outbox *box, struct gn_publish_job *job,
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
