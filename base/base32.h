/* base/base32.h - lower-case base32 without padding (RFC 4648), which is the text form of ids and hashes. */
#ifndef GN_BASE_BASE32_H
#define GN_BASE_BASE32_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* Number of characters that encode `len` bytes, excluding the NUL. */
#define GN_BASE32_TEXT_LEN(len) (((len) / 5U) * 8U + (((len) % 5U) * 8U + 4U) / 5U)

/* Writes GN_BASE32_TEXT_LEN(len) characters and a NUL to `out`. Aborts if `out_cap` is too small. */
void gn_base32_encode(char *out, size_t out_cap, const uint8_t *data, size_t len);
/* Decodes upper- or lower-case text into `out` and sets `*out_len`. Returns GN_E_INVALID if the text has an invalid
 * character, an impossible length or non-zero trailing bits. Returns GN_E_LIMIT if the result exceeds `out_cap`
 * bytes. After an error, `*out_len` is 0 and the contents of `out` are unspecified. */
GN_MUST_CHECK enum gn_err gn_base32_decode(uint8_t *out, size_t out_cap, size_t *out_len, const char *text, size_t len);

#endif
