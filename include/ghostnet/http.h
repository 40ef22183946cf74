/* include/ghostnet/http.h - HTTP methods, versions and header fields, for servers and clients. */
#ifndef GN_GHOSTNET_HTTP_H
#define GN_GHOSTNET_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>
#include <ghostnet/types.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Methods and header fields ---- */

/* The methods that the router supports. Any other method is GN_HTTP_OTHER, to which the router responds with 501. */
enum gn_http_method {
    GN_HTTP_OTHER = 0,
    GN_HTTP_GET = 1,
    GN_HTTP_HEAD = 2,
    GN_HTTP_POST = 3,
    GN_HTTP_PUT = 4,
    GN_HTTP_DELETE = 5,
    GN_HTTP_OPTIONS = 6,
    GN_HTTP_PATCH = 7,
};

/* A header field. The name and value are borrowed. Names are case-insensitive. */
struct gn_http_header {
    struct gn_slice name;
    struct gn_slice value; /* The field value, without leading or trailing whitespace. */
};

struct gn_http_headers {
    const struct gn_http_header *items;
    size_t len;
};

/* Returns a header field that borrows two C strings. The function is inline so that the lengths of literals are
 * computed at compile time. */
static inline struct gn_http_header gn_http_header_of(const char *name, const char *value)
{
    struct gn_http_header h; /* C++ has no designated initializers before C++20. */
    h.name = gn_slice_of(name, strlen(name));
    h.value = gn_slice_of(value, strlen(value));
    return h;
}
/* Returns the first field called `name`, ignoring case, or NULL if there is none. */
GN_EXPORT const struct gn_http_header *gn_http_headers_find(struct gn_http_headers headers, const char *name);
/* Stores the value of the only field called `name` in *out. Returns GN_E_NOT_FOUND if there is no such field, or
 * GN_E_INVALID if there are several. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_headers_one(struct gn_slice *out, struct gn_http_headers headers,
                                                        const char *name);
/* Moves the next non-empty element of the comma-separated list *rest into *element (RFC 9110 section 5.6.1). Returns
 * false at the end of the list. */
GN_EXPORT bool gn_http_list_next(struct gn_slice *element, struct gn_slice *rest);
/* Returns true if the comma-separated list `value` contains `token`, ignoring case. */
GN_EXPORT bool gn_http_list_has(struct gn_slice value, const char *token);

/* Returns true if `a` contains exactly the bytes of `text`. */
GN_EXPORT bool gn_http_slice_is(struct gn_slice a, const char *text);
/* Returns the name of a method, such as "GET". The name of GN_HTTP_OTHER or of an unknown value is "". */
GN_EXPORT const char *gn_http_method_name(enum gn_http_method m);
/* Returns the reason phrase of `status` (RFC 9110 section 15), or "Unknown". Never returns NULL. */
GN_EXPORT const char *gn_http_reason(unsigned status);
/* Parses `s` as a decimal number. Leading zeros are allowed. Returns GN_E_INVALID if `s` is empty, contains a
 * non-digit or exceeds INT64_MAX. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_number(uint64_t *out, struct gn_slice s);

/* ---- HTTP versions ---- */

/* Reports which HTTP versions this build supports.
 *
 * The CMake options -DGN_HTTP2=OFF and -DGN_HTTP3=OFF remove a version. The functions may be called from any thread.
 */

enum gn_http_version {
    /* Uses the best available version. That is HTTP/3 if the server advertises it and QUIC works. Otherwise it is
     * HTTP/2 if ALPN selects it, or else HTTP/1.1. */
    GN_HTTP_ANY,
    GN_HTTP_1, /* HTTP/1.1 only. */
    /* HTTP/2 only. Without TLS, the client starts HTTP/2 directly, without negotiating it ("prior knowledge"). */
    GN_HTTP_2,
    GN_HTTP_3, /* HTTP/3 over QUIC, for https URLs only. */
};

/* Returns true if this build supports `version`. GN_HTTP_ANY and GN_HTTP_1 are always supported. */
GN_EXPORT bool gn_http_speaks(enum gn_http_version version);
/* Points *names to a static array of the ALPN names (RFC 7301) of the supported TCP-based versions, and returns
 * their number. The preferred version is first, and "http/1.1" is always last. */
GN_EXPORT size_t gn_http_alpn(const char *const **names);

#ifdef __cplusplus
}
#endif

#endif
