/* base/prefetch.h - prefetches memory into the CPU cache. */
#ifndef GN_BASE_PREFETCH_H
#define GN_BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

#define GN_CACHE_LINE ((size_t)64)

/* Prefetches `len` bytes at `at` without accessing them. The pointer may be NULL or dangling, and `len` may exceed
 * the size of the object. */
static inline void gn_prefetch(const void *at, size_t len)
{
    const uintptr_t end = (uintptr_t)at + len;
    for (uintptr_t line = (uintptr_t)at & ~(uintptr_t)(GN_CACHE_LINE - 1U); at && line < end; line += GN_CACHE_LINE)
        __builtin_prefetch((const void *)line);
    __asm__ volatile(""); /* Without this, GCC removes calls to a function that only prefetches. */
}

#endif
