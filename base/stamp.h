/* base/stamp.h - formats wall-clock times as RFC 3339 timestamps in UTC. All functions are thread-safe. */
#ifndef GN_BASE_STAMP_H
#define GN_BASE_STAMP_H

#include <stdint.h>

#include "base/time.h"

#define GN_STAMP_MAX 32U

/* Formats milliseconds since 1970 as "2026-11-23T15:31:39.042Z". A time after the year 9999 is written as
 * "9999-12-31T23:59:59.999Z". */
void gn_stamp_print_ms(char out[GN_STAMP_MAX], uint64_t wall_ms);
/* Formats seconds since 1970 as "2026-11-23T15:31:39Z". */
void gn_stamp_print(char out[GN_STAMP_MAX], gn_wall_s wall);

#endif
