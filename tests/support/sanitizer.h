/* tests/support/sanitizer.h - defines GN_THREAD_SANITIZER in a build with the thread sanitizer. */
#ifndef GN_TESTS_SUPPORT_SANITIZER_H
#define GN_TESTS_SUPPORT_SANITIZER_H

#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define GN_THREAD_SANITIZER
#include <sanitizer/linux_syscall_hooks.h>
#endif
#endif

#endif
