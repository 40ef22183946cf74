/* transport/http/speaks.h - reports which HTTP versions this build supports.
 *
 * The CMake options -DGN_HTTP2=OFF and -DGN_HTTP3=OFF remove a version. The functions may be called from any thread.
 */
#ifndef GN_TRANSPORT_HTTP_SPEAKS_H
#define GN_TRANSPORT_HTTP_SPEAKS_H

#include <stdbool.h>
#include <stddef.h>

enum gn_http_version {
    /* Negotiate: HTTP/3 if the server advertises it and QUIC works, otherwise HTTP/2 if ALPN selects it, otherwise
     * HTTP/1.1. */
    GN_HTTP_ANY,
    GN_HTTP_1, /* HTTP/1.1 only. */
    GN_HTTP_2, /* HTTP/2 only. Without TLS, the client uses prior knowledge. */
    GN_HTTP_3, /* HTTP/3 over QUIC, for https URLs only. */
};

/* Returns true if this build supports `version`. GN_HTTP_ANY and GN_HTTP_1 are always supported. */
bool gn_http_speaks(enum gn_http_version version);
/* Points *names to a static array of the ALPN names (RFC 7301) of the supported TCP-based versions, and returns
 * their number. The preferred version is first, and "http/1.1" is always last. */
size_t gn_http_alpn(const char *const **names);

#endif
