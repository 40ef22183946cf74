/* base/os_random.h - cryptographically secure random bytes from the kernel. All functions are thread-safe. */
#ifndef GN_BASE_OS_RANDOM_H
#define GN_BASE_OS_RANDOM_H

#include <stddef.h>

#include <ghostnet/util.h>

#include "base/err.h"
#include "base/rng.h"

/* Fills `out` with `len` random bytes. Returns GN_E_SYSTEM if getrandom fails, in which case `out` is zeroed and
 * must not be used. */
GN_MUST_CHECK enum gn_err gn_os_random_fill(void *out, size_t len);

#endif
