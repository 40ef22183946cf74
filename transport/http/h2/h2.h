/* transport/http/h2/h2.h - the server side of an HTTP/2 connection (RFC 9113), built on nghttp2, without I/O.
 *
 * The driver passes received bytes to gn_h2_read and sends the bytes that gn_h2_write appends. Each stream is a
 * struct gn_exchange, so handlers work as they do for HTTP/1.1. Back-pressure is per stream: a response has a send
 * queue of queue_max bytes, and flow control holds back a paused request body. Extended CONNECT opens tunnels (RFC
 * 8441). gn_h2_free closes all open exchanges.
 *
 * nghttp2's long-lived allocations share one block with the connection state, so that few pages are touched. Its
 * other allocations use config.library.
 *
 * There are limits on concurrent streams, header size, buffered body bytes, unacknowledged frames, CONTINUATION
 * frames, and the resets that a client sends or provokes. The driver must stop reading while it cannot write and
 * gn_h2_is_backed_up is true, because the queue of those resets has no other limit. A response with over 64 KiB of
 * fields resets its stream.
 */
#ifndef GN_TRANSPORT_HTTP_H2_H2_H
#define GN_TRANSPORT_HTTP_H2_H2_H

#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/http/exchange.h"
#include "transport/http/stream.h"

struct gn_h2;

#define GN_H2_PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" /* The client connection preface (RFC 9113 section 3.4). */
#define GN_H2_PREFACE_LEN 24U

/* Size in bytes of the memory block that holds a connection's state. Together with the allocator's header, the block
 * fills seven pages. */
#define GN_H2_ARENA 28656U

struct gn_h2_config {
    struct gn_http_streams_config http;
    uint32_t streams_max; /* Maximum concurrent streams. 0 means 128. */
    /* New streams get REFUSED_STREAM while the open streams hold this many bytes of request fields. 0 means no limit.
     */
    size_t fields_max;
    /* Allocator for nghttp2, or NULL for the C library's allocator. It is not copied. Do not use an allocator that
     * injects failures, because nghttp2 1.52 has a double free when the allocation for a queued frame fails. */
    const struct gn_alloc *library;
    /* Allocator for the block of GN_H2_ARENA bytes, most of which is never written. It is not copied. NULL means
     * http.alloc. */
    const struct gn_alloc *home;
};

/* Creates a connection and queues the server's SETTINGS frame. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_h2_new(struct gn_h2 **out, const struct gn_h2_config *config);
void gn_h2_free(struct gn_h2 *h); /* Does nothing if the argument is NULL. */

enum gn_h2_guess { GN_H2_TOO_FEW, GN_H2_YES, GN_H2_NO };
/* Checks whether a connection starts with the HTTP/2 preface. Returns GN_H2_TOO_FEW if more bytes are needed to
 * decide. */
enum gn_h2_guess gn_h2_detect(struct gn_slice first);

struct gn_h2_settings {
    size_t len;
    uint8_t bytes[240]; /* Space for 40 settings of 6 bytes each. */
};
/* Returns true if an HTTP/1.1 request asks for an upgrade to h2c, and decodes its HTTP2-Settings field into *out. */
bool gn_h2_is_upgrade_request(struct gn_h2_settings *out, struct gn_http_headers fields);
/* Turns the bodyless HTTP/1.1 request that asked for the upgrade into stream 1 (RFC 7540 section 3.2). Call it
 * before the first gn_h2_read. `settings` is the decoded HTTP2-Settings field. Returns GN_E_MALFORMED if the
 * settings are invalid, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_h2_upgrade(struct gn_h2 *h, const struct gn_exchange_request *request,
                                        struct gn_slice settings, uint64_t now_ms);
/* Processes bytes from the client, starting with the preface. `now_ms` is a monotonic time. Returns GN_E_MALFORMED
 * if the input is not HTTP/2, or GN_E_NO_MEMORY. After either error, the connection can only be freed. Other
 * protocol errors queue a GOAWAY frame, and gn_h2_is_over becomes true once it is written. */
GN_MUST_CHECK enum gn_err gn_h2_read(struct gn_h2 *h, struct gn_slice bytes, uint64_t now_ms);
/* Appends frames while `out` holds fewer than `max` bytes. After GN_E_NO_MEMORY, the connection can only be freed. */
GN_MUST_CHECK enum gn_err gn_h2_write(struct gn_h2 *h, struct gn_buffer *out, size_t max, uint64_t now_ms);
bool gn_h2_wants_write(const struct gn_h2 *h);
/* Returns true if many frames other than DATA wait to be written. */
bool gn_h2_is_backed_up(const struct gn_h2 *h);
/* Returns true if there is nothing more to read or write, so the caller should close the connection. */
bool gn_h2_is_over(const struct gn_h2 *h);
/* Sends GOAWAY. Open streams may finish, but new streams are not accepted. */
void gn_h2_drain(struct gn_h2 *h);
/* Enforces the stream timeouts. See gn_http_streams_sweep. */
void gn_h2_sweep(struct gn_h2 *h, uint64_t now_ms, uint64_t body_ms, uint64_t write_ms);
/* Returns the number of open streams. */
size_t gn_h2_streams(const struct gn_h2 *h);

#endif
