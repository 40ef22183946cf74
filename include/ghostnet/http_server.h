/* include/ghostnet/http_server.h - HTTP/1.1, HTTP/2 and HTTP/3 servers, with routing, middleware and static files. */
#ifndef GN_GHOSTNET_HTTP_SERVER_H
#define GN_GHOSTNET_HTTP_SERVER_H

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

struct gn_exchange;
struct gn_exchange_carrier;
struct gn_middle_exchange;
struct gn_ratelimit_table;
struct gn_tls_cred;
struct gn_uv_app;
struct gn_uv_http_server;
struct gn_uv_http_threads;
struct gn_uv_remote;
struct gn_uv_ws;
struct uv_loop_s;

/* ---- Requests and responses ---- */

/* One HTTP request and its response, as a handler sees them in every HTTP version.
 *
 * The carrier, which is the server's implementation of an HTTP version, owns the exchange. An exchange is valid from
 * the server's on_request callback until the handler's on_close returns. on_close is called exactly once and is
 * always the last callback. All functions must be called on the server's event loop thread.
 *
 * In on_request, the handler sets x->handler and x->app. It can respond immediately or later, in one of three ways:
 *   gn_exchange_respond               sends a complete response
 *   gn_exchange_start, _write, _end   stream a response, with back-pressure
 *   gn_exchange_tunnel                switches to a bidirectional byte stream (WebSocket)
 *
 * To receive the request body, call gn_exchange_collect or gn_exchange_stream inside on_request. Otherwise the
 * server discards the body, or closes the connection if the body is long. If the client disconnects first, on_close
 * is called with complete = false, and the handler must drop every reference to the exchange.
 *
 * A header field cannot be sent if it is malformed, or if it is Content-Length, Transfer-Encoding, Connection or
 * Keep-Alive. The server sets these four fields itself, so omit them when you forward another server's response.
 *
 * After the response has ended, and inside on_close, the functions that send return GN_E_CLOSED or do nothing.
 */

#define GN_EXCHANGE_UNKNOWN UINT64_MAX /* Length value for a body whose size is not known in advance. */

struct gn_exchange_request {
    enum gn_http_method method;
    struct gn_slice method_text;
    struct gn_slice target; /* The request target exactly as the client sent it. */
    struct gn_slice path;   /* The path of the target, still percent-encoded. */
    struct gn_slice query;
    struct gn_slice host; /* The requested authority, as "host" or "host:port". */
    struct gn_http_headers headers;
    bool has_body;
    uint64_t body_len;      /* Body length in bytes, or GN_EXCHANGE_UNKNOWN if the client did not declare it. */
    struct gn_slice tunnel; /* Protocol requested in Upgrade or :protocol (RFC 8441), or empty if there is none. */
    /* True if the request is an HTTP/2 or HTTP/3 extended CONNECT (RFC 8441). `method` is then GET, so that the same
     * routes match as in HTTP/1.1. */
    bool tunnel_is_connect;
    const char *version;  /* The HTTP version: "1.0", "1.1", "2" or "3". */
    bool from_unix;       /* The request arrived through a Unix socket. */
    bool secure;          /* The request arrived over TLS or QUIC. */
    struct gn_addr peer;  /* The client's address. The family is GN_ADDR_NONE for a Unix socket. */
    struct gn_addr local; /* The local address on which the request arrived. */
};

/* The callbacks of a request handler. A callback that the handler does not need may be NULL. */
struct gn_exchange_handler {
    /* Delivers the complete request body after gn_exchange_collect. `body` is valid only during the call. */
    void (*on_body)(struct gn_exchange *x, struct gn_slice body);
    /* Delivers a piece of the request body after gn_exchange_stream. `data` is valid only during the call. on_end
     * follows the last piece. */
    void (*on_data)(struct gn_exchange *x, struct gn_slice data);
    void (*on_end)(struct gn_exchange *x);
    /* Called when the send queue has space again, after a write was rejected or filled more than half of the queue. */
    void (*on_room)(struct gn_exchange *x);
    /* Called once when the server drains, if the response has not ended. An event stream, a long poll or a tunnel
     * should end soon, because the server aborts it at the drain deadline. */
    void (*on_drain)(struct gn_exchange *x);
    /* Called last, when the exchange ends. `complete` is true if the handler has ended the response and all of it was
     * passed to the operating system. */
    void (*on_close)(struct gn_exchange *x, bool complete);
};

struct gn_exchange {
    struct gn_exchange_request request; /* The slices in the request stay valid until on_close. */
    const struct gn_exchange_handler *handler;
    void *app;        /* Free for the handler's use. */
    void *server_app; /* The `app` pointer from the server's configuration. */
    /* The remaining fields are private to the library. */
    const struct gn_exchange_carrier *carrier;
    bool started;
    bool ended;
    bool bodyless; /* Body bytes are discarded because the request is HEAD or the status is 204 or 304. */
    uint64_t left; /* Body bytes still to be written, if the response has a declared length. */
    struct gn_middle_exchange *middle; /* Middleware state, or NULL if no middleware has run. */
    void (*on_closed)(struct gn_exchange *x, bool complete);
};
/* Responds with a problem document (RFC 9457). `detail` is UTF-8 text or NULL, and is truncated to 400
 * bytes. May call on_close before returning. */
GN_EXPORT void gn_exchange_refuse(struct gn_exchange *x, unsigned status, const char *detail);

/* Requests the complete body, which is delivered to on_body. Call this function inside on_request, or inside a route's
 * handler.
 *
 * If the body is longer than `max` bytes, on_close is called with complete = false and the server responds with 413,
 * including any fields added by middleware. To apply one limit to many handlers before they start work, use
 * gn_middle_body. If the request has no body, on_body receives an empty slice. on_body may be called before this
 * function returns. Returns GN_E_INVALID if x->handler lacks the callbacks that receive the body, or GN_E_NO_MEMORY if
 * 100 Continue cannot be queued.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_exchange_collect(struct gn_exchange *x, uint64_t max);
/* Works like gn_exchange_collect, but delivers the body in pieces to on_data and then calls on_end. If the request
 * has no body, on_end may be called before this function returns. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_exchange_stream(struct gn_exchange *x, uint64_t max);
/* Pauses or resumes delivery of the request body. While paused, on_data and on_end are not called and flow control
 * slows the client down. */
GN_EXPORT void gn_exchange_pause(struct gn_exchange *x, bool paused);

/* Sends an interim (1xx) response, such as 103 with Link fields (RFC 8297). The response is silently dropped for
 * HTTP/1.0 clients and after 16 interim responses. Never invokes a callback. Returns GN_E_INVALID if `status` is 101 or
 * not between 100 and 199, a field cannot be sent, or the response has started. Returns GN_E_NO_MEMORY if allocation
 * fails. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_exchange_inform(struct gn_exchange *x, unsigned status,
                                                       struct gn_http_headers headers);

/* Sends a complete response and ends the exchange. Copies `headers` and `body`. Does nothing if the response has
 * already ended, and aborts a streamed response that is in progress.
 *
 * The body is omitted for status 204 and 304, and for HEAD requests, which still get its length. If `status` is not
 * between 200 and 599, or a header field cannot be sent, the client gets status 500 instead. on_close may be called
 * before this function returns, so do not use `x` afterwards.
 */
GN_EXPORT void gn_exchange_respond(struct gn_exchange *x, unsigned status, struct gn_http_headers headers,
                                   struct gn_slice body);

/* Starts a streamed response by sending its status and header fields. Date and Server fields in `headers` override
 * the server's own. `length` is the body length, or GN_EXCHANGE_UNKNOWN. Never invokes a callback. Returns GN_E_INVALID
 * if `status` is not between 200 and 599, `length` exceeds INT64_MAX, a field cannot be sent, or the response has
 * already started. Returns GN_E_NO_MEMORY if allocation fails. After an error, nothing was sent. HTTP/2 resets the
 * stream if the fields exceed about 64 KiB.
 *
 * The response to a HEAD request is complete with its header fields, so on_close follows from the event loop. A
 * handler that has not called gn_exchange_end by then gets complete = false, as after a disconnect. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_exchange_start(struct gn_exchange *x, unsigned status,
                                                      struct gn_http_headers headers, uint64_t length);
/* Accepts the protocol switch in request.tunnel and sends `headers` with the acceptance. Never invokes a callback.
 *
 * Afterwards, on_data delivers the client's raw bytes and gn_exchange_write sends raw bytes. gn_exchange_pause and
 * on_room work as they do for a body. gn_exchange_end closes the tunnel after the queued bytes are sent. If the
 * client closes its side, on_close is called.
 *
 * Returns GN_E_UNSUPPORTED if the client did not request a tunnel, GN_E_INVALID if a field cannot be sent or x->handler
 * has no on_data, or GN_E_NO_MEMORY. After an error, the response has not started.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_exchange_tunnel(struct gn_exchange *x, struct gn_http_headers headers);
/* Copies `data` into the send queue. Never invokes a callback. An empty queue accepts any size. Otherwise, the call
 * returns GN_E_FULL if `data` exceeds gn_exchange_room, and on_room or on_close follows. A response without a body
 * (HEAD, 204 or 304) discards the data and ends.
 *
 * Returns GN_E_INVALID before the response has started. Returns GN_E_LIMIT if `data` exceeds the declared length.
 * Returns GN_E_NO_MEMORY if allocation fails. After an error, nothing was queued. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_exchange_write(struct gn_exchange *x, struct gn_slice data);
/* Sends the rest of a response of known length directly from a file: `len` bytes of `fd`, starting at offset `at`.
 * On success, the exchange owns and closes `fd`, and the next call must be gn_exchange_end.
 *
 * Returns GN_E_UNSUPPORTED if the connection cannot send files, as with TLS or HTTP/2. In that case, read the file
 * and use gn_exchange_write. Returns GN_E_LIMIT if `len` differs from the remaining length.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_exchange_file(struct gn_exchange *x, int fd, uint64_t at, uint64_t len);
/* Returns the free space of the send queue in bytes. A write of up to this size never returns GN_E_FULL. */
GN_EXPORT size_t gn_exchange_room(const struct gn_exchange *x);
/* Ends the response. If fewer bytes were written than declared, aborts the response so that the client notices. Does
 * nothing if the response has already ended, and aborts a response that has not started. May call on_close before
 * returning. */
GN_EXPORT void gn_exchange_end(struct gn_exchange *x);
/* Aborts the response, so that the client sees that it is incomplete. May call on_close before returning.
 * An HTTP/1.0 client on a Unix socket can detect the abort only if the response has a declared length. */
GN_EXPORT void gn_exchange_abort(struct gn_exchange *x);

/* ---- Routing ---- */

/* Matches a request's method and path against patterns such as "/v1/kv/{space}/{key}".
 *
 * A pattern is a list of segments separated by slashes. A {name} segment matches exactly one non-empty path segment,
 * which is then percent-decoded. "%2F" is therefore a slash inside a segment and never a separator. A literal segment
 * matches its raw or its decoded form, because both sides are decoded for the comparison: "/admin" also matches
 * "/%61dmin". If several routes match, the first one in the table wins.
 *
 * Warning: a check of the raw path does not agree with the router. A middleware that protects every `request.path`
 * that starts with "/admin/" misses "/%61dmin/", which reaches the same route. Put such a check into the route's chain,
 * or decide by the route that gn_router_find returns.
 *
 * A last segment {name...} matches a subtree, which is the rest of the path and may be empty. "/files/{path...}"
 * matches "/files/" and "/files/a/b", but not "/files". The request gets status 400 if the decoded rest starts with a
 * slash, or contains a ".." segment or a NUL byte.
 *
 * Warning: a handler that opens {path...} itself can reach the files of another route. "/admin%2Fa" and "/./admin/a"
 * miss a protected route "/admin/{path...}", but match "/{path...}" and name the same file. Such a handler must refuse
 * "%2F" in the raw path, and "//" and "." segments in the parameter. gn_uv_http_files_answer does that.
 *
 * The caller owns the route table and the match. The functions may be called from any thread.
 */

#define GN_ROUTER_PARAMS_MAX 4U  /* Size of the array `params`. gn_router_param also returns further parameters. */
#define GN_ROUTER_TEXT_MAX 2048U /* Maximum total size of a path's decoded parameters in bytes. */
#define GN_ROUTER_ALLOW_MAX 64U

struct gn_route {
    enum gn_http_method method; /* A GET route also matches HEAD requests. */
    const char *pattern;
    unsigned id; /* Chosen by the caller to identify the route. */
};

struct gn_router_match {
    /* 200 for a match. Otherwise 400 (invalid path), 404, 405, 414 (parameters too long) or 501 (unknown method). */
    unsigned status;
    const struct gn_route *route;                 /* The matching route, if `status` is 200. */
    struct gn_slice params[GN_ROUTER_PARAMS_MAX]; /* The first decoded parameters. They point into `text`. */
    size_t params_len;
    char allow[GN_ROUTER_ALLOW_MAX]; /* Value for the Allow field if `status` is 405, such as "GET, HEAD, PUT". */
    uint8_t text[GN_ROUTER_TEXT_MAX];
};

/* Finds the route for `method` and `path`, which is percent-encoded and has no query. Fills *out, which must not be
 * moved afterwards because it points into itself. An OPTIONS request without its own route gets status 405 with
 * `allow` filled, so the caller can respond with 204 instead. */
GN_EXPORT void gn_router_find(struct gn_router_match *out, const struct gn_route *routes, size_t routes_len,
                              enum gn_http_method method, struct gn_slice path);

/* Returns the decoded path parameter {name} or {name...}, which points into `match` and has no terminating NUL. A
 * pattern may have any number of parameters. If it has none of this name, the slice's `data` is NULL. */
GN_EXPORT struct gn_slice gn_router_param(const struct gn_router_match *match, const char *name);
/* Returns the end of the matched `path` that corresponds to the pattern's last segment. The result is percent-encoded
 * and starts with a slash, as gn_uv_http_files_answer requires. For "/files/{path...}" and "/files/a/b", it is "/a/b".
 */
GN_EXPORT struct gn_slice gn_router_subpath(const struct gn_router_match *match, struct gn_slice path);

/* Decodes the value of the query parameter `name` into `out` and stores its length in *len. Returns GN_E_NOT_FOUND
 * if the parameter is absent, GN_E_INVALID if it occurs twice, or GN_E_LIMIT if the value is longer than `cap`
 * bytes. Names of up to GN_ROUTER_TEXT_MAX bytes are decoded too, so "user[id]" finds "user%5Bid%5D=7". */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_router_query(uint8_t *out, size_t *len, size_t cap, struct gn_slice query,
                                                    const char *name);

/* ---- Conditional and range requests ---- */

/* Entity tags, preconditions and byte ranges (RFC 9110 sections 8.8.3, 13 and 14).
 *
 * The functions keep no state and may be called from any thread. Returned slices point into the input.
 */

/* Returns true if `list`, the value of an If-Match or If-None-Match field, is "*" or contains `tag`. Pass `tag`
 * without quotes. If `weak` is true, W/ tags can match too, as If-None-Match requires. If-Match requires `weak` to
 * be false. */
GN_EXPORT bool gn_conditional_has_tag(struct gn_slice list, struct gn_slice tag, bool weak);
/* Parses `value` as exactly one strong entity tag and stores the tag, without quotes, in *tag. Returns GN_E_INVALID
 * for any other input. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_conditional_one_tag(struct gn_slice *tag, struct gn_slice value);

/* Returns true if any field called `name` in `headers` matches `tag`, as defined by gn_conditional_has_tag. */
GN_EXPORT bool gn_conditional_names_tag(struct gn_http_headers headers, const char *name, struct gn_slice tag,
                                        bool weak);

/* The entity tag and modification time of the content that the server would send now. */
struct gn_validators {
    struct gn_slice tag; /* Strong entity tag without quotes, or empty if there is none. */
    gn_wall_s modified;  /* Last-Modified time, or 0 if it is unknown. */
    /* True if the content cannot have changed twice within the second `modified`, which makes that time a strong
     * validator (RFC 9110). */
    bool dated;
};

enum gn_condition {
    GN_CONDITION_HOLDS,     /* All preconditions hold, or the request has none. */
    GN_CONDITION_UNCHANGED, /* The client's copy is current. Respond with 304. */
    GN_CONDITION_FAILED,    /* A precondition failed. Respond with 412. */
};

/* Evaluates If-Match, If-Unmodified-Since, If-None-Match and If-Modified-Since for an existing resource, in the
 * order of RFC 9110 section 13.2.2. */
GN_EXPORT enum gn_condition gn_conditional_check(enum gn_http_method method, struct gn_http_headers headers,
                                                 const struct gn_validators *v);

struct gn_range {
    uint64_t first;
    uint64_t len; /* Length of the range in bytes. It is never 0. */
};

enum gn_range_result {
    /* The request has no usable Range field: it is absent, malformed, in a unit other than bytes, or lists several
     * ranges. Respond with 200 and the full content. */
    GN_RANGE_NONE,
    GN_RANGE_OK,    /* The range can be satisfied. Respond with 206. */
    GN_RANGE_UNMET, /* The range cannot be satisfied. Respond with 416. */
};

/* Evaluates the Range field of a request for a representation of `size` bytes with the strong entity tag `tag`.
 * Fills *out if the result is GN_RANGE_OK. Returns GN_RANGE_NONE if If-Range does not match or if several ranges are
 * requested, because a server may ignore Range (RFC 9110 section 14.2). */
GN_EXPORT enum gn_range_result gn_conditional_range(struct gn_range *out, struct gn_http_headers headers, uint64_t size,
                                                    struct gn_slice tag);

/* Works like gn_conditional_range, but also accepts a date in If-Range. Returns GN_RANGE_NONE unless `method` is
 * GET, because Range is defined only for GET. */
GN_EXPORT enum gn_range_result gn_conditional_part(struct gn_range *out, enum gn_http_method method,
                                                   struct gn_http_headers headers, uint64_t size,
                                                   const struct gn_validators *v);

/* ---- Middleware ---- */

/* Middleware chains, which process requests before the handler and modify
 * responses.
 *
 * A chain is an array of struct gn_middle that ends with a NULL function. Each middleware inspects the request and
 * either passes it on or responds itself. A middleware that wants to change the response registers the change in
 * advance:
 *
 *       static bool be_polite(struct gn_exchange *x, const void *config)
 *       {
 *           return gn_middle_add(x, "X-Greeting", config) == GN_OK;
 *       }
 *       static const struct gn_middle chain[] = {
 *           {gn_middle_log, NULL}, {gn_middle_compress, NULL}, {be_polite, "hello"}, {NULL, NULL}};
 *
 * Handlers work the same with or without middleware. The built-in middleware is declared below, and
 * gn_uv_app_serve combines chains with routes.
 *
 * The caller owns the chains. All functions must be called on the event loop's thread.
 */

#define GN_MIDDLE_FIELDS_MAX 16U /* Maximum number of fields that middleware can add to one response. */
#define GN_MIDDLE_TEXT_MAX 1024U /* Maximum total size of the added fields' names and values in bytes. */

/* A middleware function. Returns true to pass the request on, or false if it responds itself or waits. */
typedef bool (*gn_middle_fn)(struct gn_exchange *x, const void *config);
struct gn_middle {
    gn_middle_fn run;
    const void *config;
};

/* ---- Functions for middleware ---- */

/* Adds a field to the eventual response, whether middleware or the handler sends it. Copies `name` and `value`.
 * Returns GN_E_LIMIT if GN_MIDDLE_FIELDS_MAX or GN_MIDDLE_TEXT_MAX would be exceeded. Returns GN_E_INVALID if `name` is
 * not a field name, `value` is NULL or contains a line break, or no application handles `x`. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_middle_add(struct gn_exchange *x, const char *name, const char *value);
/* Responds with a problem document (RFC 9457), like gn_exchange_refuse. */
GN_EXPORT void gn_middle_refuse(struct gn_exchange *x, unsigned status, const char *detail);
/* Suspends the chain, for example during a database query, and holds back the request body. Always returns false, so a
 * middleware can end with `return gn_middle_wait(x)`. Later, call gn_middle_continue or send a response.
 *
 * The client may disconnect in the meantime. gn_uv_app_work and gn_uv_remote_new handle that case. A middleware that
 * waits in another way sets x->handler, and forgets the exchange in on_close.
 */
GN_EXPORT bool gn_middle_wait(struct gn_exchange *x);
/* Runs the remaining middleware and the route's handler after gn_middle_wait. A handler that the waiting middleware has
 * set is removed, and its on_close is not called. Does nothing if `x` is NULL, is not waiting or has a response. Do not
 * use `x` afterwards. */
GN_EXPORT void gn_middle_continue(struct gn_exchange *x);
/* Attaches a value, such as the authenticated user, to the request. Borrows `name`. After the handler's on_close,
 * release(value) is called, unless `release` is NULL. Returns GN_E_EXISTS if the name is in use, GN_E_INVALID if
 * `value` is NULL or no application handles `x`, or GN_E_NO_MEMORY. After an error, the caller still owns `value`. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_middle_attach(struct gn_exchange *x, const char *name, void *value,
                                                     void (*release)(void *value));
/* Returns the value that gn_middle_attach has stored under `name`, or NULL if there is none. */
GN_EXPORT void *gn_middle_attached(const struct gn_exchange *x, const char *name);

/* ---- Built-in middleware ---- */

/* The built-in middleware.
 *
 * Add a middleware to a chain as {function, &config}. The caller owns each configuration, which must outlive the
 * server. Order matters: put gn_middle_log first so that it logs rejected requests, and put limits before expensive
 * work.
 */

/* Adds X-Request-Id to the response. Reuses the client's id if it is a token of at most 64 characters, and generates
 * an id otherwise. Takes no configuration. */
GN_EXPORT bool gn_middle_request_id(struct gn_exchange *x, const void *config);
/* Logs an "http.request" event when the exchange ends, with the method, path, status, size and duration. The query
 * is never logged. Takes no configuration. */
GN_EXPORT bool gn_middle_log(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_timeout. `after_us` is measured from the arrival of the request. */
struct gn_middle_timeout {
    gn_time_us after_us;
};
/* Enforces a deadline. When it passes, the handler's on_close is called with complete = false. The client then gets
 * 504, or the response is aborted if it has already started. */
GN_EXPORT bool gn_middle_timeout(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_body. `max` is the largest accepted request body in bytes. */
struct gn_middle_body {
    uint64_t max;
};
/* Responds with 413 if the request body exceeds the limit, even if the handler would accept more. */
GN_EXPORT bool gn_middle_body(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_rate. `table` holds one token bucket per key. */
struct gn_middle_rate {
    struct gn_ratelimit_table *table;
    /* Returns the bucket key of a request. If NULL, the key is derived from the client's address. */
    uint64_t (*key)(const struct gn_exchange *x);
};
/* Limits the request rate. Responds with 429 and Retry-After if the client's token bucket is empty. The threads of one
 * application share the table safely. */
GN_EXPORT bool gn_middle_rate(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_bearer. */
struct gn_middle_bearer {
    const char *const *tokens; /* NULL-terminated list of accepted tokens. */
};
/* Responds with 401 unless the request has one of the configured bearer tokens. Tokens are compared in constant
 * time. */
GN_EXPORT bool gn_middle_bearer(struct gn_exchange *x, const void *config);
struct gn_middle_basic {
    const char *realm;
    const char *const *users; /* NULL-terminated list of "name:password" strings, each at most 128 bytes long. */
};
/* Responds with 401 unless the request has the Basic credentials of a configured user. */
GN_EXPORT bool gn_middle_basic(struct gn_exchange *x, const void *config);
/* Configuration of gn_middle_auth. `challenge` is the WWW-Authenticate value of the 401 response. NULL means "Bearer".
 */
struct gn_middle_auth {
    bool (*allows)(const struct gn_exchange *x, void *data);
    void *data;
    const char *challenge;
};
/* Calls the application's `allows` function and responds with 401 if it returns false. */
GN_EXPORT bool gn_middle_auth(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_cors. */
struct gn_middle_cors {
    /* NULL-terminated list of allowed origins. "*" allows every origin, but without credentials. */
    const char *const *origins;
    const char *methods; /* Allowed methods, such as "GET, POST". NULL means "GET, HEAD, POST". */
    /* Allowed request fields, such as "Content-Type, Authorization". NULL allows only the CORS-safelisted fields. */
    const char *headers;
    const char *expose; /* Response fields that scripts may read. NULL exposes only the CORS-safelisted fields. */
    bool credentials;
};
/* Allows cross-origin requests from the configured origins and responds to their preflight requests (Fetch
 * standard). */
GN_EXPORT bool gn_middle_cors(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_compress, which also accepts NULL for the defaults. */
struct gn_middle_compress {
    size_t min; /* Responses smaller than this many bytes are not compressed. 0 means 1 KiB. */
};
/* Compresses text, JSON and SVG responses with zstd, br or gzip, as Accept-Encoding prefers. The coding is appended
 * to a strong ETag, so "5" is sent as "5--gzip". The suffix is removed from conditional requests before the handler
 * sees them. */
GN_EXPORT bool gn_middle_compress(struct gn_exchange *x, const void *config);

/* ---- A complete application ---- */

/* A web application built from routes and middleware chains.
 *
 * gn_uv_app_run is the usual way to serve an application. To manage the servers yourself, create the application with
 * gn_uv_app_new, pass gn_uv_app_on_request to them, and close the application after they have drained. All functions
 * must be called on the event loop's thread.
 *
 *       static const struct gn_uv_app_route routes[] = {
 *           {GN_HTTP_GET, "/notes/{id}", read_note, NULL},
 *           {GN_HTTP_PUT, "/notes/{id}", write_note, writers_only},
 *       };
 *       const struct gn_uv_app_config config = {
 *           .loop = loop, .alloc = alloc, .chain = chain, .routes = routes, .routes_len = 2};
 *       struct gn_uv_http_server_config server = {.on_request = gn_uv_app_on_request, .app = app, ...};
 */

#define GN_UV_APP_ROUTES_MAX 128U

struct gn_uv_app_route {
    enum gn_http_method method; /* A GET route also matches HEAD requests. */
    const char *pattern;        /* Path pattern, as described under "Routing" above. */
    /* Handles a matching request. `match` is valid only during the call. The default x->handler ignores on_close, so
     * set your own handler if you respond later. */
    void (*handle)(struct gn_exchange *x, const struct gn_router_match *match);
    const struct gn_middle *chain; /* Middleware that runs after the application's chain, or NULL. */
};

struct gn_uv_app_config {
    /* The libuv event loop. The caller keeps ownership of it and of everything else that this struct points to. */
    struct uv_loop_s *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const struct gn_middle *chain; /* Middleware that runs for every request, even if no route matches. May be NULL. */
    const struct gn_uv_app_route *routes;
    size_t routes_len;
    void *data; /* Application pointer, returned by gn_uv_app_data. */
    /* Paths of the PEM certificate chain and private key for gn_uv_app_run, or NULL for plain HTTP. With a
     * certificate, the server offers only HTTPS: HTTP/1.1 and HTTP/2 on the TCP port, and HTTP/3 on the UDP port
     * with the same number. SIGHUP reloads both files. If they are invalid, the old certificate stays in use. */
    const char *tls_cert, *tls_key;
};

/* Creates an application. Copies `config`, but not the objects that it points to. Returns GN_E_LIMIT if there are
 * more than GN_UV_APP_ROUTES_MAX routes, GN_E_SYSTEM if no random seed is available, or GN_E_NO_MEMORY. Returns
 * GN_E_INVALID and logs the cause if the loop is NULL, a route is invalid, or a built-in middleware lacks its
 * configuration. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_app_new(struct gn_uv_app **out, const struct gn_uv_app_config *config);
/* The on_request callback for a server whose `app` is the application. Unknown paths and methods get a problem
 * document. An OPTIONS request without its own route gets the list of allowed methods. */
GN_EXPORT void gn_uv_app_on_request(struct gn_exchange *x);
/* Works like gn_uv_app_run with the default options: serves on `addr` until SIGTERM or SIGINT, and then stops within
 * five seconds. `ready`, if not NULL, receives the bound address. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_app_serve(const struct gn_uv_app_config *config, const struct gn_addr *addr,
                                                    void (*ready)(const struct gn_addr *bound));
/* Returns the `data` pointer from the configuration of the application that handles `x`. */
GN_EXPORT void *gn_uv_app_data(const struct gn_exchange *x);
/* Returns the event loop that runs `x`, or NULL if no application handles `x`. A handler must create its timers and
 * WebSockets on this loop, because each thread of an application has its own loop. */
GN_EXPORT struct uv_loop_s *gn_uv_app_loop(const struct gn_exchange *x);
/* A route handler that responds with the metrics of all threads in the Prometheus text format.
 *
 * The counter http_requests_total has the labels method, route and status. The status is "1xx" to "5xx", or "none" if
 * the client left before the response. The histogram http_response_seconds has the labels method and route, and
 * measures the time until the response starts. A request is counted when it ends. If it has reached no route, its
 * method and route are empty.
 *
 * The following metrics describe the server that has received `x`. The counts of its other threads are up to one second
 * old.
 * - http_connections and http_connections_accepted_total count the open and the accepted connections.
 * - http_connections_failed_total has the label reason. It is "rejected" if the server was full, "tls" after an error
 *   of TLS, or "timeout" if the client did not finish its handshake or did not read. The last two cover only TCP.
 * - http_received_bytes_total and http_sent_bytes_total include TLS, but not the overhead of the QUIC packets that the
 *   server sends.
 * - websocket_connections counts the open WebSockets, and websocket_messages_total their messages, with the direction
 *   "in" or "out".
 *
 * The process has the standard metrics process_cpu_seconds_total, process_resident_memory_bytes,
 * process_start_time_seconds, process_open_fds and process_max_fds.
 */
GN_EXPORT void gn_uv_app_metrics(struct gn_exchange *x, const struct gn_router_match *match);
/* Responds like gn_uv_app_metrics, and appends `own`, which holds complete lines with the program's own metrics. Those
 * replace the metrics of the server or the process that have the same name. */
GN_EXPORT void gn_uv_app_metrics_with(struct gn_exchange *x, struct gn_slice own);
/* Closes the application. No server may pass it further requests. The event loop frees the memory after the open
 * exchanges and jobs have ended. `a` may be NULL. */
GN_EXPORT void gn_uv_app_close(struct gn_uv_app *a);

/* ---- Blocking work ---- */

#define GN_UV_APP_JOBS_MAX 1024U /* Maximum number of waiting and running jobs of one server thread. */

/* Runs work(data) on a worker thread, and then done(x, data) on the thread of `x`. `work` may block, but must not use
 * `x` or its request, so copy the input into `data`. `done` is called exactly once. Its `x` is NULL if the response has
 * ended, for example because the client disconnected or gn_middle_timeout expired.
 *
 * The workers are libuv's thread pool, which has four threads unless the variable UV_THREADPOOL_SIZE is set. A job runs
 * even if its client has left. At the drain deadline, `work` is skipped for the jobs that have not started. A shutdown
 * always waits for a running job, so give each blocking call a timeout.
 *
 * Returns GN_E_FULL if GN_UV_APP_JOBS_MAX jobs are pending, GN_E_INVALID if a function is NULL or no application
 * handles `x`, or GN_E_NO_MEMORY. After an error, neither function is called.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_app_work(struct gn_exchange *x, void (*work)(void *data),
                                                   void (*done)(struct gn_exchange *x, void *data), void *data);

/* ---- Responding from another thread ---- */

/* A remote is a thread-safe handle for one response or WebSocket of an application.
 *
 * Create the remote on the event loop's thread. Any thread may then use it until gn_uv_remote_free, even after the
 * client has left or the server has stopped. The application's allocator must be thread-safe, as the default one is.
 *
 * Each call copies its data into a queue, which the event loop processes in order. GN_OK means that the data is queued,
 * and the data is discarded if the response ends first. Each call returns GN_E_CLOSED after the response has ended,
 * GN_E_INVALID if it does not suit the type of the remote, or GN_E_NO_MEMORY.
 */

#define GN_UV_REMOTE_QUEUE_MAX 1048576U /* Size of a remote's queue in bytes. An empty queue accepts any size. */

/* Creates a remote for the response of `x`. Returns GN_E_INVALID if no application handles `x`, or GN_E_NO_MEMORY. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_remote_new(struct gn_uv_remote **out, struct gn_exchange *x);
/* Creates a remote for a WebSocket that an application's handler has accepted. Returns GN_E_INVALID for any other
 * WebSocket, or GN_E_NO_MEMORY. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_remote_new_ws(struct gn_uv_remote **out, struct gn_uv_ws *ws);
/* Queues a complete response for gn_exchange_respond. A streamed response in progress is aborted instead. */
GN_EXPORT enum gn_err gn_uv_remote_respond(struct gn_uv_remote *r, unsigned status, struct gn_http_headers headers,
                                           struct gn_slice body);
/* Queues a piece of a response that the handler has started with gn_exchange_start. Returns GN_E_FULL if the client
 * reads too slowly. In that case, try again later or call gn_uv_remote_abort. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_remote_write(struct gn_uv_remote *r, struct gn_slice data);
/* Queues a complete WebSocket message. Returns GN_E_FULL if the client reads too slowly, or GN_E_INVALID if a text
 * message is not valid UTF-8. The event loop's thread must not send a fragmented message at the same time. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_remote_send(struct gn_uv_remote *r, bool text, struct gn_slice data);
/* Ends a started response, or closes a WebSocket with code 1000, after the queued data. A full queue accepts this call.
 */
GN_EXPORT enum gn_err gn_uv_remote_end(struct gn_uv_remote *r);
/* Discards the queued data and aborts the response, so that the client sees that it is incomplete. A WebSocket is
 * closed with code 1011. */
GN_EXPORT enum gn_err gn_uv_remote_abort(struct gn_uv_remote *r);
/* Queues a call of gn_middle_continue for a request whose middleware waits. */
GN_EXPORT enum gn_err gn_uv_remote_continue(struct gn_uv_remote *r);
/* Frees the remote, which no other thread may still use. Queued data is still sent, and an unfinished response stays
 * open. `r` may be NULL. */
GN_EXPORT void gn_uv_remote_free(struct gn_uv_remote *r);

/* ---- Request size limits ---- */

struct gn_h1_limits {
    /* Maximum size in bytes of the start line plus headers, and of a trailer section. 0 means 16 KiB. */
    size_t head_max;
    size_t target_max; /* Maximum length of the request target in bytes. 0 means 8 KiB. */
    uint64_t body_max; /* Servers ignore this field. gn_exchange_collect and gn_middle_body limit a body. */
};

/* ---- The server ---- */

/* An HTTP/1.1, HTTP/2 and HTTP/3 server on libuv, for Unix sockets, TCP and
 * UDP.
 *
 * Create the server, add listeners, and run the loop. To stop, call gn_uv_http_server_drain and free the server
 * after its callback. All functions must be called on the event loop's thread. Creating a server makes the process
 * ignore SIGPIPE, unless the program handles or blocks that signal.
 *
 * A connection that starts with the HTTP/2 preface uses HTTP/2. On an HTTP/1.1 connection, requests are handled one
 * at a time. The server keeps reading while a handler works, so that it notices a disconnect. It buffers up to
 * GN_UV_HTTP_STASH_MAX bytes of pipelined requests and then stops reading. A client that half-closes the connection
 * before it has its response counts as disconnected.
 */

#define GN_UV_HTTP_READ_MAX 65536U
#define GN_UV_HTTP_STASH_MAX 65536U

struct gn_uv_http_server_config {
    const struct gn_alloc *alloc; /* The allocator, which must outlive the server. */
    const struct gn_log *log;     /* The log, or NULL to disable logging. The caller keeps ownership. */
    struct uv_loop_s *loop;       /* The libuv event loop, which must outlive the server. */
    struct gn_h1_limits limits;
    const char *server; /* Value of the Server field, at most 63 bytes, or NULL to omit it. The string is copied. */
    /* Maximum number of connections. 0 means 10,000. Further connections get 503 and are closed. TCP and Unix
     * sockets are counted separately, so that remote clients cannot lock out the local user. */
    size_t connections_max;
    bool share_ports;       /* Lets other servers of this user listen on the same ports (SO_REUSEPORT). */
    size_t write_queue_max; /* Size of a response's send queue in bytes. 0 means 256 KiB. */
    /* Maximum number of unwanted request body bytes that are read and discarded so that the connection can be
     * reused. 0 means 64 KiB. */
    uint64_t drop_max;
    /* Time limit from a request's first byte to the end of its header section. 0 means 10 s. */
    gn_time_us head_timeout_us;
    gn_time_us idle_timeout_us;  /* Time after which a connection without a request is closed. 0 means 60 s. */
    gn_time_us body_timeout_us;  /* Maximum time without receiving a byte of the request body. 0 means 30 s. */
    gn_time_us write_timeout_us; /* Maximum time without the client reading a byte of the response. 0 means 60 s. */
    gn_time_us linger_us;        /* Time to wait for the client to close after the last response. 0 means 1 s. */
    /* Called when a request's header section has arrived. The callback responds immediately, or sets x->handler and
     * responds later. */
    void (*on_request)(struct gn_exchange *x);
    void *app; /* Application pointer that handlers receive as x->server_app. */
    /* Returns true for requests, such as health checks, that are served even when connections_max is reached. May be
     * NULL. */
    bool (*is_urgent)(const struct gn_exchange_request *request);
};

struct gn_uv_http_server_counters {
    uint64_t accepted;
    uint64_t rejected; /* Connections turned away, usually because connections_max was reached. */
    uint64_t requests;
    uint64_t refused;     /* Requests rejected as malformed or too large. */
    uint64_t timeouts;    /* Number of header, body, write and idle timeouts that have occurred. */
    uint64_t gone;        /* Exchanges that ended before the response was complete. */
    uint64_t connections; /* Connections that are currently open. */
    uint64_t bytes_in;
    uint64_t bytes_out;
};

/* Creates a server without listeners. Copies `config`. Returns GN_E_INVALID if `loop` or `on_request` is NULL, or
 * GN_E_NO_MEMORY. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_server_new(struct gn_uv_http_server **out,
                                                          const struct gn_uv_http_server_config *config);
/* Listens on a Unix socket with mode 0600, replacing a stale socket file. Returns
 * GN_E_IN_USE if another process listens there, and GN_E_INVALID if `path` is empty, too long or an existing file of
 * another type. Other errors include GN_E_PERMISSION and GN_E_NOT_FOUND. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_unix(struct gn_uv_http_server *s, const char *path);
/* Listens on a TCP address and stores the bound address in *bound. Port 0 selects a free port. Returns GN_E_IN_USE
 * if the port is taken, GN_E_PERMISSION if it is privileged, GN_E_INVALID if the address is not local, GN_E_CLOSED if
 * the server drains, or another system error. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_tcp(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                                 const struct gn_addr *addr);
/* Works like gn_uv_http_server_listen_tcp, but with TLS. ALPN offers HTTP/2 and HTTP/1.1 unless the credentials have
 * their own list. The handshake must finish within head_timeout_us. Returns GN_E_INVALID if
 * gn_uv_http_server_set_tls has not been called. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_tls(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                                 const struct gn_addr *addr);
/* Listens for HTTP/3 on a UDP address, using the server's TLS credentials. Browsers expect the port number of the
 * TLS listener. Later responses over TLS advertise the port in Alt-Svc (RFC 7838). Returns the errors of
 * gn_uv_http_server_listen_tls, or GN_E_UNSUPPORTED if this build has no HTTP/3. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_quic(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                                  const struct gn_addr *addr);
/* Listens with both TLS and QUIC on the same port number. Port 0 selects a number that is free for both. After an
 * error, the TLS listener may be open. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_server_listen_https(struct gn_uv_http_server *s, struct gn_addr *bound,
                                                                   const struct gn_addr *addr);
/* Sets the TLS credentials for future connections. Call it again to replace the certificates. The server takes its
 * own reference to `cred`. Does nothing if `cred` is NULL. */
GN_EXPORT void gn_uv_http_server_set_tls(struct gn_uv_http_server *s, struct gn_tls_cred *cred);
/* Enables batched I/O with io_uring, which reads or writes up to 32 ready connections per system call. This saves
 * about 25% of CPU time for small messages on many connections. Batching is off by default because a system call
 * filter may kill a process that uses io_uring. Returns GN_E_UNSUPPORTED if the kernel refuses io_uring. Other
 * errors are GN_E_DESCRIPTORS and GN_E_NO_MEMORY. After an error, the server works as before. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_server_batch(struct gn_uv_http_server *s);
/* Shuts the server down gracefully. The server stops accepting and closes connections that are idle or have an
 * incomplete request. Responses in progress may finish, their handlers get on_drain, and WebSockets are closed with
 * code 1001. Connections that remain after `timeout_us` are aborted.
 *
 * done(data) is called once, when every handle is closed. If the server never listened, that happens before this
 * function returns. Calling the function again replaces the deadline and the callback. `done` may be NULL.
 */
GN_EXPORT void gn_uv_http_server_drain(struct gn_uv_http_server *s, gn_time_us timeout_us, void (*done)(void *data),
                                       void *data);
/* Frees the server. If it has not drained, the event loop aborts its connections and frees it later, and a pending
 * drain callback is not called. `s` may be NULL. */
GN_EXPORT void gn_uv_http_server_free(struct gn_uv_http_server *s);
/* Returns the server's live counters. The pointer is valid until the server is freed. */
GN_EXPORT const struct gn_uv_http_server_counters *gn_uv_http_server_counters(const struct gn_uv_http_server *s);

/* ---- Running an application ---- */

#define GN_UV_APP_ALL_CORES (~0U) /* A value of `threads` that selects one thread for each usable core. */

/* The options of gn_uv_app_run. Zero is the default of every field except `addr`. The callbacks receive the `data`
 * pointer of the application. */
struct gn_uv_app_options {
    struct gn_addr addr; /* The address to listen on. Port 0 selects a free port. */
    /* The number of threads that run handlers. With 0 or 1, the calling thread runs them. Otherwise each thread has its
     * own loop, and the handlers, the allocator and the log must be thread-safe. The calling thread then runs only the
     * program's own handles. */
    unsigned threads;
    gn_time_us drain_us; /* The time limit of the shutdown. 0 means 5 s. */
    /* The limits and timeouts of each thread's server. `alloc`, `log`, `loop`, `on_request` and `app` are ignored. */
    struct gn_uv_http_server_config server;
    /* The path of a PEM file of up to 1 MiB with certificate authorities. Each client must then present a certificate
     * that one of them has issued. SIGHUP reloads the file. */
    const char *tls_client_ca;
    bool tls_client_optional; /* With tls_client_ca, clients without a certificate are admitted too. */
    /* Called on the calling thread when the port is open, before any handler runs. Start your timers here. */
    void (*on_ready)(const struct gn_addr *bound, void *data);
    /* Called on the calling thread after all exchanges and jobs have ended. Close your handles here. If the start fails
     * before on_ready, this function is not called. */
    void (*on_stop)(void *data);
    /* Called on each thread that runs handlers, before its first request. Create objects that belong to one loop here,
     * such as an HTTP client. The library does not use loop->data. */
    void (*on_thread_start)(struct uv_loop_s *loop, void *data);
    /* Called on each thread that runs handlers, after its exchanges and jobs have ended, and before on_stop. */
    void (*on_thread_stop)(struct uv_loop_s *loop, void *data);
    void *reserved[8]; /* Space for future options. It must be zero. */
};

/* Serves an application and runs config->loop until SIGTERM, SIGINT or a call of uv_stop on that loop.
 *
 * The server then drains as with gn_uv_http_server_drain, waits for the jobs of gn_uv_app_work, and calls on_stop. The
 * function returns as soon as the loop has no more work. If the program leaves a handle active, the function returns
 * when the drain time has passed and the loop has run for at least 100 ms after on_stop. A signal during the shutdown
 * has its default action, which ends the process.
 *
 * Returns the errors of gn_uv_app_new, gn_os_cert_read, gn_uv_http_threads_start and gn_uv_http_server_listen_tcp, such
 * as GN_E_IN_USE and GN_E_PERMISSION. If a TLS file cannot be loaded, the log names it.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_app_run(const struct gn_uv_app_config *config,
                                                  const struct gn_uv_app_options *options);

/* ---- One server per thread ---- */

/* Runs one event loop and HTTP server per core, all on the same ports.
 *
 * The kernel distributes the connections (SO_REUSEPORT), and the threads share no mutable state. A handler runs on
 * the thread of its connection, and x->server_app points to that thread's struct gn_uv_http_thread. Do not call the
 * functions in this section from a server thread.
 *
 * If on_request is gn_uv_app_on_request, each thread serves the application in `app`, and handlers use gn_uv_app_data
 * and gn_uv_app_loop instead of x->server_app. Close the application after the threads have stopped.
 */

#define GN_UV_HTTP_THREADS_MAX 256U

/* The per-thread context that handlers find in x->server_app. */
struct gn_uv_http_thread {
    struct uv_loop_s *loop;
    struct gn_uv_http_server *server;
    unsigned index; /* The thread's number, starting at 0. */
    void *app;      /* The `app` pointer from the server configuration. */
};

struct gn_uv_http_listen {
    /* The address to listen on. Port 0 selects a free port, which gn_uv_http_threads_start stores here. */
    struct gn_addr addr;
    bool tls;
    /* With `tls`, also serve HTTP/3 on the UDP port with the same number. The kernel distributes datagrams by
     * address, so a client whose address changes may reach a thread that does not know its connection. That
     * connection then times out, and the client reconnects. */
    bool quic;
};

struct gn_uv_http_threads_config {
    /* Configuration of each server. `loop` is ignored, and connections_max applies per thread. `alloc` and `log`
     * must be thread-safe. */
    struct gn_uv_http_server_config server;
    unsigned threads;                     /* Number of threads. 0 means one for each core that the process may use. */
    const struct gn_tls_cred_config *tls; /* TLS configuration, or NULL if no listener uses TLS. */
};

/* Starts the threads and stores the bound addresses in `listen`. Returns GN_E_LIMIT for more than
 * GN_UV_HTTP_THREADS_MAX threads. Other errors are GN_E_DESCRIPTORS, GN_E_NO_MEMORY and those of
 * gn_uv_http_server_listen_tcp and gn_tls_cred_new. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_threads_start(struct gn_uv_http_threads **out,
                                                             const struct gn_uv_http_threads_config *config,
                                                             struct gn_uv_http_listen *listen, size_t listen_len);
/* Returns the number of server threads. */
GN_EXPORT unsigned gn_uv_http_threads_count(const struct gn_uv_http_threads *t);
/* Replaces the TLS credentials for future connections on every thread. Returns the errors of gn_tls_cred_new. An
 * invalid configuration changes nothing. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_threads_set_tls(struct gn_uv_http_threads *t,
                                                               const struct gn_tls_cred_config *config);
/* Asks each thread to call gn_uv_http_server_batch, and returns that function's errors. A thread that later lacks
 * memory or a descriptor continues without batching. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_uv_http_threads_batch(struct gn_uv_http_threads *t);
/* Drains every server as gn_uv_http_server_drain does, waits for the threads and frees `t`. `t` may be NULL. Handles
 * that the program leaves on a thread's loop do not extend the timeout, but the loops are then never freed. */
GN_EXPORT void gn_uv_http_threads_stop(struct gn_uv_http_threads *t, gn_time_us timeout_us);

/* ---- Static files ---- */

/* Serves static files from a folder, with media types, ranges, conditional
 * requests and compression.
 *
 * If NAME.br, NAME.zst or NAME.gz exists and the client accepts that coding, it is sent instead of NAME, unless its
 * modification time is more than a minute earlier than that of NAME. A request for a folder gets its index.html, after
 * a redirect if the trailing slash is missing. Names that start with a dot get 404, and so do paths that contain "%2F"
 * or "//". A request path cannot escape the folder, but a symbolic link in the folder can. A file system that ignores
 * case also serves "/ADMIN/a", which does not match a route for "/admin".
 *
 * Files are read synchronously on the event loop's thread. This suits files in the page cache, but a slow disk
 * blocks the loop.
 */

struct gn_uv_http_files {
    const struct gn_alloc *alloc; /* The allocator, which must outlive every response. */
    const char *folder;           /* Path of the folder to serve. The string is borrowed. */
    bool pack;                    /* Compress text files on the fly if they have no precompressed version. */
};

/* Responds to `x` with the file at `path`, which is percent-encoded and starts with a slash. Replaces x->handler.
 * The status is 200, 206, 301, 304, 404, 405, 412 or 416, or 503 if the system lacks a descriptor or memory to open
 * the file. Uses sendfile on HTTP/1.1 connections without TLS. */
GN_EXPORT void gn_uv_http_files_answer(const struct gn_uv_http_files *files, struct gn_exchange *x,
                                       struct gn_slice path);

#ifdef __cplusplus
}
#endif

#endif
