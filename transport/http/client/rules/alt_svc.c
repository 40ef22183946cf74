/* transport/http/client/rules/alt_svc.c - parses HTTP/3 advertisements in the Alt-Svc field. */
#include "transport/http/client/rules/alt_svc.h"

#include <string.h>

#include "transport/http/http.h"

#define MAX_AGE_S 86400U /* Default lifetime of an Alt-Svc advertisement in seconds (RFC 7838 section 3.1). */
#define MAX_AGE_MAX (UINT64_C(365) * 86400U)

/* Removes the text up to the first `mark` from *rest and returns that text without surrounding whitespace. */
static struct gn_slice cut_before_mark(struct gn_slice *rest, char mark)
{
    const uint8_t *at = rest->len > 0 ? memchr(rest->data, mark, rest->len) : NULL;
    const size_t len = at ? (size_t)(at - rest->data) : rest->len;
    const struct gn_slice first = gn_slice_of(rest->data, len);
    const size_t skip = at ? len + 1 : len;
    *rest = gn_slice_of(rest->data + skip, rest->len - skip);
    return gn_http_trim(first);
}

static struct gn_slice strip_quotes(struct gn_slice s)
{
    bool quoted = s.len >= 2 && s.data[0] == '"' && s.data[s.len - 1] == '"';
    return quoted ? gn_slice_of(s.data + 1, s.len - 2) : s;
}

static bool read_port(uint16_t *out, struct gn_slice authority)
{
    uint64_t n;
    if (authority.len < 2 || authority.data[0] != ':' ||
        gn_http_number(&n, gn_slice_of(authority.data + 1, authority.len - 1)) || n == 0 || n > UINT16_MAX)
        return false;
    *out = (uint16_t)n;
    return true;
}

bool gn_alt_svc_read(struct gn_alt_svc *out, struct gn_slice value)
{
    struct gn_slice one;
    if (gn_http_slice_is(gn_http_trim(value), "clear")) {
        *out = (struct gn_alt_svc){.port = 0};
        return true;
    }
    while (gn_http_list_next(&one, &value)) {
        struct gn_alt_svc found = {.max_age_s = MAX_AGE_S};
        struct gn_slice service = cut_before_mark(&one, ';');
        uint64_t age;
        if (!gn_http_slice_is(cut_before_mark(&service, '='), "h3") ||
            !read_port(&found.port, strip_quotes(gn_http_trim(service))))
            continue;
        while (one.len > 0) {
            struct gn_slice parameter = cut_before_mark(&one, ';');
            if (gn_http_slice_is(cut_before_mark(&parameter, '='), "ma") &&
                !gn_http_number(&age, strip_quotes(gn_http_trim(parameter))))
                found.max_age_s = age < MAX_AGE_MAX ? age : MAX_AGE_MAX;
        }
        *out = found;
        return true;
    }
    return false;
}
