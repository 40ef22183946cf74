/* transport/http/decode.h - incrementally decompresses gzip, deflate, br and zstd bodies (RFC 9110 section 8.4.1).
 *
 * The size of the output is not limited, but memory use is. The decoder keeps one window of 32 KiB (gzip and
 * deflate), 16 MiB (br) or 8 MiB (zstd). zstd allocates from the C library instead of the given allocator.
 * The formats of zstd before version 0.8 are malformed.
 */
#ifndef GN_TRANSPORT_HTTP_DECODE_H
#define GN_TRANSPORT_HTTP_DECODE_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"

struct gn_decode;

#define GN_DECODE_ACCEPTED "gzip, br, zstd" /* Value of Accept-Encoding for the supported codings. */

/* Creates a decoder for the Content-Encoding value `coding`. Sets *out to NULL for "identity". Returns
 * GN_E_UNSUPPORTED for an unknown coding or a list of codings. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_decode_new(struct gn_decode **out, const struct gn_alloc *alloc, struct gn_slice coding);
void gn_decode_free(struct gn_decode *d); /* Does nothing if the argument is NULL. */
/* Consumes bytes from *in, writes up to `cap` decoded bytes to `out` and stores their number in *len. If *len is 0,
 * more input is needed. After GN_E_MALFORMED or GN_E_NO_MEMORY, the decoder can only be freed. */
GN_MUST_CHECK enum gn_err gn_decode_read(struct gn_decode *d, uint8_t *out, size_t *len, size_t cap,
                                         struct gn_slice *in);
/* Returns true if the last read filled its buffer, so more output may be available without more input. */
bool gn_decode_has_more(const struct gn_decode *d);
/* Returns true if the input so far is a complete compressed stream, or is empty. */
bool gn_decode_is_complete(const struct gn_decode *d);

#endif
