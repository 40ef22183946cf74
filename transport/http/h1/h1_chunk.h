/* transport/http/h1/h1_chunk.h - decodes and encodes the chunked transfer coding (RFC 9112 section 7.1).
 *
 * The decoder is strict. Lines must end with CRLF, a size has 1 to 16 hex digits, and a chunk-size line is limited
 * to GN_H1_CHUNK_LINE_MAX bytes. Chunk extensions are ignored (section 7.1.1).
 */
#ifndef GN_TRANSPORT_HTTP_H1_H1_CHUNK_H
#define GN_TRANSPORT_HTTP_H1_H1_CHUNK_H

#include <stdint.h>

#include "base/slice.h"

#define GN_H1_CHUNK_LINE_MAX 256U

enum gn_h1_chunk_state {
    GN_H1_CHUNK_SIZE_FIRST,
    GN_H1_CHUNK_SIZE,
    GN_H1_CHUNK_BLANK, /* The parser is in the whitespace between the chunk size and the ';' of a chunk extension. */
    GN_H1_CHUNK_EXTENSION,
    GN_H1_CHUNK_SIZE_LF,
    GN_H1_CHUNK_DATA,
    GN_H1_CHUNK_DATA_CR,
    GN_H1_CHUNK_DATA_LF,
    GN_H1_CHUNK_ENDED,
};

struct gn_h1_chunk {
    enum gn_h1_chunk_state state;
    uint64_t left; /* Bytes remaining in the current chunk. */
    unsigned line; /* Bytes of the chunk-size line read so far. */
    unsigned digits;
};

enum gn_h1_chunk_result {
    GN_H1_CHUNK_MORE,  /* All input was consumed without producing data. */
    GN_H1_CHUNK_BYTES, /* *data holds a piece of the body. */
    GN_H1_CHUNK_LAST,  /* The last chunk was consumed. The trailer section follows. */
    GN_H1_CHUNK_BAD,
};

/* Initializes a decoder. The decoder allocates no memory. */
void gn_h1_chunk_init(struct gn_h1_chunk *c);
/* Decodes bytes from *in. *data points into the input. Do not call this function again after GN_H1_CHUNK_LAST or
 * GN_H1_CHUNK_BAD. */
enum gn_h1_chunk_result gn_h1_chunk_read(struct gn_h1_chunk *c, struct gn_slice *data, struct gn_slice *in);
/* Works like gn_h1_chunk_read, but a size may have any leading zeros and trailing whitespace. A size or the data may
 * end with LF alone. */
enum gn_h1_chunk_result gn_h1_chunk_read_response(struct gn_h1_chunk *c, struct gn_slice *data, struct gn_slice *in);

#define GN_H1_CHUNK_HEAD_MAX 18U
/* Writes the chunk-size line for a chunk of `len` bytes and returns the line's length. `len` must not be 0. The
 * caller appends "\r\n" after each chunk and "0\r\n\r\n" after the last one. */
size_t gn_h1_chunk_write_head(uint8_t out[GN_H1_CHUNK_HEAD_MAX], uint64_t len);

#endif
