/* transport/http/http.h - the parts of a message that all HTTP versions share: methods, header fields and status
 * codes.
 *
 * The types borrow the bytes that they refer to. The functions keep no state and may be called from any thread.
 */
#ifndef GN_TRANSPORT_HTTP_HTTP_H
#define GN_TRANSPORT_HTTP_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"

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
#define GN_HTTP_METHODS 8U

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
const struct gn_http_header *gn_http_headers_find(struct gn_http_headers headers, const char *name);
/* Stores the value of the only field called `name` in *out. Returns GN_E_NOT_FOUND if there is no such field, or
 * GN_E_INVALID if there are several. */
GN_MUST_CHECK enum gn_err gn_http_headers_one(struct gn_slice *out, struct gn_http_headers headers, const char *name);
/* Returns true if an application may send all of these fields. Each name must be a token, and no value may contain a
 * control character other than tab. Content-Length, Transfer-Encoding, Connection and Keep-Alive are not allowed,
 * because the library sets them. */
bool gn_http_headers_are_sendable(struct gn_http_headers headers);
/* Moves the next non-empty element of the comma-separated list *rest into *element (RFC 9110 section 5.6.1). Returns
 * false at the end of the list. */
bool gn_http_list_next(struct gn_slice *element, struct gn_slice *rest);
/* Returns true if the comma-separated list `value` contains `token`, ignoring case. */
bool gn_http_list_has(struct gn_slice value, const char *token);

/* Returns true if `a` contains exactly the bytes of `text`. */
bool gn_http_slice_is(struct gn_slice a, const char *text);
/* Compares `a` with the first a.len bytes of `text`, ignoring ASCII case. `text` must have at least a.len bytes. */
bool gn_http_same_letters(struct gn_slice a, const char *text);
/* Returns true if `a` equals `text`, ignoring ASCII case. The function is inline because the length check rejects
 * most candidates. */
static inline bool gn_http_slice_like(struct gn_slice a, const char *text)
{
    return a.len == strlen(text) && gn_http_same_letters(a, text);
}
/* Returns `s` without leading and trailing spaces and tabs. */
struct gn_slice gn_http_trim(struct gn_slice s);
/* Returns true if `c` may appear in a token (RFC 9110 section 5.6.2). */
static inline bool gn_http_is_tchar(uint8_t c)
{
    static const uint64_t set[4] = {UINT64_C(0x03ff6cfa00000000), UINT64_C(0x57ffffffc7fffffe), 0, 0};
    return (set[c >> 6U] >> (c & 63U)) & 1U;
}
/* Returns true if `s` is a non-empty token (RFC 9110 section 5.6.2). */
bool gn_http_is_token(struct gn_slice s);
/* Returns true if `s` is a valid field value, which contains no control character other than tab. */
bool gn_http_is_field_value(struct gn_slice s);

/* Returns the method with the case-sensitive name `s`, or GN_HTTP_OTHER. */
enum gn_http_method gn_http_method_parse(struct gn_slice s);
/* Returns the name of a method, such as "GET". The name of GN_HTTP_OTHER is "". */
const char *gn_http_method_name(enum gn_http_method m);
/* Returns the reason phrase of `status` (RFC 9110 section 15), or "Unknown". Never returns NULL. */
const char *gn_http_reason(unsigned status);
#define GN_HTTP_DIGITS 20U
/* Writes `n` in decimal at the end of `digits` and returns the part that was written. No NUL is added. */
struct gn_slice gn_http_write_number(char digits[GN_HTTP_DIGITS], uint64_t n);
/* Parses `s` as a decimal number. Leading zeros are allowed. Returns GN_E_INVALID if `s` is empty, contains a
 * non-digit or exceeds INT64_MAX. */
GN_MUST_CHECK enum gn_err gn_http_number(uint64_t *out, struct gn_slice s);

#endif
