/* base/units.h - parses and formats durations such as "30s" and sizes such as "64KiB". All functions are
 * thread-safe. */
#ifndef GN_BASE_UNITS_H
#define GN_BASE_UNITS_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"

#define GN_UNITS_TEXT_MAX 48U

/* Parses `len` characters as a duration, such as "500ms", "10m", "1d", "1w", "1.5h", "5 min" or "2 hours". Several
 * units can be combined from largest to smallest, as in "1h30m" or "1h 30m". A number can have up to six decimal
 * places, and "0" needs no unit. Surrounding whitespace is ignored. Returns GN_E_INVALID for any other text,
 * including "5M", which could mean months. Returns GN_E_LIMIT unless the duration is less than GN_TIME_NEVER. */
GN_MUST_CHECK enum gn_err gn_units_parse_duration(gn_time_us *out, const char *text, size_t len);
/* Parses `len` characters as a size in bytes, such as "512", "64KiB", "10MB", "1G" or "1.5 GiB". The units kB, MB,
 * GB and TB are powers of 1000. The units KiB, MiB, GiB, TiB, K, M, G and T are powers of 1024. Returns GN_E_INVALID
 * for any other text, including "5Mb", which could mean megabits. Returns GN_E_LIMIT if the size exceeds UINT64_MAX. */
GN_MUST_CHECK enum gn_err gn_units_parse_size(uint64_t *out, const char *text, size_t len);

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
