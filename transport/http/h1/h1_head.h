/* transport/http/h1/h1_head.h - parses the head of an HTTP/1.1 message and determines how its body is framed.
 *
 * The head is the start line plus the header section. h1_screen.c first checks its syntax byte by byte. Then the
 * rules for Host, Content-Length and Transfer-Encoding are applied (RFC 9112 sections 3.2, 6 and 7). Ambiguous input
 * is rejected and never repaired, as docs/design/http.md explains.
 *
 * A parsed head points into its input. The functions may be called from any thread.
 */
#ifndef GN_TRANSPORT_HTTP_H1_H1_HEAD_H
#define GN_TRANSPORT_HTTP_H1_H1_HEAD_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"
#include "transport/http/uri.h"

#define GN_H1_HEADERS_MAX 100U
#define GN_H1_RESPONSE_FIELDS_MAX 256U

enum gn_h1_framing {
    GN_H1_NO_BODY,
    GN_H1_LENGTH,      /* The body length is given by Content-Length. */
    GN_H1_CHUNKED,     /* The body uses Transfer-Encoding: chunked. */
    GN_H1_UNTIL_CLOSE, /* The body ends when the connection closes. Only responses use this framing. */
};

struct gn_h1_head {
    struct gn_slice method;   /* Requests only: the method token. */
    struct gn_slice target;   /* Requests only: the target exactly as it was sent. */
    struct gn_uri_target uri; /* Requests only: the parsed target. */
    struct gn_slice host;     /* Requests only: the requested "host:port". It can be empty only in HTTP/1.0. */
    unsigned status;          /* Responses only: the status code, 100 to 999. */
    unsigned minor;           /* The minor HTTP version, 0 or 1. */
    enum gn_h1_framing framing;
    uint64_t length;       /* The body length, if `framing` is GN_H1_LENGTH. */
    bool keep_alive;       /* The sender wants to keep the connection open. */
    bool expects_continue; /* Requests only: the client sent Expect: 100-continue. */
    bool upgrade;          /* The message has an Upgrade field and lists it in Connection. */
    size_t fields_len;
    /* This member must be last, because the parser allocates only the entries that it uses. */
    struct gn_http_header fields[GN_H1_HEADERS_MAX];
};

/* Describes the error response for an invalid start line or header section. The connection must be closed after that
 * response. */
struct gn_h1_refusal {
    /* Status to send, such as 400, 414, 417, 431, 501 or 505. 0 means that the input is not HTTP and gets no
     * response. */
    unsigned status;
    const char *reason; /* Static text for the log and the response body. */
};

/* Parses a request head. `bytes` runs from the start line through the final CRLF CRLF. `target_max` is the maximum
 * length of the request target. *out points into `bytes`. Returns GN_E_MALFORMED and fills *refusal if the head is
 * invalid, in which case *out must not be used. */
GN_MUST_CHECK enum gn_err gn_h1_head_request(struct gn_h1_head *out, struct gn_h1_refusal *refusal,
                                             struct gn_slice bytes, size_t target_max);
/* Parses a response head, like gn_h1_head_request. Set `to_head` if the request method was HEAD, because the
 * response then has no body regardless of its fields. The allocation of *out has space for `fields_max` fields. Returns
 * GN_E_MALFORMED and fills *refusal if the head is invalid. */
GN_MUST_CHECK enum gn_err gn_h1_head_response(struct gn_h1_head *out, size_t fields_max, struct gn_h1_refusal *refusal,
                                              struct gn_slice bytes, bool to_head);
/* Validates a trailer section, including its final empty line, and discards the fields. Returns GN_E_MALFORMED and
 * fills *refusal if the section is invalid. */
GN_MUST_CHECK enum gn_err gn_h1_head_trailer(struct gn_h1_refusal *refusal, struct gn_slice bytes);

#endif
