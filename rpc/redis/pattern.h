/* rpc/redis/pattern.h - the glob patterns of KEYS, SCAN and PSUBSCRIBE. */
#ifndef GN_RPC_REDIS_PATTERN_H
#define GN_RPC_REDIS_PATTERN_H

#include "base/slice.h"

#define GN_REDIS_PATTERN_MAX 512U /* Callers enforce this length, which bounds the time of a match. */

/* Matches bytes with the wildcards '*', '?', '[a-z]' and '[^a-z]'. A backslash quotes the next byte. */
bool gn_redis_pattern_matches(struct gn_slice pattern, struct gn_slice text);
/* Returns the part of `pattern` before its first special character. */
struct gn_slice gn_redis_pattern_prefix(struct gn_slice pattern);

#endif
