/* base/nettle_digest.h - calls Nettle's digest functions in both Nettle 3 and Nettle 4. */
#ifndef GN_BASE_NETTLE_DIGEST_H
#define GN_BASE_NETTLE_DIGEST_H

#include <nettle/version.h>

/* Calls `function`, such as sha256_digest, to write the complete digest of `size` bytes to `out`. Nettle 4 removed the
 * size parameter, so a digest cannot be truncated here. */
#if NETTLE_VERSION_MAJOR >= 4
#define GN_NETTLE_DIGEST(function, context, size, out) function(context, out)
#else
#define GN_NETTLE_DIGEST(function, context, size, out) function(context, size, out)
#endif

#endif
