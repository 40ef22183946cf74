/* transport/http/encode.h - codings of content on the way out: zstd, br and gzip, chosen by what the client says.
 *
 * Life: gn_encode_new .. free. Threads: one owner. Purity: pure; memory comes from the given allocator.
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

/* As Content-Encoding names it; "identity" for NONE. */
const char *gn_encode_name(enum gn_encode_coding coding);
/* The weight that Accept-Encoding gives a coding, in thousandths; 0: it must not be used (RFC 9110 section 12.5.3).
 * Without the field all but NONE have 0. A malformed weight counts as 0, "*" means gzip, which every client that writes
 * it knows. */
unsigned gn_encode_weight(struct gn_http_headers request, enum gn_encode_coding coding);
/* The one with the greatest weight; of equal ones the first of the list above. NONE: it is to stay as it is. */
enum gn_encode_coding gn_encode_choose(struct gn_http_headers request);

struct gn_encode;

enum gn_encode_flush {
    GN_ENCODE_GO_ON, /* bytes may stay inside, to be packed better */
    GN_ENCODE_FLUSH, /* the other end can read all that was given */
    GN_ENCODE_END,
};

/* coding: not NONE. Takes about 200 KiB for gzip, 550 for zstd, 700 for br. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_encode_new(struct gn_encode **out, const struct gn_alloc *alloc,
                                        enum gn_encode_coding coding);
void gn_encode_free(struct gn_encode *e); /* NULL is fine */
/* Takes all of data, appends what comes of it to out. NO_MEMORY: of no use any more. */
GN_MUST_CHECK enum gn_err gn_encode_write(struct gn_encode *e, struct gn_buffer *out, struct gn_slice data,
                                          enum gn_encode_flush flush);

#endif
