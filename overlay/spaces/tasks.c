/* overlay/spaces/tasks.c - the task queue, implemented as a ring buffer that grows on demand. */
#include "overlay/spaces/tasks.h"

#include <string.h>

#include "base/check.h"

static bool grow_task_ring(struct gn_kv_tasks *q, const struct gn_alloc *alloc)
{
    const uint32_t cap = q->cap ? q->cap * 2U : 64U;
    struct gn_ranges_task *ring = gn_alloc_zeroed(alloc, cap, sizeof *ring);
    if (!ring)
        return false;
    /* The ring is full, so copy the tasks from `first` to the end of the array, and then the tasks that wrapped
     * around. */
    const uint32_t tail = q->cap - q->first;
    GN_CHECK(q->len == q->cap);
    if (q->len > 0) {
        memcpy(ring, q->ring + q->first, tail * sizeof *ring);
        memcpy(ring + tail, q->ring, q->first * sizeof *ring);
    }
    gn_alloc_free(alloc, q->ring);
    q->ring = ring;
    q->cap = cap;
    q->first = 0;
    return true;
}

bool gn_kv_tasks_push(struct gn_kv_tasks *q, const struct gn_alloc *alloc, const struct gn_ranges_task *task,
                      uint32_t limit)
{
    if (q->len >= limit || (q->len == q->cap && !grow_task_ring(q, alloc)))
        return false;
    GN_CHECK(q->len < q->cap && q->first < q->cap);
    q->ring[(q->first + q->len++) % q->cap] = *task;
    return true;
}

const struct gn_ranges_task *gn_kv_tasks_first(const struct gn_kv_tasks *q)
{
    return q->len ? &q->ring[q->first] : NULL;
}

void gn_kv_tasks_pop(struct gn_kv_tasks *q)
{
    GN_CHECK(q->len > 0);
    q->first = (q->first + 1U) % q->cap;
    q->len--;
}

void gn_kv_tasks_fini(struct gn_kv_tasks *q, const struct gn_alloc *alloc)
{
    gn_alloc_free(alloc, q->ring);
    memset(q, 0, sizeof *q);
}
