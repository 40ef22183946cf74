/* transport/http/pool.h - a caching allocator for the small objects that a server allocates for each request.
 *
 * Freed blocks are kept in per-size free lists, which is cheaper than calling the C library. At most
 * GN_HTTP_POOL_HELD bytes are in those lists. With AddressSanitizer nothing is cached, and no size is rounded up, so
 * that every use after free and every overflow is detected.
 *
 * A pool belongs to one thread. Free all blocks before calling gn_http_pool_fini.
 */
#ifndef GN_TRANSPORT_HTTP_POOL_H
#define GN_TRANSPORT_HTTP_POOL_H

#include <stddef.h>

#include "base/alloc.h"
#include "base/poison.h"

#define GN_HTTP_POOL_STEP 16U
#define GN_HTTP_POOL_SIZE_MAX 4096U /* Blocks larger than this have no free lists. */
/* The pool also keeps this many buffers of 32 to 256 KiB. The C library would return them to the kernel, and each large
 * response would then cause page faults. */
#define GN_HTTP_POOL_SPARES 8U

#define GN_HTTP_POOL_HELD (GN_POISONS ? (size_t)0 : (size_t)256 << 10)

struct gn_http_pool_block;

struct gn_http_pool {
    struct gn_alloc alloc; /* The allocator interface that users of the pool call. */
    const struct gn_alloc *from;
    size_t held; /* Total bytes in the free lists. */
    struct gn_http_pool_block *waiting[GN_HTTP_POOL_SIZE_MAX / GN_HTTP_POOL_STEP + 1];
    struct gn_http_pool_block *spares; /* The large buffers, starting with the one that was freed last. */
    unsigned spares_len;
};

/* Initializes a pool on top of the allocator `from`, which must outlive the pool. */
void gn_http_pool_init(struct gn_http_pool *p, const struct gn_alloc *from);
void gn_http_pool_fini(struct gn_http_pool *p);

#endif
