/* transport/http/h2/h2_screen.h - checks a client's frames, before nghttp2 sees them, for rules that nghttp2 does
 * not enforce.
 *
 * nghttp2 forgets closed streams and then ignores frames on them as late arrivals. With RFC 9218 priorities, it does
 * not validate PRIORITY frames at all. A client must never continue a stream that it has ended with END_STREAM or
 * RST_STREAM, so this check needs no server state. Only the last 64 streams are tracked.
 */
#ifndef GN_TRANSPORT_HTTP_H2_H2_SCREEN_H
#define GN_TRANSPORT_HTTP_H2_H2_SCREEN_H

#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"

#define GN_H2_SCREEN_HEAD 9U /* Size of a frame header (RFC 9113 section 4.1). */

struct gn_h2_screen {
    size_t skip; /* Bytes to skip before the next frame header. */
    uint8_t head[GN_H2_SCREEN_HEAD + 4];
    size_t have;     /* Number of bytes collected in `head`. */
    uint32_t last;   /* The highest stream id that the client has opened. */
    uint64_t begun;  /* Bit n is set if the client opened the stream with the id `last - 2 * n`. */
    uint64_t closed; /* Bit n is set if the client ended the stream with the id `last - 2 * n`. */
};

/* Initializes the checker. `preface` is the number of bytes before the first frame. */
void gn_h2_screen_init(struct gn_h2_screen *s, size_t preface);
/* Checks the next bytes. Returns 0 or a connection error code (RFC 9113 section 7). *good receives the number of
 * bytes that can be passed to nghttp2. */
uint32_t gn_h2_screen_read(struct gn_h2_screen *s, size_t *good, struct gn_slice bytes);

#endif
