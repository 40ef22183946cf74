/* include/ghostnet/web.h - HTTP/1.1, 2 and 3 and WebSocket, servers and clients, on a libuv loop of the program's own.
 *
 *     static void hello(struct gn_exchange *x, const struct gn_router_match *match)
 *     {
 *         (void)match;
 *         gn_exchange_respond(x, 200, (struct gn_http_headers){0}, gn_slice_str("hello\n"));
 *     }
 *     ... with <uv.h>
 *     const struct gn_uv_app_route route = {GN_HTTP_GET, "/", hello, NULL};
 *     const struct gn_uv_app_config config = {.loop = uv_default_loop(), .routes = &route, .routes_len = 1};
 *     gn_addr_parse(&addr, "127.0.0.1:8080", 14) || gn_uv_app_serve(&config, &addr, NULL);
 *
 * | for                                              | see                                      |
 * | ------------------------------------------------ | ---------------------------------------- |
 * | a whole server: routes, TLS, an end on SIGTERM   | transport/http/middleware/uv_app.h           |
 * | its parts: listening, limits, certificates       | transport/http/server/uv_http_server.h   |
 * | a loop for each core                             | transport/http/server/uv_http_threads.h  |
 * | files of a folder                                | transport/http/server/uv_http_files.h    |
 * | If-Match and the other conditions                | transport/http/conditional.h             |
 * | a reverse proxy                                  | transport/proxy/uv_proxy.h               |
 * | requests to servers, cookies                     | transport/http/client/uv_http_client.h   |
 * | WebSockets, at the server and as a client        | transport/ws/uv_ws.h, uv_ws_client.h     |
 * | certificates and keys                            | transport/tls/os_cert.h, tls_cred.h      |
 *
 * Programs include this file alone, as C or C++; the paths above are where a function is described.
 * docs/guides/library.md has whole programs.
 *
 * Life, threads, purity: each of these files says so; mostly the loop's thread.
 */
#ifndef GN_GHOSTNET_WEB_H
#define GN_GHOSTNET_WEB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>

#ifdef __cplusplus
extern "C" {
#endif

#include "transport/http/client/uv_http_client.h"
#include "transport/http/conditional.h"
#include "transport/http/cookie/cookie_jar.h"
#include "transport/http/middleware/uv_app.h"
#include "transport/http/server/uv_http_files.h"
#include "transport/http/server/uv_http_server.h"
#include "transport/http/server/uv_http_threads.h"
#include "transport/http/speaks.h"
#include "transport/proxy/uv_proxy.h"
#include "transport/tls/os_cert.h"
#include "transport/tls/tls_cred.h"
#include "transport/ws/uv_ws.h"
#include "transport/ws/uv_ws_client.h"

#ifdef __cplusplus
}
#endif

#endif
