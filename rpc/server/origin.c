/* rpc/server/origin.c - validates and normalizes web origins. */
#include "rpc/server/origin.h"

#include <stdio.h>
#include <string.h>

#include "transport/http/uri.h"

bool gn_origin_parse(char out[GN_ORIGIN_TEXT_MAX], struct gn_slice url)
{
    if (url.len == 0 || url.len >= GN_ORIGIN_TEXT_MAX)
        return false;
    const size_t len = url.data[url.len - 1U] == '/' ? url.len - 1U : url.len;
    for (size_t i = 0; i < len; i++)
        out[i] = (char)(url.data[i] >= 'A' && url.data[i] <= 'Z' ? url.data[i] - 'A' + 'a' : url.data[i]);
    out[len] = '\0';

    const bool secure = strncmp(out, "https://", 8) == 0;
    if (!secure && strncmp(out, "http://", 7) != 0)
        return false;
    const size_t start = secure ? 8 : 7;
    struct gn_slice host;
    uint16_t port;
    if (start + strspn(out + start, "abcdefghijklmnopqrstuvwxyz0123456789._-:[]") != len ||
        gn_uri_parse_authority(&host, &port, gn_slice_str(out + start)) || host.len == 0)
        return false;
    const size_t end = start + host.len;
    out[end] = '\0';
    if (port != 0 && port != (secure ? 443 : 80))
        (void)snprintf(out + end, GN_ORIGIN_TEXT_MAX - end, ":%u", (unsigned)port);
    return port != 0 || end == len;
}
