/* transport/http/conditional.h - entity tags, preconditions and byte ranges (RFC 9110 sections 8.8.3, 13 and 14).
 *
 * The functions keep no state and may be called from any thread. Returned slices point into the input.
 */
#ifndef GN_TRANSPORT_HTTP_CONDITIONAL_H
#define GN_TRANSPORT_HTTP_CONDITIONAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/http/http.h"

/* Returns true if `list`, the value of an If-Match or If-None-Match field, is "*" or contains `tag`. Pass `tag`
 * without quotes. If `weak` is true, W/ tags can match too, as If-None-Match requires. If-Match requires `weak` to
 * be false. */
bool gn_conditional_has_tag(struct gn_slice list, struct gn_slice tag, bool weak);
/* Parses `value` as exactly one strong entity tag and stores the tag, without quotes, in *tag. Returns GN_E_INVALID
 * for any other input. */
GN_MUST_CHECK enum gn_err gn_conditional_one_tag(struct gn_slice *tag, struct gn_slice value);

/* Returns true if any field called `name` in `headers` matches `tag`, as defined by gn_conditional_has_tag. */
bool gn_conditional_names_tag(struct gn_http_headers headers, const char *name, struct gn_slice tag, bool weak);

/* The validators of the representation that the server would send now. */
struct gn_validators {
    struct gn_slice tag; /* Strong entity tag without quotes, or empty if there is none. */
    gn_wall_s modified;  /* Last-Modified time, or 0 if it is unknown. */
    bool dated;          /* `modified` is a strong validator: the content cannot have changed twice in that second. */
};

enum gn_condition {
    GN_CONDITION_HOLDS,     /* All preconditions hold, or the request has none. */
    GN_CONDITION_UNCHANGED, /* The client's copy is current. Respond with 304. */
    GN_CONDITION_FAILED,    /* A precondition failed. Respond with 412. */
};

/* Evaluates If-Match, If-Unmodified-Since, If-None-Match and If-Modified-Since for an existing resource, in the
 * order of RFC 9110 section 13.2.2. */
enum gn_condition gn_conditional_check(enum gn_http_method method, struct gn_http_headers headers,
                                       const struct gn_validators *v);

struct gn_range {
    uint64_t first;
    uint64_t len; /* Length of the range in bytes. It is never 0. */
};

enum gn_range_result {
    /* Range is absent, malformed, not in bytes or has several ranges. Respond with 200 and the full content. */
    GN_RANGE_NONE,
    GN_RANGE_OK,    /* The range can be satisfied. Respond with 206. */
    GN_RANGE_UNMET, /* The range cannot be satisfied. Respond with 416. */
};

/* Evaluates the Range field of a request for a representation of `size` bytes with the strong entity tag `tag`.
 * Fills *out if the result is GN_RANGE_OK. Returns GN_RANGE_NONE if If-Range does not match or if several ranges are
 * requested, because a server may ignore Range (RFC 9110 section 14.2). */
enum gn_range_result gn_conditional_range(struct gn_range *out, struct gn_http_headers headers, uint64_t size,
                                          struct gn_slice tag);

/* Works like gn_conditional_range, but also accepts a date in If-Range. Returns GN_RANGE_NONE unless `method` is
 * GET, because Range is defined only for GET. */
enum gn_range_result gn_conditional_part(struct gn_range *out, enum gn_http_method method,
                                         struct gn_http_headers headers, uint64_t size, const struct gn_validators *v);

#endif
