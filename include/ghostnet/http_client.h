/* include/ghostnet/http_client.h - an HTTP/1.1, HTTP/2 and HTTP/3 client, with a cookie jar. */
#ifndef GN_GHOSTNET_HTTP_CLIENT_H
#define GN_GHOSTNET_HTTP_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>
#include <ghostnet/http.h>
#include <ghostnet/tls.h>
#include <ghostnet/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gn_cookie_jar;
struct gn_http_client;
struct gn_http_response_memory;
struct gn_http_transfer;
struct uv_loop_s;

/* ---- Cookies ---- */

enum gn_cookie_same_site {
    GN_COOKIE_SITE_DEFAULT, /* The cookie has no SameSite attribute and is treated as Lax. */
    GN_COOKIE_SITE_NONE,
    GN_COOKIE_SITE_LAX,
    GN_COOKIE_SITE_STRICT,
};

#define GN_COOKIE_JAR_DOMAIN_MAX 50U
#define GN_COOKIE_JAR_MAX 3000U

/* Creates an empty jar. `alloc` must outlive the jar. Returns GN_E_NO_MEMORY if allocation fails. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_cookie_jar_new(struct gn_cookie_jar **out, const struct gn_alloc *alloc);
/* Frees the jar and its cookies. `j` may be NULL. */
GN_EXPORT void gn_cookie_jar_free(struct gn_cookie_jar *j);

struct gn_cookie {
    struct gn_slice name, value, domain, path;
    gn_wall_s expires; /* Expiry time, or GN_TIME_NEVER for a session cookie. */
    bool host_only, secure, http_only;
    enum gn_cookie_same_site same_site;
};
/* Iterates over all cookies. Start with *cursor set to 0. Returns false after the last cookie. The slices in *out
 * are valid until the jar changes. */
GN_EXPORT bool gn_cookie_jar_next(const struct gn_cookie_jar *j, size_t *cursor, struct gn_cookie *out);
/* Returns the number of stored cookies. */
GN_EXPORT size_t gn_cookie_jar_len(const struct gn_cookie_jar *j);
/* Deletes all cookies. */
GN_EXPORT void gn_cookie_jar_clear(struct gn_cookie_jar *j);

/* ---- The client ---- */

/* An HTTP/1.1, HTTP/2 and HTTP/3 client on libuv, for TCP, TLS, QUIC and
 * Unix sockets.
 *
 *       static void on_done(struct gn_http_transfer *a, enum gn_err err)
 *       {
 *           if (err)
 *               fprintf(stderr, "%s\n", a->why);
 *           else
 *               printf("%u, %zu bytes\n", a->status, a->body.len);
 *       }
 *       ...
 *       err = gn_http_client_get(client, "https://example.org/", on_done, NULL);
 *
 * The client pools connections: several per origin for HTTP/1.1, and one for HTTP/2. If a server advertises HTTP/3,
 * the client tries QUIC first and falls back to TCP. It resolves host names, races their addresses (RFC 8305),
 * verifies certificates and follows redirects. Idempotent requests are retried with backoff, and a circuit breaker
 * suspends requests to a server that keeps failing. These features can be limited or disabled per client or per
 * request.
 *
 * A program without an event loop uses gn_http_fetch instead.
 *
 * To stop, call gn_http_client_close and free the client after its callback. All functions must be called on the
 * event loop's thread. Creating a client makes the process ignore SIGPIPE, unless the program handles or blocks that
 * signal.
 */

#define GN_HTTP_NEVER GN_TIME_NEVER /* Timeout value that disables the timeout. */

/* Client configuration. Only `loop` is required. Every other field has a default for 0 or NULL. */
struct gn_http_client_config {
    /* The allocator, which must outlive the client. NULL selects the C library's allocator. */
    const struct gn_alloc *alloc;
    struct uv_loop_s *loop;        /* The libuv event loop, which must outlive the client. */
    struct gn_cookie_jar *cookies; /* The cookie jar, or NULL to ignore cookies. The caller keeps ownership. */
    const char *user_agent; /* Value of User-Agent, at most 127 bytes, or NULL to omit it. The string is copied. */
    /* TLS settings. */
    /* PEM certificates of the trusted certificate authorities. They are copied. If this is empty, the system's
     * authorities are used. */
    struct gn_slice trust;
    bool insecure; /* Disables certificate verification. Use this only in tests. */
    /* Proxy settings in the format of the environment variables with the same names, such as
     * "http://name:password@proxy:3128" and "localhost, .example.org, 10.0.0.0/8". The environment itself is not
     * read. The strings are copied and may be NULL.
     *
     * http requests are forwarded by http_proxy, and ws requests are tunneled through it. https and wss requests are
     * tunneled through https_proxy. The proxy resolves the host name, and HTTP/3 is not used.
     */
    const char *http_proxy;
    const char *https_proxy;
    const char *no_proxy; /* List of the hosts that are contacted without a proxy. It can be up to 1,023 bytes long. */
    /* Limits. A tunnel, such as a WebSocket, and a connection with an overdue PING count only towards asks_max. */
    uint32_t links_per_origin;     /* Maximum connections to one origin. 0 means 8. */
    uint32_t links_max;            /* Maximum connections in total. 0 means 256, or links_per_origin if greater. */
    uint32_t asks_max;             /* Maximum requests that are active or waiting. 0 means 4,096. */
    uint32_t streams_max;          /* Maximum concurrent requests on one HTTP/2 or HTTP/3 connection. 0 means 100. */
    size_t head_max;               /* Maximum size of a response's header section in bytes. 0 means 64 KiB. */
    size_t write_queue_max;        /* Size of a request body's send queue in bytes. 0 means 256 KiB. */
    gn_time_us connect_timeout_us; /* Time limit for name lookup, TCP and TLS together. 0 means 10 s. */
    gn_time_us idle_timeout_us;    /* Time after which an idle connection is closed. 0 means 60 s. */
    /* Number of consecutive failed requests after which requests to a server are suspended. A request fails if its
     * last attempt gets no response, or status 502, 503 or 504. A request that expires in the client's queue or during
     * the name lookup does not count. 0 means 5, and UINT32_MAX never suspends requests. */
    uint32_t failures_max;
};

struct gn_http_request {
    const char *method; /* The request method. NULL means GET, or POST if the request has a body. */
    /* An absolute URL, such as "https://example.org/a?b". A Unix socket is written as
     * "unix:/run/node.sock:/v1/status". */
    const char *url;
    /* The request's header fields. A Host field overrides the URL's host. Fields that control message framing, such
     * as Content-Length, are not allowed. */
    struct gn_http_headers headers;
    struct gn_slice body;
    /* The body is supplied through gn_http_transfer_write. The request is retried only if the connection fails
     * within the first 64 KiB of the body. It follows only redirects with status 303, and delivers the others. */
    bool streams;
    uint64_t length; /* Length of a streamed body, or 0 if it is unknown. */
    /* Requests a switch to the protocol named in the Upgrade field, using HTTP/1.1. After a 101 response, the
     * transfer is a tunnel without timeouts. on_data receives bytes, gn_http_transfer_write sends them, and
     * gn_http_transfer_end closes the tunnel after the queued bytes are sent. ws and wss URLs are allowed. For
     * WebSockets, use gn_uv_ws_client_open from <ghostnet/websocket.h> instead. */
    bool upgrade;
    enum gn_http_version version;
    gn_time_us timeout_us; /* Time limit for the entire request, including redirects and retries. 0 means 60 s. */
    /* Maximum time in which the server neither sends nor acknowledges a byte. Pauses and the waits before retries do
     * not count. 0 means no limit. */
    gn_time_us idle_timeout_us;
    /* Maximum size of a response body that is collected in memory. 0 means 16 MiB. The limit does not apply if
     * on_data is set. */
    size_t body_max;
    uint32_t redirects_max; /* Maximum number of redirects to follow. 0 means 10. */
    uint32_t tries_max;     /* Maximum number of attempts for a request that can be retried. 0 means 3. */
    bool decompress;   /* Accept gzip, br and zstd, and decompress the body. The response fields are not changed. */
    bool no_redirects; /* Deliver 3xx responses instead of following them. */
    bool downgrade;    /* Allow redirects from https to http. */
    /* Called when a->status, a->headers and a->url are available. May be NULL. */
    void (*on_head)(struct gn_http_transfer *a);
    /* Delivers a piece of the response body, which is valid only during the call. If NULL, the body is collected in
     * a->body. */
    void (*on_data)(struct gn_http_transfer *a, struct gn_slice data);
    /* Called when a streamed request body can be written, both initially and after the queue was full. */
    void (*on_room)(struct gn_http_transfer *a);
    /* Required. Called exactly once, as the last callback. `a` is freed when it returns. GN_OK means that a complete
     * response arrived, with any status. For these errors, a->why has the details:
     *   GN_E_UNREACHABLE  The host is unknown or unreachable, or requests to it are suspended.
     *   GN_E_AUTH         The TLS handshake failed, for example because a certificate is missing or not trusted.
     *   GN_E_PERMISSION   The system or a proxy denied access.
     *   GN_E_CLOSED       The connection closed before the response was complete.
     *   GN_E_MALFORMED    The response is not valid HTTP.
     *   GN_E_LIMIT        The response is too large, or there were too many redirects.
     *   GN_E_REFUSED      A redirect was unsafe.
     *   GN_E_UNSUPPORTED  The server does not support the requested HTTP version.
     * Other errors are GN_E_TIMEOUT, GN_E_CANCELLED, GN_E_NO_MEMORY, GN_E_DESCRIPTORS and GN_E_SYSTEM. */
    void (*on_done)(struct gn_http_transfer *a, enum gn_err err);
    void *app;
    /* Called for interim responses such as 100 and 103 (RFC 8297). `headers` is valid only during the call. The
     * callback must not call any function on `a`. May be NULL. */
    void (*on_interim)(struct gn_http_transfer *a, unsigned status, struct gn_http_headers headers);
};

/* A request in progress, as its callbacks see it. */
struct gn_http_transfer {
    unsigned status; /* The response status, or 0 before the response arrives. */
    /* The response fields. Like the other members, they are valid until on_done returns. */
    struct gn_http_headers headers;
    struct gn_slice body;         /* The response body. It is set in on_done if the request has no on_data. */
    struct gn_slice url;          /* The final URL, after redirects. It is also set after an error. */
    const char *why;              /* Human-readable error message. It is never NULL when on_done reports an error. */
    enum gn_http_version version; /* The HTTP version of the response. */
    /* Set when on_done reports an error and no server can have processed the request in any attempt or before any
     * redirect, so the request is safe to resend. */
    bool unseen;
    void *app;
};

/* Creates a client. Returns GN_E_INVALID if `loop` is NULL or if user_agent or a proxy setting is invalid, or
 * GN_E_MALFORMED if `trust` is not valid PEM. Returns GN_E_NO_MEMORY if allocation fails. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_client_new(struct gn_http_client **out,
                                                       const struct gn_http_client_config *config);
/* Starts a request and copies everything in `request`. Callbacks run from the event loop, never inside a function of
 * this file. If `out` is not NULL, *out receives the transfer, which is valid until on_done returns.
 *
 * Returns GN_E_INVALID if the URL, method or a field is invalid, if on_done is NULL, or if `body` is combined with
 * `streams` or `upgrade`. Returns GN_E_FULL if asks_max is reached, GN_E_UNSUPPORTED if this build lacks the HTTP
 * version, GN_E_CLOSED if the client is closing, or GN_E_NO_MEMORY. After an error, no callback is called.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_client_request(struct gn_http_transfer **out, struct gn_http_client *c,
                                                           const struct gn_http_request *request);
/* Explains why gn_http_client_request returns GN_E_INVALID. Returns a static message if the URL, the method, a field or
 * the body of `request` is invalid, and NULL otherwise. */
GN_EXPORT const char *gn_http_request_check(const struct gn_http_request *request);
/* Starts a GET request with default options and delivers the complete response to `on_done`. Returns the errors of
 * gn_http_client_request. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_client_get(struct gn_http_client *c, const char *url,
                                                       void (*on_done)(struct gn_http_transfer *a, enum gn_err err),
                                                       void *app);
/* Overrides name resolution for `host`, written as in a URL. The addresses are copied and their ports are ignored. A
 * `len` of 0 removes the override. Returns GN_E_LIMIT for more than 16 addresses or 64 hosts. Returns GN_E_NO_MEMORY
 * if allocation fails. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_client_resolve(struct gn_http_client *c, const char *host,
                                                           const struct gn_addr *addrs, size_t len);
/* Copies `cert` and presents it to every server that requests a client certificate, in any HTTP version and after
 * redirects too. Call the function again to replace the certificate. Connections that are already open are not
 * affected. Returns the errors of gn_tls_cert_read, after which the previous certificate stays in use. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_client_set_cert(struct gn_http_client *c, const struct gn_tls_cert *cert);
/* Calls `trace` with one line for each connection, request, response, header field, retry and error. NULL ends the
 * trace. A line starts with the request's number, followed by '*' for an event, '>' for output or '<' for input. It has
 * at most 1,023 printable ASCII characters and no newline. The callback must not call the client.
 *
 * Bodies are omitted. "***" replaces the passwords and parameter values in URLs, and the value of a field whose name
 * contains auth, cookie, credential, jwt, key, pass, secret, session, signature or token. Paths and WWW-Authenticate
 * are shown.
 */
GN_EXPORT void gn_http_client_set_trace(struct gn_http_client *c, void (*trace)(void *data, const char *line),
                                        void *data);
/* Returns the client's configuration with its defaults filled in. The client owns the result. */
GN_EXPORT const struct gn_http_client_config *gn_http_client_config(const struct gn_http_client *c);
/* Cancels all requests and closes all connections. Calls done(data) from the event loop when that has finished,
 * without waiting for pending name lookups. `done` may be NULL. Further calls do nothing. */
GN_EXPORT void gn_http_client_close(struct gn_http_client *c, void (*done)(void *data), void *data);
/* Frees the client. Call it only after the callback of gn_http_client_close. `c` may be NULL. */
GN_EXPORT void gn_http_client_free(struct gn_http_client *c);

/* ---- Requests in progress ---- */

/* Copies a piece of a streamed request body, or tunnel data, into the send queue. An empty queue accepts any size.
 *
 * Returns GN_E_FULL if the request has no connection yet or `data` does not fit, and on_room or on_done follows.
 * Returns GN_E_CLOSED if the body has ended, the server accepts no more data or the connection is lost, in which case
 * on_done reports the outcome. Returns GN_E_LIMIT if `data` exceeds the declared length, GN_E_INVALID if the request
 * has neither `streams` nor `upgrade` set, or GN_E_NO_MEMORY.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_transfer_write(struct gn_http_transfer *transfer, struct gn_slice data);
/* Returns the free space of the send queue in bytes. A write of up to this size is never rejected with GN_E_FULL. */
GN_EXPORT size_t gn_http_transfer_room(const struct gn_http_transfer *transfer);
/* Ends a streamed request body. If the body is shorter than its declared length, on_done reports GN_E_INVALID.
 * Does nothing if the body is not streamed or has already ended. */
GN_EXPORT void gn_http_transfer_end(struct gn_http_transfer *transfer);
/* Pauses or resumes the response. While paused, on_data and on_done are not called and flow control slows the server
 * down. */
GN_EXPORT void gn_http_transfer_pause(struct gn_http_transfer *transfer, bool paused);
/* Cancels the request. on_done is called from the event loop with `err`, or with GN_E_CANCELLED if `err` is GN_OK. */
GN_EXPORT void gn_http_transfer_cancel(struct gn_http_transfer *transfer, enum gn_err err);

struct gn_http_client_counters {
    uint64_t asks;      /* Requests started. */
    uint64_t repeated;  /* Retries, not counting first attempts. */
    uint64_t redirects; /* Redirects followed. */
    uint64_t connects;  /* Connections established. */
    uint64_t failures;  /* Connection attempts that failed. */
    uint64_t links;     /* Connections that are currently open. */
    uint64_t waiting;   /* Requests that are currently waiting for a connection. */
};
/* Copies the client's counters to *out. */
GN_EXPORT void gn_http_client_counters(struct gn_http_client_counters *out, const struct gn_http_client *c);

/* ---- Blocking requests ---- */

/* The result of gn_http_fetch. Its pointers are valid until gn_http_response_fini, even after the client is freed. */
struct gn_http_response {
    unsigned status; /* The response status, or 0 if no response has arrived. */
    enum gn_http_version version;
    struct gn_http_headers headers;
    const char *body; /* The body, followed by a zero byte. It is empty if the request has on_data. */
    size_t body_len;
    const char *url; /* The final URL, after redirects. It is empty if the request could not start. */
    bool unseen;     /* The request has failed and no server can have processed it, so it is safe to resend. */
    char why[256];   /* The error message, or an empty string after success. */
    struct gn_http_response_memory *memory; /* Private. */
};

/* Sends a request, and blocks until the response is complete. `c` is a client from gn_http_blocking_new, which keeps
 * its connections for later calls, or NULL for a temporary client with the defaults. All callbacks of `request` are
 * optional, and run inside this call. Always fills *out, which the caller passes to gn_http_response_fini.
 *
 * Returns GN_OK if a complete response arrived, with any status. Returns GN_E_INVALID for a client from
 * gn_http_client_new, and inside a callback of `c`. The other errors are those of gn_http_client_request and on_done.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_fetch(struct gn_http_response *out, struct gn_http_client *c,
                                                  const struct gn_http_request *request);
/* Frees the memory of a response with the client's allocator, and empties the response. */
GN_EXPORT void gn_http_response_fini(struct gn_http_response *response);
/* Creates a client with a private event loop, which runs only inside the functions of this section. One thread at a
 * time may use the client. `config` may be NULL. Returns GN_E_INVALID if config->loop is set, GN_E_DESCRIPTORS if the
 * loop cannot be created, or an error of gn_http_client_new.
 *
 * After a fork() outside the client's callbacks, the child opens its own connections. The inherited connections stay
 * unused, and keep their memory and descriptors until the child calls exec or exits. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_blocking_new(struct gn_http_client **out,
                                                         const struct gn_http_client_config *config);
/* Runs the requests that gn_http_client_request has started concurrently, and blocks until all have ended. Callbacks
 * may start further requests. Returns GN_E_INVALID for a client from gn_http_client_new, and inside a callback of `c`.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_blocking_wait(struct gn_http_client *c);
/* Cancels the remaining requests of a client from gn_http_blocking_new, and frees the client. Do not call this function
 * inside a callback of `c`. `c` may be NULL. */
GN_EXPORT void gn_http_blocking_free(struct gn_http_client *c);

/* ---- URLs and credentials ---- */

/* These functions write a C string to `out`, which has space for `cap` bytes. They return GN_E_LIMIT if the result
 * does not fit. After any error, the string is empty. They may be called from any thread.
 */

/* Resolves `reference`, such as "../b?c", against the absolute URL `base` (RFC 3986 section 5), and removes the
 * fragment. `out` may be `base`. Returns GN_E_INVALID if a URL is malformed, or has a scheme that the client lacks. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_url_join(char *out, size_t cap, const char *base, const char *reference);
/* Percent-encodes `text` for one path segment, or for a name or value in a query or form. A byte needs up to three
 * characters. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_url_escape(char *out, size_t cap, struct gn_slice text);
/* Writes the value of an Authorization field for Basic authentication (RFC 7617). Returns GN_E_INVALID if `user`
 * contains a colon. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_http_basic_auth(char *out, size_t cap, const char *user, const char *password);

/* ---- Deprecated aliases, kept for source compatibility ---- */

/* NOLINTBEGIN(readability-identifier-naming) */
#define gn_http_ask gn_http_transfer
#define gn_http_ask_write gn_http_transfer_write
#define gn_http_ask_room gn_http_transfer_room
#define gn_http_ask_end gn_http_transfer_end
#define gn_http_ask_pause gn_http_transfer_pause
#define gn_http_ask_cancel gn_http_transfer_cancel
#define gn_http_client_ask gn_http_client_request
/* NOLINTEND(readability-identifier-naming) */

#ifdef __cplusplus
}
#endif

#endif
