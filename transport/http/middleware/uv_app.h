/* transport/http/middleware/uv_app.h - a web application built from routes and middleware chains.
 *
 * Create the application with gn_uv_app_new and pass gn_uv_app_on_request to one or more servers. Close the
 * application after the servers have drained. All functions must be called on the event loop's thread.
 *
 *       static const struct gn_uv_app_route routes[] = {
 *           {GN_HTTP_GET, "/notes/{id}", read_note, NULL},
 *           {GN_HTTP_PUT, "/notes/{id}", write_note, writers_only},
 *       };
 *       const struct gn_uv_app_config config = {
 *           .loop = loop, .alloc = alloc, .chain = chain, .routes = routes, .routes_len = 2};
 *       struct gn_uv_http_server_config server = {.on_request = gn_uv_app_on_request, .app = app, ...};
 */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_UV_APP_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_UV_APP_H

#include "transport/http/middleware/builtin.h"
#include "transport/http/router.h"

struct gn_uv_app;
struct uv_loop_s;

#define GN_UV_APP_ROUTES_MAX 128U

struct gn_uv_app_route {
    enum gn_http_method method; /* A GET route also matches HEAD requests. */
    const char *pattern;        /* Path pattern, as described in transport/http/router.h. */
    /* Handles a matching request. `match` is valid only during the call. The default x->handler ignores on_close, so
     * set your own handler if you respond later. */
    void (*handle)(struct gn_exchange *x, const struct gn_router_match *match);
    const struct gn_middle *chain; /* Middleware that runs after the application's chain, or NULL. */
};

struct gn_uv_app_config {
    struct uv_loop_s *loop; /* Borrowed, like every pointer in this struct. */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const struct gn_middle *chain; /* Middleware for every request, including requests without a route, or NULL. */
    const struct gn_uv_app_route *routes;
    size_t routes_len;
    void *data; /* Application pointer, returned by gn_uv_app_data. */
    /* Paths of the PEM certificate chain and private key for gn_uv_app_serve, or NULL for plain HTTP. With a
     * certificate, the server offers only HTTPS: HTTP/1.1 and HTTP/2 on the TCP port, and HTTP/3 on the UDP port
     * with the same number. SIGHUP reloads both files. If they are invalid, the old certificate stays in use. */
    const char *tls_cert, *tls_key;
};

/* Creates an application. Copies `config`, but not the objects that it points to. Returns GN_E_LIMIT if there are
 * more than GN_UV_APP_ROUTES_MAX routes, GN_E_SYSTEM if no random seed is available, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_uv_app_new(struct gn_uv_app **out, const struct gn_uv_app_config *config);
/* The on_request callback for a server whose `app` is the application. Unknown paths and methods get a problem
 * document. An OPTIONS request without its own route gets the list of allowed methods. */
void gn_uv_app_on_request(struct gn_exchange *x);
/* Runs a complete server on `addr` until SIGTERM or SIGINT. Port 0 selects a free port. `ready`, if not NULL,
 * receives the bound address. On shutdown, responses in progress and WebSockets get up to five seconds to finish.
 * Runs config->loop until it has no more work.
 *
 * Returns the errors of gn_uv_app_new, gn_os_cert_read and gn_uv_http_server_listen_tcp, such as GN_E_IN_USE and
 * GN_E_PERMISSION.
 */
GN_MUST_CHECK enum gn_err gn_uv_app_serve(const struct gn_uv_app_config *config, const struct gn_addr *addr,
                                          void (*ready)(const struct gn_addr *bound));
/* Returns the `data` pointer from the configuration of the application that handles `x`. */
void *gn_uv_app_data(const struct gn_exchange *x);
/* Closes the application. No exchange may still be open. The event loop must run once more to free the memory. `a`
 * may be NULL. */
void gn_uv_app_close(struct gn_uv_app *a);

#endif
