/* transport/http/speaks.c - reports the supported HTTP versions. cmake/GnParts.cmake defines GN_HTTP2 and GN_HTTP3
 * for this file only. */
#include <ghostnet/http.h>

bool gn_http_speaks(enum gn_http_version version)
{
    return version == GN_HTTP_2   ? GN_HTTP2
           : version == GN_HTTP_3 ? GN_HTTP3
                                  : version == GN_HTTP_ANY || version == GN_HTTP_1;
}

size_t gn_http_alpn(const char *const **names)
{
    static const char *const all[] = {"h2", "http/1.1"};
    *names = all + !GN_HTTP2;
    return 1 + GN_HTTP2;
}
