/* overlay/spaces/tasks.h - a bounded FIFO queue of the ranges that a sync session still has to process.
 *
 * A zeroed struct is an empty queue. gn_kv_tasks_fini frees the queue's memory.
 */
#ifndef GN_OVERLAY_SPACES_TASKS_H
#define GN_OVERLAY_SPACES_TASKS_H

#include <stdint.h>

#include "base/alloc.h"
#include "overlay/sync/ranges.h"

struct gn_kv_tasks {
    struct gn_ranges_task *ring;
    uint32_t first, len, cap;
};

/* Appends a copy of `task`. Returns false if the queue already has `limit` tasks or if memory is exhausted. */
bool gn_kv_tasks_push(struct gn_kv_tasks *q, const struct gn_alloc *alloc, const struct gn_ranges_task *task,
                      uint32_t limit);
/* Returns the oldest task, or NULL if the queue is empty. The pointer is valid until the next push. */
const struct gn_ranges_task *gn_kv_tasks_first(const struct gn_kv_tasks *q);
void gn_kv_tasks_pop(struct gn_kv_tasks *q);
void gn_kv_tasks_fini(struct gn_kv_tasks *q, const struct gn_alloc *alloc);

#endif
