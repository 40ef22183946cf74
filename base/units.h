/* base/units.h - parses and formats durations such as "30s", sizes such as "64KiB", and rates. All functions are
 * thread-safe. */
#ifndef GN_BASE_UNITS_H
#define GN_BASE_UNITS_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/util.h>

#include "base/err.h"
#include "base/time.h"

#define GN_UNITS_TEXT_MAX 48U

/* Parses `len` characters as a rate, and stores it in bits per second. A rate is a size as for gn_units_parse_size, or
 * a number of bits such as "2.5Mbit". Either may be followed by "/s". "Mbps" and "Mb/s" are megabits, and "MBps" is
 * megabytes. Returns GN_E_INVALID for any other text, including "mb/s", which could mean either, and for a rate between
 * 0 and one byte per second. Returns GN_E_LIMIT if the result exceeds UINT64_MAX. */
GN_MUST_CHECK enum gn_err gn_units_parse_rate(uint64_t *bits, const char *text, size_t len);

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
