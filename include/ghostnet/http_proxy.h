/* include/ghostnet/http_proxy.h - a reverse proxy for HTTP and WebSocket. */
#ifndef GN_GHOSTNET_HTTP_PROXY_H
#define GN_GHOSTNET_HTTP_PROXY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>
#include <ghostnet/http_server.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gn_uv_proxy;

/* ---- The proxy ---- */

/* A reverse proxy that forwards requests of any HTTP version to upstream servers.
 *
 *       static void on_request(struct gn_exchange *x)
 *       {
 *           gn_uv_proxy_answer(x->server_app, x);
 *       }
 *
 * Bodies are streamed in both directions with back-pressure and little buffering. WebSockets are forwarded too, even
 * from HTTP/2 or HTTP/3 clients to an HTTP/1.1 server. Each request goes to the least busy healthy server.
 *
 * A failed request is sent to another server if none of its body was sent, and it either was not processed or is
 * idempotent (RFC 9110 section 9.2.2). Otherwise the client gets 502, or 504 after a timeout, or 503 if the proxy is
 * overloaded.
 *
 * The path is forwarded as it arrived, and a path with a "." or ".." segment gets 400. An upstream server may treat
 * "%2F" and "//" as one slash, although the router does not. If a route in front of the proxy protects some of that
 * server's paths, refuse those two spellings too.
 *
 * To stop, drain the HTTP server, call gn_uv_proxy_close, and free the proxy after its callback. All functions must
 * be called on the event loop's thread.
 */

#define GN_UV_PROXY_SERVERS_MAX 64U

struct gn_uv_proxy_server {
    /* The upstream server's URL, such as "http://10.0.0.1:8080", "https://app.example" or "unix:/run/app.sock". The
     * string is copied. */
    const char *origin;
    /* The HTTP version to use. Normally GN_HTTP_ANY. Use GN_HTTP_2 for a server that supports HTTP/2 without TLS. */
    enum gn_http_version version;
};

struct gn_uv_proxy_config {
    const struct gn_alloc *alloc; /* The allocator, which must outlive the proxy. */
    /* Log that reports when an upstream server fails or recovers, or NULL. The caller keeps ownership. */
    const struct gn_log *log;
    struct uv_loop_s *loop; /* The libuv event loop, which must outlive the proxy. */
    /* The upstream servers. There must be between 1 and GN_UV_PROXY_SERVERS_MAX of them. */
    const struct gn_uv_proxy_server *servers;
    size_t servers_len;
    /* The token that names this proxy in Via. It is copied and must be unique. NULL generates a random name. */
    const char *name;
    bool behind; /* Another proxy is in front of this one, so incoming Forwarded fields are trusted and passed on. */
    /* PEM certificates of the trusted certificate authorities. If this is empty, the system's authorities are used. */
    struct gn_slice trust;
    bool insecure;         /* Disables verification of upstream certificates. Use this only in tests. */
    uint64_t body_max;     /* Maximum size of a request body in bytes. 0 means no limit. */
    uint32_t requests_max; /* Maximum concurrent requests, including WebSockets. 0 means 4,096. */
    /* Maximum connections per upstream server, without open WebSockets. 0 means requests_max, so no request waits. */
    uint32_t links_per_server;
    gn_time_us connect_timeout_us; /* Time limit for connecting to an upstream server. 0 means 3 s. */
    gn_time_us timeout_us;         /* Maximum time without sending or receiving a byte. 0 means 60 s. */
    /* Path for health checks, or NULL for none. A status below 400 means healthy. The string is copied. */
    const char *health;
    gn_time_us health_every_us; /* Interval between health checks. 0 means 5 s. */
};

/* Creates a proxy. Returns GN_E_INVALID if the number of servers is out of range, or if an origin, a version, the name
 * or the health path is invalid. Also returns the errors of gn_http_client_new. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_proxy_new(struct gn_uv_proxy **out, const struct gn_uv_proxy_config *config);
/* Takes over `x` and forwards the request. Call it inside on_request. Failures are reported to the client as error
 * responses. */
GN_EXPORT void gn_uv_proxy_answer(struct gn_uv_proxy *p, struct gn_exchange *x);
/* Cancels the remaining requests. Calls done(data) from the event loop when that has finished. `done` may be NULL.
 * Further calls do nothing. */
GN_EXPORT void gn_uv_proxy_close(struct gn_uv_proxy *p, void (*done)(void *data), void *data);
/* Frees the proxy. Call it only after the callback of gn_uv_proxy_close. `p` may be NULL. */
GN_EXPORT void gn_uv_proxy_free(struct gn_uv_proxy *p);

#ifdef __cplusplus
}
#endif

#endif
