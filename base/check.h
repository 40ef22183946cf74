/* base/check.h - assertions that stay enabled in release builds, and small utility macros.
 *
 * GN_CHECK(e) aborts the program if `e` is false. Use it only for the program's own invariants, never for data from
 * a peer, a disk or a user. GN_CHECK_SLOW(e) is for expensive checks, and evaluates `e` only if GN_SLOW_CHECKS is
 * defined.
 */
#ifndef GN_BASE_CHECK_H
#define GN_BASE_CHECK_H

#include <stddef.h>

/* Prints the location and the expression of a failed check to stderr, and aborts the program. */
[[noreturn]] void gn_check_failed(const char *file, int line, const char *expression);

#define GN_CHECK(e) ((e) ? (void)0 : gn_check_failed(__FILE__, __LINE__, #e))
#ifdef GN_SLOW_CHECKS
#define GN_CHECK_SLOW(e) GN_CHECK(e)
#else
#define GN_CHECK_SLOW(e) ((void)sizeof(e))
#endif

/* The number of elements in the array `a`. */
#define GN_ARRAY_LEN(a) (sizeof(a) / sizeof((a)[0]))
/* Evaluates to `ptr`, and fails to compile unless `ptr` can point to the field `member` of a `type`. The second branch
 * is never evaluated, but the compiler requires both branches to have compatible types. */
#define GN_POINTER_TO_FIELD(ptr, type, member) (1 ? (ptr) : &((type *)0)->member)
/* Converts `ptr`, which points to the field `member` of a `type`, to a pointer to the enclosing object. */
#define GN_CONTAINER_OF(ptr, type, member) \
    ((type *)(void *)((char *)GN_POINTER_TO_FIELD(ptr, type, member) - offsetof(type, member)))
#define GN_CONTAINER_OF_CONST(ptr, type, member) \
    ((const type *)(const void *)((const char *)GN_POINTER_TO_FIELD(ptr, type, member) - offsetof(type, member)))

#endif
