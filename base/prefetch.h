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
    const uintptr_t end = (uintptr_t)at + len;
    for (uintptr_t line = (uintptr_t)at & ~(uintptr_t)(GN_CACHE_LINE - 1U); at && line < end; line += GN_CACHE_LINE)
        __builtin_prefetch((const void *)line);
    __asm__ volatile(""); /* GCC drops the calls of a function that does nothing but prefetch */
}

#endif
