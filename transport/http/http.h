/* transport/http/http.h - the parts of a message that all HTTP versions share: methods, header fields and status
 * codes.
 *
 * The types borrow the bytes that they refer to. The functions keep no state and may be called from any thread.
 */
#ifndef GN_TRANSPORT_HTTP_HTTP_H
#define GN_TRANSPORT_HTTP_HTTP_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/http.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_HTTP_METHODS 8U
/* Returns true if an application may send all of these fields. Each name must be a token, and no value may contain a
 * control character other than tab. Content-Length, Transfer-Encoding, Connection and Keep-Alive are not allowed,
 * because the library sets them. */
bool gn_http_headers_are_sendable(struct gn_http_headers headers);
/* Compares `a` with the first a.len bytes of `text`, ignoring ASCII case. `text` must have at least a.len bytes. */
bool gn_http_same_letters(struct gn_slice a, const char *text);
/* Returns true if `a` equals `text`, ignoring ASCII case. The function is inline because most calls end at the cheap
 * length comparison. */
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
#define GN_HTTP_DIGITS 20U
/* Writes `n` in decimal at the end of `digits` and returns the part that was written. No NUL is added. */
struct gn_slice gn_http_write_number(char digits[GN_HTTP_DIGITS], uint64_t n);

#endif
