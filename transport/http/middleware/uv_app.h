/* transport/http/middleware/uv_app.h - an application of routes and chains, for a server of transport/http/server.
 *
 * Life: gn_uv_app_new, servers with gn_uv_app_on_request, gn_uv_app_close after they were drained. Threads: the loop's.
 * Purity: none (a libuv timer, randomness).
 *
 *     static const struct gn_uv_app_route routes[] = {
 *         {GN_HTTP_GET, "/notes/{id}", read_note, NULL},
 *         {GN_HTTP_PUT, "/notes/{id}", write_note, writers_only},
 *     };
 *     const struct gn_uv_app_config config = {
 *         .loop = loop, .alloc = alloc, .chain = chain, .routes = routes, .routes_len = 2};
 *     struct gn_uv_http_server_config server = {.on_request = gn_uv_app_on_request, .app = app, ...};
 */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_UV_APP_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_UV_APP_H

#include "transport/http/middleware/builtin.h"
#include "transport/http/router.h"

struct gn_uv_app;
struct uv_loop_s;

#define GN_UV_APP_ROUTES_MAX 128U

struct gn_uv_app_route {
    enum gn_http_method method; /* GET answers HEAD too */
    const char *pattern;        /* transport/http/router.h */
    /* x->handler has an on_close that does nothing: set your own if you answer later. match lives as long as the call.
     */
    void (*handle)(struct gn_exchange *x, const struct gn_router_match *match);
    const struct gn_middle *chain; /* after the application's; NULL: none */
};

struct gn_uv_app_config {
    struct uv_loop_s *loop; /* borrowed, as all of it */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const struct gn_middle *chain; /* for every request, also those without a route; NULL: none */
    const struct gn_uv_app_route *routes;
    size_t routes_len;
    void *data; /* gn_uv_app_data */
    /* For gn_uv_app_serve: PEM files, the certificate followed by those that lead to an authority. Then it speaks HTTPS
     * alone: HTTP/1.1 and 2 on the TCP port, HTTP/3 on the UDP port of the same number. On SIGHUP they are read again;
     * what is no good changes nothing. NULL: HTTP. */
    const char *tls_cert, *tls_key;
};

/* NO_MEMORY, SYSTEM (no randomness); LIMIT: too many routes. */
GN_MUST_CHECK enum gn_err gn_uv_app_new(struct gn_uv_app **out, const struct gn_uv_app_config *config);
/* For gn_uv_http_server_config, with the application as its `app`. Unknown paths and methods are answered with problem
 * documents, OPTIONS with what is allowed. */
void gn_uv_app_on_request(struct gn_exchange *x);
/* A whole program: listens on addr (port 0 picks one), tells `ready` where, and serves until SIGTERM or SIGINT; then
 * lets answers in flight finish and closes WebSockets, five seconds at most. Runs config->loop until nothing is left in
 * it. Errors of gn_uv_app_new, of gn_os_cert_read, and of listening: IN_USE, PERMISSION, ... */
GN_MUST_CHECK enum gn_err gn_uv_app_serve(const struct gn_uv_app_config *config, const struct gn_addr *addr,
                                          void (*ready)(const struct gn_addr *bound));
/* The config's data. */
void *gn_uv_app_data(const struct gn_exchange *x);
/* No exchange may be open any more. The loop must run once more. NULL is fine. */
void gn_uv_app_close(struct gn_uv_app *a);

#endif
