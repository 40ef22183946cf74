/* transport/http/conditional.c - evaluates preconditions and Range fields. */
#include "transport/http/conditional.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "transport/http/date.h"
#include "transport/http/http.h"

/* Removes the next entity tag, [W/]"...", from the list *rest. Returns false at the end of the list or on invalid
 * input. */
static bool next_tag(struct gn_slice *tag, bool *weak, struct gn_slice *rest)
{
    while (rest->len > 0 && (rest->data[0] == ',' || rest->data[0] == ' ' || rest->data[0] == '\t')) {
        rest->data++;
        rest->len--;
    }
    *weak = rest->len >= 2 && memcmp(rest->data, "W/", 2) == 0;
    if (*weak) {
        rest->data += 2;
        rest->len -= 2;
    }
    if (rest->len < 2 || rest->data[0] != '"')
        return false;
    const uint8_t *end = memchr(rest->data + 1, '"', rest->len - 1);
    if (!end)
        return false;
    *tag = gn_slice_of(rest->data + 1, (size_t)(end - rest->data) - 1);
    rest->len -= tag->len + 2;
    rest->data = end + 1;
    return true;
}

bool gn_conditional_has_tag(struct gn_slice list, struct gn_slice tag, bool weak)
{
    if (gn_http_slice_is(list, "*"))
        return true;
    struct gn_slice have;
    bool is_weak;
    while (next_tag(&have, &is_weak, &list))
        if (gn_slice_eq(have, tag) && (weak || !is_weak))
            return true;
    return false;
}

bool gn_conditional_names_tag(struct gn_http_headers headers, const char *name, struct gn_slice tag, bool weak)
{
    for (size_t i = 0; i < headers.len; i++)
        if (gn_http_slice_like(headers.items[i].name, name) &&
            gn_conditional_has_tag(headers.items[i].value, tag, weak))
            return true;
    return false;
}

enum gn_err gn_conditional_one_tag(struct gn_slice *tag, struct gn_slice value)
{
    bool weak;
    *tag = gn_slice_of(NULL, 0);
    if (value.len == 0 || (value.data[0] != '"'))
        return GN_E_INVALID;
    if (!next_tag(tag, &weak, &value) || value.len > 0)
        return GN_E_INVALID;
    return GN_OK;
}

/* Parses one range ("first-last", "first-" or "-suffix") for a representation of `size` bytes. */
static enum gn_range_result parse_range(struct gn_range *out, struct gn_slice spec, uint64_t size)
{
    const uint8_t *dash = spec.len ? memchr(spec.data, '-', spec.len) : NULL;
    if (!dash)
        return GN_RANGE_NONE;
    struct gn_slice left = gn_http_trim(gn_slice_of(spec.data, (size_t)(dash - spec.data)));
    struct gn_slice right = gn_http_trim(gn_slice_of(dash + 1, spec.len - (size_t)(dash - spec.data) - 1));
    uint64_t first = 0;
    uint64_t last = UINT64_MAX;
    if (left.len > 0 && gn_http_number(&first, left))
        return GN_RANGE_NONE;
    if (right.len > 0 && gn_http_number(&last, right))
        return GN_RANGE_NONE;
    if (left.len == 0) {
        if (right.len == 0)
            return GN_RANGE_NONE;
        if (last == 0 || size == 0)
            return GN_RANGE_UNMET;
        out->len = last < size ? last : size;
        out->first = size - out->len;
        return GN_RANGE_OK;
    }
    if (right.len > 0 && last < first)
        return GN_RANGE_NONE;
    if (first >= size)
        return GN_RANGE_UNMET;
    if (last >= size)
        last = size - 1;
    out->first = first;
    out->len = last - first + 1;
    return GN_RANGE_OK;
}

/* Returns true if the field `name` occurs exactly once and holds a valid date. Otherwise the field is ignored. */
static bool read_date(gn_wall_s *out, struct gn_http_headers headers, const char *name)
{
    struct gn_slice value;
    return !gn_http_headers_one(&value, headers, name) && gn_date_parse_http(out, value) == GN_OK;
}

enum gn_condition gn_conditional_check(enum gn_http_method method, struct gn_http_headers headers,
                                       const struct gn_validators *v)
{
    bool reads = method == GN_HTTP_GET || method == GN_HTTP_HEAD;
    gn_wall_s date;
    if (gn_http_headers_find(headers, "if-match")) {
        if (!gn_conditional_names_tag(headers, "if-match", v->tag, false))
            return GN_CONDITION_FAILED;
    } else if (v->modified && read_date(&date, headers, "if-unmodified-since") && v->modified > date) {
        return GN_CONDITION_FAILED;
    }
    if (gn_http_headers_find(headers, "if-none-match")) {
        if (gn_conditional_names_tag(headers, "if-none-match", v->tag, true))
            return reads ? GN_CONDITION_UNCHANGED : GN_CONDITION_FAILED;
    } else if (reads && v->modified && read_date(&date, headers, "if-modified-since") && v->modified <= date) {
        return GN_CONDITION_UNCHANGED;
    }
    return GN_CONDITION_HOLDS;
}

/* Evaluates If-Range (RFC 9110 section 13.1.5). A partial response is useful only if the client's existing data is
 * from the same version of the resource. */
static bool fits_if_range(struct gn_http_headers headers, const struct gn_validators *v)
{
    struct gn_slice value, tag;
    gn_wall_s date;
    enum gn_err err = gn_http_headers_one(&value, headers, "if-range");
    if (err)
        return err == GN_E_NOT_FOUND;
    if (gn_conditional_one_tag(&tag, value) == GN_OK)
        return gn_slice_eq(tag, v->tag);
    return v->dated && gn_date_parse_http(&date, value) == GN_OK && date == v->modified;
}

enum gn_range_result gn_conditional_part(struct gn_range *out, enum gn_http_method method,
                                         struct gn_http_headers headers, uint64_t size, const struct gn_validators *v)
{
    static const char unit[] = "bytes=";
    const size_t unit_len = sizeof unit - 1;
    struct gn_slice value, one, more;
    *out = (struct gn_range){.first = 0};
    if (method != GN_HTTP_GET || gn_http_headers_one(&value, headers, "range") || !fits_if_range(headers, v))
        return GN_RANGE_NONE;
    if (value.len <= unit_len || !gn_http_slice_like(gn_slice_of(value.data, unit_len), unit))
        return GN_RANGE_NONE;
    struct gn_slice list = gn_slice_of(value.data + unit_len, value.len - unit_len);
    if (!gn_http_list_next(&one, &list) || gn_http_list_next(&more, &list))
        return GN_RANGE_NONE;
    return parse_range(out, one, size);
}

enum gn_range_result gn_conditional_range(struct gn_range *out, struct gn_http_headers headers, uint64_t size,
                                          struct gn_slice tag)
{
    const struct gn_validators v = {.tag = tag};
    return gn_conditional_part(out, GN_HTTP_GET, headers, size, &v);
}

unsigned gn_conditional_select(struct gn_range *part, char field[GN_CONTENT_RANGE_MAX],
                               const struct gn_exchange_request *request, uint64_t size, const struct gn_validators *v)
{
    const enum gn_range_result result = gn_conditional_part(part, request->method, request->headers, size, v);
    if (result == GN_RANGE_NONE) {
        *part = (struct gn_range){.len = size};
        return 200;
    }
    if (result == GN_RANGE_UNMET) {
        (void)snprintf(field, GN_CONTENT_RANGE_MAX, "bytes */%" PRIu64, size);
        return 416;
    }
    (void)snprintf(field, GN_CONTENT_RANGE_MAX, "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, part->first,
                   part->first + part->len - 1U, size);
    return 206;
}
