/* tests/fuzz/fuzz_ws_origin.c - any Host and Origin, separated by a line feed: only a page of that host is allowed. */
#include <string.h>

#include "base/check.h"
#include "tests/support/fuzz.h"
#include "transport/http/uri.h"
#include "transport/ws/ws_handshake.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size > 0 ? memchr(data, '\n', size) : NULL;
    if (!end)
        return 0;
    const size_t host_len = (size_t)(end - data);
    const struct gn_http_header origin = {gn_slice_str("Origin"), gn_slice_of(end + 1, size - host_len - 1U)};
    const struct gn_exchange_request request = {.host = gn_slice_of(data, host_len), .headers = {&origin, 1}};
    GN_CHECK(gn_ws_handshake_allows_origin(&request, (const char *const[]){"https://a", "*", NULL}));
    if (!gn_ws_handshake_allows_origin(&request, NULL))
        return 0;
    struct gn_slice host;
    uint16_t port = 0;
    const size_t start = origin.value.data[4] == ':' ? strlen("http://") : strlen("https://");
    GN_CHECK(gn_uri_parse_authority(&host, &port, request.host) == GN_OK && start + host.len <= origin.value.len);
    GN_CHECK(gn_http_same_letters(host, (const char *)origin.value.data + start));
    GN_CHECK(start + host.len == origin.value.len || origin.value.data[start + host.len] == ':');
    return 0;
}
