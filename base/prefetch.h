/* base/prefetch.h - asks the processor for memory that will be needed soon.
 *
 * Life: nothing. Threads: any. Purity: pure.
 */
#ifndef GN_BASE_PREFETCH_H
#define GN_BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

#define GN_CACHE_LINE ((size_t)64)

/* Reads nothing and does not wait: `at` may be NULL or freed, and len may reach beyond it. */
static inline void gn_prefetch(const void *at, size_t len)
{
    for (size_t i = 0; at && i < len; i += GN_CACHE_LINE)
        __builtin_prefetch((const void *)((uintptr_t)at + i));
}

#endif
