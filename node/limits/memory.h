/* node/limits/memory.h - a thread-safe allocator that limits the total size of its allocations.
 *
 * Large allocations are buffers, whose users can wait. They are refused once three quarters of the limit are in use,
 * so that memory remains for small objects such as connections, tables and requests. All allocations must be freed
 * before gn_memory_free.
 */
#ifndef GN_NODE_LIMITS_MEMORY_H
#define GN_NODE_LIMITS_MEMORY_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

#define GN_MEMORY_LARGE ((size_t)64 * 1024U)

struct gn_memory;

GN_MUST_CHECK enum gn_err gn_memory_new(struct gn_memory **out, uint64_t limit);
void gn_memory_free(struct gn_memory *m); /* `m` may be NULL. */
const struct gn_alloc *gn_memory_alloc(const struct gn_memory *m);
/* Changes the limit for future allocations. 0 means unlimited. */
void gn_memory_set(struct gn_memory *m, uint64_t limit);
uint64_t gn_memory_limit(const struct gn_memory *m);
/* Returns the limit of an allocator from gn_memory_alloc, or 0 for any other allocator. */
uint64_t gn_memory_limit_of(const struct gn_alloc *alloc);
/* Counts the buffers of the API's clients, which use a different allocator. Only one thread may call this function. */
void gn_memory_set_external(struct gn_memory *m, uint64_t bytes);
uint64_t gn_memory_used(const struct gn_memory *m);
/* Returns the number of allocations that the limit has refused. */
uint64_t gn_memory_refused(const struct gn_memory *m);

#endif
