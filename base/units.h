/* base/units.h - parses and formats durations such as "30s" and sizes such as "64KiB". All functions are
 * thread-safe. */
#ifndef GN_BASE_UNITS_H
#define GN_BASE_UNITS_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/util.h>

#include "base/err.h"
#include "base/time.h"

#define GN_UNITS_TEXT_MAX 48U

/* Formats a duration exactly, in the largest unit that divides it. Parsing the text gives the same value. */
void gn_units_print_duration(char out[GN_UNITS_TEXT_MAX], gn_time_us d);
/* Formats a size exactly, in the largest binary unit that divides it. Parsing the text gives the same value. */
void gn_units_print_size(char out[GN_UNITS_TEXT_MAX], uint64_t bytes);
/* Formats a rounded duration for display, such as "412 us", "1.2 s" or "3h 12m". GN_TIME_NEVER is written as
 * "never". */
void gn_units_show_duration(char out[GN_UNITS_TEXT_MAX], gn_time_us d);
/* Formats a rounded size for display, such as "512 B" or "1.5 GiB". */
void gn_units_show_size(char out[GN_UNITS_TEXT_MAX], uint64_t bytes);

#endif
