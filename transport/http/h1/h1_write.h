/* transport/http/h1/h1_write.h - serializes the heads of HTTP/1.1 messages.
 *
 * These functions write the framing fields themselves. They return GN_E_INVALID if the caller's fields include
 * Content-Length, Transfer-Encoding, Connection or Keep-Alive, or contain a control character. They return
 * GN_E_LIMIT if the writer is too small. After an error, discard the writer's contents.
 */
#ifndef GN_TRANSPORT_HTTP_H1_H1_WRITE_H
#define GN_TRANSPORT_HTTP_H1_H1_WRITE_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"

#define GN_H1_WRITE_CHUNKED UINT64_MAX /* Length value that selects the chunked coding. */
/* Length value that omits both Content-Length and Transfer-Encoding. Use it if the message has no body, or if the
 * body ends when the connection closes. */
#define GN_H1_WRITE_NO_LENGTH (UINT64_MAX - 1)

struct gn_h1_response {
    unsigned status;
    struct gn_http_headers headers;
    /* Body length, GN_H1_WRITE_CHUNKED or GN_H1_WRITE_NO_LENGTH. It is ignored for 1xx, 204 and 304. */
    uint64_t length;
    bool close;              /* Send "Connection: close". */
    bool keep_alive;         /* Send "Connection: keep-alive", which HTTP/1.0 needs. */
    struct gn_slice upgrade; /* The new protocol for status 101, otherwise empty. */
    const char *date;        /* Value of the Date field, or NULL to omit it. */
    const char *server;      /* Value of the Server field, or NULL to omit it. */
    const char *alt_svc;     /* Value of the Alt-Svc field, or NULL to omit it. */
};
GN_MUST_CHECK enum gn_err gn_h1_write_response(struct gn_writer *w, const struct gn_h1_response *a);

struct gn_h1_request {
    struct gn_slice method;
    struct gn_slice target;
    struct gn_slice host;
    struct gn_http_headers headers;
    uint64_t length;
    bool close;
    bool upgrade; /* Send "Connection: Upgrade". The caller puts the Upgrade field in `headers`. */
};
GN_MUST_CHECK enum gn_err gn_h1_write_request(struct gn_writer *w, const struct gn_h1_request *q);

#define GN_H1_DATE_LEN 29U
/* Formats Unix time as a NUL-terminated IMF-fixdate, such as "Mon, 23 Nov 2026 15:31:39 GMT" (RFC 9110 section
 * 5.6.7). */
void gn_h1_write_date(char out[GN_H1_DATE_LEN + 1], uint64_t unix_s);

#endif
