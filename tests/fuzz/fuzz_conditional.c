/* tests/fuzz/fuzz_conditional.c - conditions, ranges and dates of a request: a part lies inside of what there is, and
 * one that is sent has passed every condition.
 *
 * The first byte is the size of the representation; then lines "Name: value".
 */
#include <string.h>

#include "base/check.h"
#include "tests/support/fuzz.h"
#include "transport/http/http.h"
#include <ghostnet/http_server.h>

#define FIELDS_MAX 16U

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_http_header fields[FIELDS_MAX];
    struct gn_http_headers headers = {fields, 0};
    const struct gn_validators v = {.tag = gn_slice_str("t"), .modified = 784111777, .dated = true};
    struct gn_range part;
    if (size == 0)
        return 0;
    const uint64_t len = data[0];
    for (size_t at = 1; at < size && headers.len < FIELDS_MAX;) {
        const uint8_t *end = memchr(data + at, '\n', size - at);
        size_t line = end ? (size_t)(end - data) - at : size - at;
        const uint8_t *colon = line > 0 ? memchr(data + at, ':', line) : NULL;
        size_t name = colon ? (size_t)(colon - data) - at : line;
        fields[headers.len++] = (struct gn_http_header){
            gn_slice_of(data + at, name),
            gn_http_trim(gn_slice_of(data + at + name + (colon ? 1 : 0), line - name - (colon ? 1 : 0)))};
        at += line + 1;
    }
    enum gn_condition get = gn_conditional_check(GN_HTTP_GET, headers, &v);
    enum gn_condition put = gn_conditional_check(GN_HTTP_PUT, headers, &v);
    GN_CHECK(put != GN_CONDITION_UNCHANGED && (get != GN_CONDITION_FAILED || put == GN_CONDITION_FAILED));
    enum gn_range_result result = gn_conditional_part(&part, GN_HTTP_GET, headers, len, &v);
    GN_CHECK(result != GN_RANGE_OK || (part.len > 0 && part.first < len && part.len <= len - part.first));
    GN_CHECK(gn_conditional_part(&part, GN_HTTP_HEAD, headers, len, &v) == GN_RANGE_NONE);
    return 0;
}
