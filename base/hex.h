/* base/hex.h - hexadecimal encoding and decoding. */
#ifndef GN_BASE_HEX_H
#define GN_BASE_HEX_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* Writes 2 * `len` lower-case hex digits and a NUL to `out`. Aborts if `out_cap` is too small. */
void gn_hex_encode(char *out, size_t out_cap, const uint8_t *data, size_t len);
/* Returns the value of an upper- or lower-case hex digit, or -1 if `c` is any other character. */
int gn_hex_digit(int c);
/* Decodes upper- or lower-case hex digits into `out` and sets `*out_len`. Returns GN_E_INVALID if the length is odd
 * or a character is not a hex digit. Returns GN_E_LIMIT if the result exceeds `out_cap` bytes. After an error,
 * `*out_len` is 0 and the contents of `out` are unspecified. */
GN_MUST_CHECK enum gn_err gn_hex_decode(uint8_t *out, size_t out_cap, size_t *out_len, const char *text, size_t len);

#endif
