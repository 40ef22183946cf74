/* base/base64.h - standard base64 with padding (RFC 4648, section 4). */
#ifndef GN_BASE_BASE64_H
#define GN_BASE_BASE64_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

/* Size of the text for `len` bytes, including the terminating NUL. */
#define GN_BASE64_SIZE(len) (((len) + 2U) / 3U * 4U + 1U)

/* Encodes `bytes` into `out`, which must hold GN_BASE64_SIZE(bytes.len) bytes. */
void gn_base64_encode(char *out, struct gn_slice bytes);
/* Decodes `text` into `out`, which must hold text.len bytes, and sets `*len`. Returns GN_E_MALFORMED if the text is
 * not base64. */
GN_MUST_CHECK enum gn_err gn_base64_decode(uint8_t *out, size_t *len, struct gn_slice text);

#endif
