/* transport/http/h2/h2.h - a server's HTTP/2 connection: bytes in, exchanges out, bytes out (RFC 9113), on nghttp2.
 *
 * Life: gn_h2_new .. gn_h2_free, which ends every exchange that is still open. Threads: one owner. Purity: pure.
 *
 * The driver gives what it reads to gn_h2_read and sends what gn_h2_write appends. Every stream is a struct
 * gn_exchange: handlers see no difference to HTTP/1.1. Back-pressure is per stream: an answer waits in a queue of
 * queue_max bytes, a body that a handler has paused is held back by flow control. Extended CONNECT opens tunnels
 * (RFC 8441).
 *
 * What nghttp2 keeps as long as the connection lies in one block with our own state, so that a turn touches few pages.
 * Its other memory comes from the C library, or through what config.library puts in front of it.
 *
 * Bounded: streams at once, bytes of a head, bytes of body that wait (a stream's window each), frames that wait to be
 * acknowledged, continuations, resets by the client and those that its mistakes cause.
 */
#ifndef GN_TRANSPORT_HTTP_H2_H2_H
#define GN_TRANSPORT_HTTP_H2_H2_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/http/exchange.h"
#include "transport/http/stream.h"

struct gn_h2;

#define GN_H2_PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" /* RFC 9113 section 3.4 */
#define GN_H2_PREFACE_LEN 24U

#define GN_H2_ARENA 28656U /* bytes; with what an allocator may put in front of them, seven pages */

struct gn_h2_config {
    struct gn_http_streams_config http;
    uint32_t streams_max;           /* 0 = 128 */
    const struct gn_alloc *library; /* for nghttp2, borrowed. It must not fail while there is memory: 1.52 frees twice
                                     * when an allocation fails under a queued frame. NULL: the C library's */
    const struct gn_alloc *home;    /* for one block of GN_H2_HOME bytes, of which most are never written to; borrowed.
                                     * NULL: http.alloc */
};

/* NO_MEMORY. Queues our settings. */
GN_MUST_CHECK enum gn_err gn_h2_new(struct gn_h2 **out, const struct gn_h2_config *config);
void gn_h2_free(struct gn_h2 *h); /* NULL is fine */

enum gn_h2_guess { GN_H2_TOO_FEW, GN_H2_YES, GN_H2_NO };
/* Whether a connection begins with the preface; TOO_FEW bytes to tell. */
enum gn_h2_guess gn_h2_detect(struct gn_slice first);

struct gn_h2_settings {
    size_t len;
    uint8_t bytes[240]; /* 40 settings */
};
/* Whether a request in HTTP/1.1 asks to go on in HTTP/2; fills the settings that it sends along. */
bool gn_h2_is_upgrade_request(struct gn_h2_settings *out, struct gn_http_headers fields);
/* Before the first read: the request that asked in HTTP/1.1 to go on here, without a body, becomes stream 1 (RFC 7540
 * section 3.2). settings: of its field HTTP2-Settings, decoded. MALFORMED: they are none. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_h2_upgrade(struct gn_h2 *h, const struct gn_exchange_request *request,
                                        struct gn_slice settings, uint64_t now_ms);
/* Takes bytes of the client, the preface included; now_ms is any clock that does not go back. MALFORMED: this is no
 * HTTP/2; NO_MEMORY: after both only gn_h2_free. Errors of the protocol are answered with GOAWAY instead, and
 * gn_h2_is_over is true when that has left. */
GN_MUST_CHECK enum gn_err gn_h2_read(struct gn_h2 *h, struct gn_slice bytes, uint64_t now_ms);
/* Appends frames while out holds less than max bytes. NO_MEMORY: only gn_h2_free. */
GN_MUST_CHECK enum gn_err gn_h2_write(struct gn_h2 *h, struct gn_buffer *out, size_t max, uint64_t now_ms);
bool gn_h2_wants_write(const struct gn_h2 *h);
/* Nothing more is to be read or written: close. */
bool gn_h2_is_over(const struct gn_h2 *h);
/* Says GOAWAY: streams in flight are finished, new ones are not begun. */
void gn_h2_drain(struct gn_h2 *h);
/* As gn_http_streams_sweep. */
void gn_h2_sweep(struct gn_h2 *h, uint64_t now_ms, uint64_t body_ms, uint64_t write_ms);
size_t gn_h2_streams(const struct gn_h2 *h); /* open now */

#endif
