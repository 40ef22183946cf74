/* overlay/spaces/tasks.h - a bounded queue of ranges that a session has yet to do something about.
 *
 * Life: zeroed to begin with; gn_kv_tasks_fini. Threads: one owner. Purity: pure.
 */
#ifndef GN_OVERLAY_SPACES_TASKS_H
#define GN_OVERLAY_SPACES_TASKS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/alloc.h"
#include "overlay/sync/ranges.h"

struct gn_kv_tasks {
    struct gn_ranges_task *ring;
    uint32_t first, len, cap;
};

/* False: the queue has `limit` tasks, or no memory; nothing was taken. */
bool gn_kv_tasks_push(struct gn_kv_tasks *q, const struct gn_alloc *alloc, const struct gn_ranges_task *task,
                      uint32_t limit);
/* The first task; NULL when there is none. Valid until the next push. */
const struct gn_ranges_task *gn_kv_tasks_first(const struct gn_kv_tasks *q);
void gn_kv_tasks_pop(struct gn_kv_tasks *q);
void gn_kv_tasks_fini(struct gn_kv_tasks *q, const struct gn_alloc *alloc);

#endif
