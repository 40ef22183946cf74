/* node/spaces/sync/verify.c - queues batches of items for the worker threads that verify their signatures. */
#include "node/spaces/sync/verify.h"

#include <string.h>

#include "base/check.h"

#define VERIFY_RUNNING_MAX 4U /* Limit on batches in the thread pool, which file transfers also need. */
#define VERIFY_INLINE_MAX 4U  /* A batch with at most this many items is verified on the event loop's thread. */

void gn_verifier_init(struct gn_verifier *v, const struct gn_spaces_env *env, void (*done)(struct gn_verify_batch *))
{
    *v = (struct gn_verifier){.env = env, .done = done};
    gn_list_init(&v->queue);
}

void gn_verifier_close(struct gn_verifier *v)
{
    for (struct gn_list_node *n; (n = gn_list_pop_front(&v->queue));)
        v->done(GN_CONTAINER_OF(n, struct gn_verify_batch, node));
}

struct gn_verify_batch *gn_verifier_begin(struct gn_verifier *v, const struct gn_replica *replica, size_t item_len,
                                          void *owner)
{
    const size_t cap = item_len > GN_KV_FRAME_MAX ? item_len : GN_KV_FRAME_MAX;
    struct gn_verify_batch *p = gn_alloc_resize(v->env->alloc, NULL, sizeof *p + cap);
    if (!p)
        return NULL;
    memset(p, 0, offsetof(struct gn_verify_batch, items)); /* Most batches use only a small part of the arrays. */
    p->bytes_cap = cap;
    p->verifier = v;
    p->owner = owner;
    p->space = gn_replica_ticket(replica)->space;
    p->crypto = gn_replica_crypto(replica);
    return p;
}

struct gn_verify_batch *gn_verifier_reopen(struct gn_verifier *v, const void *owner)
{
    struct gn_list_node *n = gn_list_last(&v->queue);
    while (n && GN_CONTAINER_OF(n, struct gn_verify_batch, node)->owner != owner)
        n = gn_list_prev(&v->queue, n);
    if (!n)
        return NULL;
    gn_list_remove(n);
    return GN_CONTAINER_OF(n, struct gn_verify_batch, node);
}

bool gn_verifier_add(struct gn_verify_batch *batch, struct gn_slice item)
{
    const size_t entries = gn_kv_item_count(item);
    if (entries > GN_VERIFY_BATCH_MAX - batch->hashes_len || item.len > batch->bytes_cap - batch->bytes_len)
        return false;
    memcpy(batch->bytes + batch->bytes_len, item.data, item.len);
    batch->items[batch->len].bytes = gn_slice_of(batch->bytes + batch->bytes_len, item.len);
    batch->items[batch->len].hashes = batch->hashes + batch->hashes_len;
    batch->items[batch->len++].is_valid = false;
    batch->hashes_len += entries;
    batch->bytes_len += item.len;
    return true;
}

/* Hashes and verifies the items of a batch. This may run on a worker thread, so it uses only `p` and immutable data. */
static void verify_signatures(struct gn_verify_batch *p)
{
    for (size_t i = 0; i < p->len; i++) {
        struct gn_kv_item item;
        struct gn_id leaves[GN_KV_GROUP_MAX];
        if (gn_kv_item_decode(&item, p->items[i].bytes))
            continue;
        gn_kv_item_hash(&item, leaves, p->crypto);
        for (unsigned k = 0, n = 0; k < item.proof.size; k++)
            if (item.entries[k].len > 0)
                p->items[i].hashes[n++] = leaves[k];
        p->items[i].is_valid = gn_kv_item_verify(&item, leaves, &p->space, p->crypto);
    }
}

static void on_verify_work(struct gn_job *job)
{
    verify_signatures(GN_CONTAINER_OF(job, struct gn_verify_batch, job));
}

static void start_verify_workers(struct gn_verifier *v);

static void on_verify_done(struct gn_job *job)
{
    struct gn_verify_batch *p = GN_CONTAINER_OF(job, struct gn_verify_batch, job);
    struct gn_verifier *v = p->verifier;
    GN_CHECK(v->running > 0);
    v->running--;
    start_verify_workers(v);
    v->done(p);
}

static void start_verify_workers(struct gn_verifier *v)
{
    for (struct gn_list_node *n; v->running < VERIFY_RUNNING_MAX && (n = gn_list_pop_front(&v->queue));) {
        struct gn_verify_batch *p = GN_CONTAINER_OF(n, struct gn_verify_batch, node);
        v->running++;
        gn_job_start(&p->job, v->env->group, GN_JOB_NORMAL, on_verify_work, on_verify_done);
    }
}

void gn_verifier_submit(struct gn_verify_batch *batch, bool may_finish)
{
    struct gn_verifier *v = batch->verifier;
    if (may_finish && batch->len <= VERIFY_INLINE_MAX && batch->bytes_len <= GN_KV_FRAME_MAX) {
        verify_signatures(batch);
        v->done(batch);
        return;
    }
    gn_list_push_back(&v->queue, &batch->node);
    start_verify_workers(v);
}
