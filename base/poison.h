/* base/poison.h - marks the unused parts of pools and staging buffers, so that the address sanitizer reports an access.
 *
 * Both functions do nothing in a build without that sanitizer. Poisoned memory may be freed.
 */
#ifndef GN_BASE_POISON_H
#define GN_BASE_POISON_H

#include <stddef.h>

#ifdef __has_feature
#if __has_feature(address_sanitizer)
#define GN_POISONS 1
#endif
#endif
#if !defined GN_POISONS && defined __SANITIZE_ADDRESS__
#define GN_POISONS 1
#endif

#ifdef GN_POISONS
/* The sanitizer's runtime defines these functions. Portable code must not include its header. */
void __asan_poison_memory_region(const volatile void *addr, size_t size);
void __asan_unpoison_memory_region(const volatile void *addr, size_t size);
#else
#define GN_POISONS 0
#endif

static inline void gn_poison(const void *bytes, size_t len)
{
    (void)bytes, (void)len;
#if GN_POISONS
    __asan_poison_memory_region(bytes, len);
#endif
}

static inline void gn_unpoison(const void *bytes, size_t len)
{
    (void)bytes, (void)len;
#if GN_POISONS
    __asan_unpoison_memory_region(bytes, len);
#endif
}

#endif
