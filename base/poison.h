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
#include <sanitizer/asan_interface.h>
#else
#define GN_POISONS 0
#define ASAN_POISON_MEMORY_REGION(bytes, len) ((void)(bytes), (void)(len))
#define ASAN_UNPOISON_MEMORY_REGION(bytes, len) ((void)(bytes), (void)(len))
#endif

static inline void gn_poison(const void *bytes, size_t len)
{
    ASAN_POISON_MEMORY_REGION(bytes, len);
}

static inline void gn_unpoison(const void *bytes, size_t len)
{
    ASAN_UNPOISON_MEMORY_REGION(bytes, len);
}

#endif
