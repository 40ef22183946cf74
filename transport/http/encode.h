/* transport/http/encode.h - compresses response bodies with zstd, br or gzip, as negotiated by Accept-Encoding.
 *
 * An encoder must be used by one thread at a time.
 */
#ifndef GN_TRANSPORT_HTTP_ENCODE_H
#define GN_TRANSPORT_HTTP_ENCODE_H

#include "base/alloc.h"
#include "base/buffer.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"

enum gn_encode_coding {
    GN_ENCODE_NONE,
    GN_ENCODE_ZSTD,
    GN_ENCODE_BR,
    GN_ENCODE_GZIP,
};
#define GN_ENCODE_CODINGS 4U

/* Returns the name of `coding` as used in Content-Encoding. The name of GN_ENCODE_NONE is "identity". */
const char *gn_encode_name(enum gn_encode_coding coding);
/* Returns the weight, in thousandths, that the request's Accept-Encoding gives to `coding`. A weight of 0 means that
 * the coding must not be used (RFC 9110 section 12.5.3). Without the field, every coding except GN_ENCODE_NONE has
 * weight 0. A malformed weight counts as 0. "*" selects only gzip, which all clients support. */
unsigned gn_encode_weight(struct gn_http_headers request, enum gn_encode_coding coding);
/* Returns the coding with the highest weight. Ties are resolved in the order zstd, br, gzip. GN_ENCODE_NONE means
 * that the body should not be compressed. */
enum gn_encode_coding gn_encode_choose(struct gn_http_headers request);

struct gn_encode;

enum gn_encode_flush {
    GN_ENCODE_GO_ON, /* The encoder may buffer input to compress it better. */
    GN_ENCODE_FLUSH, /* The receiver can decode all input that was written so far. */
    GN_ENCODE_END,
};

/* Creates an encoder for `coding`, which must not be GN_ENCODE_NONE. An encoder uses about 200 KiB for gzip, 550 KiB
 * for zstd and 700 KiB for br. `alloc` must outlive the encoder. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_encode_new(struct gn_encode **out, const struct gn_alloc *alloc,
                                        enum gn_encode_coding coding);
/* Frees the encoder. `e` may be NULL. */
void gn_encode_free(struct gn_encode *e);
/* Compresses all of `data` and appends the output to `out`, which must use the encoder's allocator. Pass
 * GN_ENCODE_END with the last piece. After GN_E_NO_MEMORY, the encoder can only be freed. */
GN_MUST_CHECK enum gn_err gn_encode_write(struct gn_encode *e, struct gn_buffer *out, struct gn_slice data,
                                          enum gn_encode_flush flush);

#endif
